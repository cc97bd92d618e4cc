using System.Text.RegularExpressions;
using Microsoft.Extensions.Options;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;

namespace Chirps.Grains;

/// <summary>
/// Orleans stores grain state as JSON with the names of assemblies. Silos of 0.1 know the types of Chirps.Abstractions only under the name of Chirps.Interfaces, where newer ones find
/// them too. So that name is written, and both can read the state during a rolling upgrade and after a rollback.
/// </summary>
internal sealed partial class ReleasedTypeNames : IPostConfigureOptions<OrleansJsonSerializerOptions>
{
    public void PostConfigure(string? name, OrleansJsonSerializerOptions options)
    {
        options.JsonSerializerSettings.SerializationBinder = new Binder(options.JsonSerializerSettings.SerializationBinder ?? new DefaultSerializationBinder());
        options.JsonSerializerSettings.Converters.Add(new GrainStateHeaders());
        options.JsonSerializerSettings.Converters.Add(new GrainStateBytes());
    }

    [GeneratedRegex(@"(Chirps\.[\w`]+)((?:\[\])*), Chirps\.Interfaces\b")]
    private static partial Regex TypeArguments();

    /// <summary>Matches the classes that the compiler creates for collection expressions, which Json.NET writes but cannot read.</summary>
    [GeneratedRegex(@"^<>z__ReadOnly\w+`1")]
    private static partial Regex CompilerLists();

    private sealed class Binder(ISerializationBinder inner) : ISerializationBinder
    {
        public Type BindToType(string? assemblyName, string typeName)
        {
            // Types that were added after 0.1 are not forwarded from Chirps.Interfaces.
            var name = TypeArguments().Replace(typeName, static match => IsAbstraction(match.Groups[1].Value) ? match.Result("$1$2, Chirps.Abstractions") : match.Value);
            if (CompilerLists().IsMatch(name))
            {
                return inner.BindToType(typeof(List<>).Assembly.GetName().Name, CompilerLists().Replace(name, typeof(List<>).FullName!));
            }

            return inner.BindToType(IsAbstraction(name.Split('[')[0]) ? "Chirps.Abstractions" : assemblyName, name);
        }

        public void BindToName(Type serializedType, out string? assemblyName, out string? typeName)
        {
            inner.BindToName(serializedType, out assemblyName, out typeName);
            assemblyName = Released(assemblyName);
            typeName = Released(typeName);
        }

        private static bool IsAbstraction(string name) => name.StartsWith("Chirps.", StringComparison.Ordinal) && typeof(NodeId).Assembly.GetType(name) is not null;

        private static string? Released(string? name) => name?.Replace("Chirps.Abstractions,", "Chirps.Interfaces,", StringComparison.Ordinal);
    }
}
