using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Chirps.Tests;

/// <content>Fails a test that has passed if a <see cref="WarningWatch"/> of its collection has seen something that the test does not expect.</content>
public sealed partial class TestSelection
{
    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) => new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName name, ISourceInformationProvider sources, IMessageSink diagnostics) : XunitTestFrameworkExecutor(name, sources, diagnostics)
    {
        protected override async void RunTestCases(IEnumerable<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions)
        {
            using var runner = new Runner(TestAssembly, testCases, DiagnosticMessageSink, executionMessageSink, executionOptions);
            await runner.RunAsync();
        }
    }

    private sealed class Runner(ITestAssembly assembly, IEnumerable<IXunitTestCase> tests, IMessageSink diagnostics, IMessageSink results, ITestFrameworkExecutionOptions options)
        : XunitTestAssemblyRunner(assembly, tests, diagnostics, results, options)
    {
        protected override async Task<RunSummary> RunTestCollectionAsync(
            IMessageBus messageBus,
            ITestCollection testCollection,
            IEnumerable<IXunitTestCase> testCases,
            CancellationTokenSource cancellationTokenSource)
        {
            using var bus = new CheckingBus(messageBus, WarningWatch.BeginCollection());
            var summary = await base.RunTestCollectionAsync(bus, testCollection, testCases, cancellationTokenSource);
            summary.Failed += bus.Failed;
            return summary;
        }
    }

    /// <summary>Sees the results of one collection, whose tests run one after the other. A result is reported after the test's class was disposed.</summary>
    private sealed class CheckingBus(IMessageBus inner, Func<IEnumerable<object>, string[]> takeUnexpected) : IMessageBus
    {
        public int Failed { get; private set; }

        public bool QueueMessage(IMessageSinkMessage message)
        {
            if (message is ITestResultMessage result and not ITestSkipped)
            {
                var expected = result.TestMethod.Method.ToRuntimeMethod().GetCustomAttributes<ExpectsAttribute>()
                    .Concat(result.TestClass.Class.ToRuntimeType().GetCustomAttributes<ExpectsAttribute>());
                var unexpected = takeUnexpected(expected.SelectMany(static attribute => attribute.Names));
                if (unexpected.Length > 0 && result is ITestPassed)
                {
                    Failed++;
                    var text = $"Correct the cause, or name it in [Expects(...)] if the test provokes it:\n{string.Join('\n', unexpected)}";
                    message = new TestFailed(result.Test, result.ExecutionTime, result.Output, new XunitException(text));
                }
            }

            return inner.QueueMessage(message);
        }

        public void Dispose()
        {
        }
    }
}
