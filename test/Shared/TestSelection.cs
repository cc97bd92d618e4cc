using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Chirps.Tests;

/// <summary>Applies <see cref="TestGroups"/> and each <see cref="RequirementAttribute"/> when xunit discovers the tests.</summary>
public sealed partial class TestSelection(IMessageSink messages) : XunitTestFramework(messages)
{
    protected override ITestFrameworkDiscoverer CreateDiscoverer(IAssemblyInfo assemblyInfo) => new Discoverer(assemblyInfo, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Discoverer(IAssemblyInfo assembly, ISourceInformationProvider sources, IMessageSink messages) : XunitTestFrameworkDiscoverer(assembly, sources, messages)
    {
        protected override bool FindTestsForMethod(ITestMethod testMethod, bool includeSourceInformation, IMessageBus messageBus, ITestFrameworkDiscoveryOptions discoveryOptions)
        {
            var method = testMethod.Method.ToRuntimeMethod();
            if (!method.IsDefined(typeof(FactAttribute)))
            {
                return true;
            }

            System.Reflection.MemberInfo?[] candidates = [method, testMethod.TestClass.Class.ToRuntimeType(), testMethod.TestClass.TestCollection.CollectionDefinition?.ToRuntimeType()];
            var scopes = candidates.OfType<System.Reflection.MemberInfo>().ToArray();
            var group = scopes.SelectMany(GroupsOf).FirstOrDefault(TestGroups.Default);
            if (TestGroups.AreNamed && !TestGroups.IsSelected(group))
            {
                return true;
            }

            var reason = TestGroups.SkipUnless(group)
                ?? scopes.SelectMany(static scope => scope.GetCustomAttributes<RequirementAttribute>()).Select(static one => one.Missing).FirstOrDefault(static missing => missing is not null);
            if (reason is null)
            {
                return base.FindTestsForMethod(testMethod, includeSourceInformation, messageBus, discoveryOptions);
            }

            var skipped = new XunitSkippedDataRowTestCase(DiagnosticMessageSink, discoveryOptions.MethodDisplayOrDefault(), discoveryOptions.MethodDisplayOptionsOrDefault(), testMethod, reason);
            return ReportDiscoveredTestCase(skipped, includeSourceInformation, messageBus);
        }

        private static IEnumerable<string> GroupsOf(System.Reflection.MemberInfo scope)
            => scope.CustomAttributes
                .Where(static one => one.AttributeType == typeof(TraitAttribute) && (string?)one.ConstructorArguments[0].Value == TestGroups.Trait)
                .Select(static one => (string)one.ConstructorArguments[1].Value!);
    }
}

/// <summary>Something that the tests of a class, or one test, need from the machine. Without it they are skipped with the reason.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public abstract class RequirementAttribute : Attribute
{
    /// <summary>What is missing, and how to get it; <see langword="null"/> if the tests can run.</summary>
    public abstract string? Missing { get; }
}
