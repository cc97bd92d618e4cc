using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>
/// Adds public fields to a contract. <see cref="JsonSerializerOptions.IncludeFields"/> would make types fail that work without it: those with a field that has the name of a property,
/// is required, closes a cycle, or cannot be serialized.
/// </summary>
[RequiresUnreferencedCode(DefaultContracts.UsesReflection)]
[RequiresDynamicCode(DefaultContracts.UsesReflection)]
internal static class PublicFields
{
    /// <summary>Makes System.Text.Json create the accessors of fields, and apply their attributes.</summary>
    private static readonly JsonSerializerOptions _withFields = new(DefaultContracts.Plain) { IncludeFields = true, PropertyNamingPolicy = new UniqueNames() };

    public static void AddTo(JsonTypeInfo draft)
    {
        foreach (var (name, field, property) in CandidatesOf(draft))
        {
            var isTaken = draft.Find(name) is not null
                || Discriminator.InheritedBy(draft.Type, DefaultContracts.Plain)?.Name == name
                || (property.IsExtensionData && draft.Properties.Any(static one => one.IsExtensionData));
            if (isTaken || !IsSupported(property, mustBeRead: true, []))
            {
                continue;
            }

            var added = DefaultContracts.Copy(property, name, draft);
            added.Order = int.MaxValue; // after all properties
            if (field.IsInitOnly)
            {
                added.Set = field.FieldType == typeof(object) ? (owner, value) => SetUnlessLock(field, owner, value) : field.SetValue;
            }

            draft.Properties.Add(added);
        }
    }

    /// <summary>A plain <c>new object()</c> is sent as <c>{}</c>. The receiver keeps its own.</summary>
    private static void SetUnlessLock(FieldInfo field, object owner, object? value)
    {
        var isEmpty = value is JsonElement { ValueKind: JsonValueKind.Object } json && json.GetPropertyCount() == 0;
        if (!isEmpty || field.GetValue(owner)?.GetType() != typeof(object))
        {
            field.SetValue(owner, value);
        }
    }

    private static List<(string Name, FieldInfo Field, JsonPropertyInfo Property)> CandidatesOf(JsonTypeInfo contract)
    {
        if (contract.RefusesUnknownMembers() || contract.Type.GetFields(BindingFlags.Public | BindingFlags.Instance).Length == 0)
        {
            return [];
        }

        try
        {
            return
            [
                .. from property in DefaultContracts.Draft(contract.Type, _withFields).Properties
                   let field = property.AttributeProvider as FieldInfo
                   where field is not null && !StateMember.IsExcluded(field)
                   where !field.Name.EndsWith('@') // F# makes the field behind a mutable property public
                   select (field.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? JsonNamingPolicy.CamelCase.ConvertName(field.Name), field, property),
            ];
        }
        catch (InvalidOperationException)
        {
            return []; // a field is a pointer, or has an invalid attribute. The sender reports the fields as left out
        }
    }

    private static bool IsSupported(JsonPropertyInfo property, bool mustBeRead, HashSet<(Type, bool)> visited)
        => property.Get is null || property.CustomConverter is not null || IsSupported(property.PropertyType, mustBeRead, visited);

    private static bool IsSupported(Type type, bool mustBeRead, HashSet<(Type, bool)> visited)
    {
        if (!visited.Add((type, mustBeRead)))
        {
            return true;
        }

        try
        {
            var contract = DefaultContracts.Plain.GetTypeInfo(type.Unwrapped());
            return contract.Kind switch
            {
                JsonTypeInfoKind.None => !contract.IsUnsupported(),
                _ when contract.PolymorphismOptions is { } polymorphism => polymorphism.DerivedTypes.All(derived => IsSupported(derived.DerivedType, mustBeRead, visited)),
                _ when mustBeRead && !CanCreate(contract) => false,
                JsonTypeInfoKind.Object => contract.Properties.All(property => IsSupported(property, mustBeRead && IsRead(property), visited)),
                _ => contract.ContentTypes().All(content => IsSupported(content, mustBeRead, visited)),
            };
        }
        catch (Exception exception) when (exception is NotSupportedException or InvalidOperationException or ArgumentException)
        {
            return false;
        }

        static bool IsRead(JsonPropertyInfo property) => property.Set is not null || property.AssociatedParameter is not null;

        bool CanCreate(JsonTypeInfo contract) => contract switch
        {
            { Kind: JsonTypeInfoKind.Union } => !contract.IsAmbiguous(),
            { Kind: JsonTypeInfoKind.Enumerable } => JsonSerializer.Deserialize("[]", contract) is not null,
            { Kind: JsonTypeInfoKind.Dictionary } => JsonSerializer.Deserialize("{}", contract) is not null,

            // The properties of a StringBuilder or an HttpClient are not its state.
            { Type: { IsClass: true, IsGenericType: false } } when contract.Type.IsOfFramework() => false,
            { CreateObject: not null } => true,
            { ConstructorAttributeProvider: ConstructorInfo constructor } => constructor.GetParameters().All(parameter => IsBound(parameter, contract)),
            _ => false,
        };

        bool IsBound(ParameterInfo parameter, JsonTypeInfo contract)
            => contract.Properties.Any(property => property.AssociatedParameter?.Position == parameter.Position)
                || CandidatesOf(contract).Exists(one => one.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase)
                    && one.Field.FieldType == parameter.ParameterType
                    && IsSupported(one.Property, mustBeRead: true, visited));
    }

    /// <summary>Prevents conflicts between the names of fields and properties.</summary>
    private sealed class UniqueNames : JsonNamingPolicy
    {
        private int _count;

        public override string ConvertName(string name) => $"{name} {Interlocked.Increment(ref _count)}";
    }
}
