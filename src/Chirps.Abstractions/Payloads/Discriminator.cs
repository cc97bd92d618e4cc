using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>The member that tells a receiver of a polymorphic base which type to create, such as <c>"$type":"deposited"</c>.</summary>
/// <param name="Name">The name of the member.</param>
/// <param name="Value">A string or an integer.</param>
internal sealed record Discriminator(string Name, object Value)
{
    public const string DefaultName = "$type";

    /// <summary>The name and the value, as they are written.</summary>
    public byte[] Json { get; } = Encoding.UTF8.GetBytes(new JsonObject { [Name] = Value is int number ? JsonValue.Create(number) : JsonValue.Create((string)Value) }.ToJsonString()[1..^1]);

    /// <summary>Returns the discriminator that the nearest base class, or else an interface, declares for a type.</summary>
    public static Discriminator? InheritedBy(Type type, JsonSerializerOptions options)
        => type.WithAncestors().Select(ancestor => DeclaredBy(ancestor, type, options)).FirstOrDefault(static found => found is not null);

    /// <summary>Returns the discriminator that the attributes of a base declare for a type.</summary>
    public static Discriminator? DeclaredBy(Type ancestor, Type type, JsonSerializerOptions options)
    {
        var settings = ancestor.GetCustomAttribute<JsonPolymorphicAttribute>(inherit: false);
        var listed = ListedBy(ancestor, options);
        var candidates = settings?.UnknownDerivedTypeHandling switch
        {
            JsonUnknownDerivedTypeHandling.FallBackToNearestAncestor => type.WithBases(),
            JsonUnknownDerivedTypeHandling.FallBackToBaseType => [type, ancestor],
            _ => [type],
        };
        var value = candidates.SelectMany(candidate => listed.Where(one => one.Type == candidate)).FirstOrDefault().Value;
        return value is null ? null : new Discriminator(settings?.TypeDiscriminatorPropertyName ?? DefaultName, value);
    }

    /// <summary>Returns the derived types of a polymorphic base, with the values of their discriminators.</summary>
    public static (Type Type, object? Value)[] ListedBy(Type ancestor, JsonSerializerOptions options)
    {
        var listed = ancestor.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false);

        // System.Text.Json finds the types of a closed hierarchy, and the arguments of generic ones.
        var isInferred = ancestor.GetCustomAttribute<JsonPolymorphicAttribute>(inherit: false) is { InferClosedTypePolymorphism: true }
            || (options.InferClosedTypePolymorphism && ancestor is { IsClass: true, IsAbstract: true })
            || listed.Any(static one => one.DerivedType.IsGenericTypeDefinition);
        if (isInferred && options.TryGetTypeInfo(ancestor, out var contract) && contract.PolymorphismOptions is { DerivedTypes: var inferred })
        {
            return [.. inferred.Select(static one => (one.DerivedType, one.TypeDiscriminator))];
        }

        return [.. listed.Select(static one => (one.DerivedType, one.TypeDiscriminator))];
    }

    /// <summary>Returns the discriminators that the ancestors of a type declare only for types that are neither its bases nor derived from it.</summary>
    public static IEnumerable<Discriminator> OfSiblings(Type type, JsonSerializerOptions options)
    {
        var listed = type.WithAncestors().SelectMany(
            ancestor => ListedBy(ancestor, options),
            (ancestor, one) => (one.Type, Discriminator: DeclaredBy(ancestor, one.Type, options)));
        return listed.GroupBy(static one => (one.Discriminator?.Name, one.Discriminator?.Value))
            .Where(same => !same.Any(one => one.Type.IsAssignableTo(type) || one.Type.IsAssignableFrom(type)))
            .Select(static same => same.First().Discriminator)
            .OfType<Discriminator>();
    }

    /// <summary>Makes a contract write this first, unless the type writes a member of that name itself.</summary>
    [RequiresUnreferencedCode(DefaultContracts.UsesReflection)]
    [RequiresDynamicCode(DefaultContracts.UsesReflection)]
    public void AddTo(JsonTypeInfo draft)
    {
        if (draft.Properties.FirstOrDefault(property => property.Name == Name) is { } own)
        {
            if (own.Get is not null)
            {
                return;
            }

            draft.Properties.Remove(own);
        }

        var property = draft.CreateJsonPropertyInfo(typeof(JsonElement), Name);
        object json = JsonSerializer.SerializeToElement(Value); // not subject to the number handling of the type
        (property.Get, property.Order) = (_ => json, int.MinValue);
        draft.Properties.Insert(0, property);
    }

    /// <summary>Removes this from the extension data of received values, which would otherwise have it twice when they are sent again.</summary>
    public void KeepOutOfExtensionData(JsonTypeInfo draft)
    {
        if (draft.Properties.FirstOrDefault(static property => property.IsExtensionData)?.Get is { } extensionData)
        {
            draft.OnDeserialized += value =>
            {
                var data = extensionData(value);
                (data as IDictionary)?.Remove(Name);
                (data as JsonObject)?.Remove(Name);
            };
        }
    }

    /// <summary>Returns whether the reader is at this value.</summary>
    public bool IsAt(ref Utf8JsonReader reader) => (Value, reader.TokenType) switch
    {
        (string text, JsonTokenType.String) => reader.ValueTextEquals(text),
        (int number, JsonTokenType.Number) => reader.TryGetInt32(out var read) && read == number,
        _ => false,
    };
}
