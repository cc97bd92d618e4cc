using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Chirps.Payloads;

/// <summary>Finds what the options of a user leave out. Their contracts must not be changed, so this looks at types instead of values.</summary>
internal sealed class PredictedOmissions(JsonSerializerOptions options)
{
    private readonly ConcurrentDictionary<(Type Declared, Type Runtime), Omission[]> _known = new();

    /// <summary>Returns the omissions of a value that was serialized.</summary>
    public Omission[] Of<T>(T value)
    {
        var runtime = typeof(T).IsValueType ? typeof(T) : value?.GetType();
        return runtime is null ? [] : _known.GetOrAdd((typeof(T), runtime), static (types, self) => [.. self.Find(types.Declared, types.Runtime, [])], this);
    }

    private IEnumerable<Omission> Find(Type declared, Type runtime, HashSet<Type> visited)
    {
        if (!visited.Add(declared) || !options.TryGetTypeInfo(declared.Unwrapped(), out var contract))
        {
            return [];
        }

        if (runtime != declared && (declared == typeof(object) || contract.PolymorphismOptions is not null))
        {
            return Find(runtime, runtime, visited);
        }

        var inner = contract.Properties.Where(static property => property is { Get: not null, CustomConverter: null }).Select(static property => property.PropertyType);
        var omissions = inner.Concat(contract.ContentTypes()).SelectMany(type => Find(type, type, visited));

        // A context that was generated only for writing does not list the properties that it writes.
        var isOpaque = contract is { OriginatingResolver: JsonSerializerContext, Properties.Count: 0, Type.IsAbstract: false } && HasProperties(contract.Type);
        return !isOpaque && Omission.Of(contract, runtime.Unwrapped()) is { } own ? omissions.Prepend(own) : omissions;
    }

    private static bool HasProperties(Type type) => StateMember.NotIn([], type).Exists(static member => member.Member is PropertyInfo);
}
