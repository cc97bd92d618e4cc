using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ClrMember = System.Reflection.MemberInfo;

namespace Chirps.Payloads;

/// <summary>The shapes of all types that are read with some options. Thread-safe.</summary>
internal sealed class ExpectedShapes(JsonSerializerOptions options)
{
    private readonly JsonSerializerOptions _options = options;
    private readonly ConcurrentDictionary<Type, ExpectedShape?> _known = new();

    /// <summary>Returns <see langword="null"/> for a type that a converter reads, because only the converter knows what it expects.</summary>
    public ExpectedShape? Of(Type type) => _known.GetOrAdd(type, static (type, self) => self.Create(type), this);

    private ExpectedShape? Create(Type type)
        => _options.TryGetTypeInfo(type.Unwrapped(), out var contract) && contract.Kind != JsonTypeInfoKind.None ? new ExpectedShape(contract, this) : null;
}

/// <summary>A member that a type knows.</summary>
/// <param name="Name">Its JSON name.</param>
/// <param name="IsDropped">Whether it has state that the serializer cannot set.</param>
/// <param name="IsNeeded">Whether it is a constructor parameter that every message should have.</param>
/// <param name="IsExpected">Whether the type always writes and reads it, so that <c>{}</c> has lost it.</param>
/// <param name="Shape">The shape of its value; <see langword="null"/> if the value is not compared.</param>
internal sealed record ExpectedMember(string Name, bool IsDropped, bool IsNeeded, bool IsExpected, Lazy<ExpectedShape?> Shape)
{
    public byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(Name);

    /// <summary>The JSON before the value, such as <c>"price":</c>.</summary>
    public byte[] Label { get; } = Encoding.UTF8.GetBytes($"\"{JsonEncodedText.Encode(Name)}\":");
}

/// <summary>What an object or a collection takes from a message. Inner shapes are lazy, because a type can contain itself.</summary>
internal sealed class ExpectedShape
{
    private readonly Lazy<ExpectedShape?>[] _cases;

    public ExpectedShape(JsonTypeInfo contract, ExpectedShapes shapes)
    {
        Contract = contract;
        Items = ShapeOf(contract.ElementType);
        _cases = contract is { Kind: JsonTypeInfoKind.Union, TypeClassifier: null } ? [.. contract.ContentTypes().Select(ShapeOf)] : [];
        var own = Discriminator.InheritedBy(contract.Type, contract.Options);
        DiscriminatorName = contract.PolymorphismOptions?.TypeDiscriminatorPropertyName ?? own?.Name;
        Named =
        [
            .. from derived in contract.PolymorphismOptions?.DerivedTypes ?? []
               where derived.TypeDiscriminator is not null
               select (new Discriminator(DiscriminatorName!, derived.TypeDiscriminator!), ShapeOf(derived.DerivedType)),
        ];
        if (own is not null)
        {
            Named = [.. Named, (own, new Lazy<ExpectedShape?>(this))];
        }

        Siblings = [.. Discriminator.OfSiblings(contract.Type, contract.Options).Where(sibling => sibling.Name == DiscriminatorName)];
        var unset = StateMember.NotIn(contract.Properties.Where(IsRead), contract.Type);
        Members = [.. contract.Properties.Where(static property => !property.IsExtensionData).Select(ToMember)];
        var hasMembers = contract.Properties.Any(IsRead) || Array.Exists(Members, static member => member.IsDropped) || unset.Exists(static member => member.IsData);
        AcceptsAnyMember = !hasMembers || contract.Properties.Any(static property => property.IsExtensionData);

        Lazy<ExpectedShape?> ShapeOf(Type? type) => new(() => type is null ? null : shapes.Of(type));

        ExpectedMember ToMember(JsonPropertyInfo property)
        {
            var compared = IsRead(property) && property.CustomConverter is null ? property.PropertyType : null;
            return new ExpectedMember(property.Name, !IsRead(property) && HasState(property, unset), IsNeeded(property), IsExpected(property), ShapeOf(compared));
        }
    }

    public JsonTypeInfo Contract { get; }

    public ExpectedMember[] Members { get; }

    /// <summary>Whether the type has extension data, or is a signal without members.</summary>
    public bool AcceptsAnyMember { get; }

    /// <summary>The shape of the items of a collection, or of the values of a dictionary.</summary>
    public Lazy<ExpectedShape?> Items { get; }

    public string? DiscriminatorName { get; }

    /// <summary>The discriminators that fit: that of the type, and those of its derived types if it is a polymorphic base.</summary>
    public (Discriminator Discriminator, Lazy<ExpectedShape?> Shape)[] Named { get; }

    /// <summary>The discriminators that prove that a message is of another type.</summary>
    public Discriminator[] Siblings { get; }

    /// <summary>Returns the shape of the case that a union takes for an array or an object; <see langword="null"/> if a classifier or a converter decides.</summary>
    public ExpectedShape? CaseFor(bool isArray)
    {
        foreach (var one in _cases)
        {
            if (one.Value is { } shape && isArray == (shape.Contract.Kind == JsonTypeInfoKind.Enumerable))
            {
                return shape;
            }
        }

        return null;
    }

    private bool IsRead(JsonPropertyInfo property) => property.Set is not null || property.AssociatedParameter is not null || IsPopulated(property);

    private bool IsPopulated(JsonPropertyInfo property)
    {
        var handling = property.ObjectCreationHandling ?? Contract.PreferredPropertyObjectCreationHandling ?? Contract.Options.PreferredObjectCreationHandling;
        return handling == JsonObjectCreationHandling.Populate
            && property is { Get: not null, PropertyType.IsValueType: false }
            && Contract.Options.TryGetTypeInfo(property.PropertyType, out var value)
            && value.CreateObject is not null
            && value.Kind != JsonTypeInfoKind.None;
    }

    /// <summary>Tells a property that loses its value from one that is ignored on purpose, or computed from others.</summary>
    private bool HasState(JsonPropertyInfo property, List<StateMember> unset)
    {
        if (property.Get is null || IgnoreCondition(property) == JsonIgnoreCondition.WhenReading)
        {
            return false;
        }

        return property.AttributeProvider is PropertyInfo { CanWrite: true } || unset.Exists(member => member.IsNamedLike(property.SourceName()) || MayBeBehind(member));

        bool MayBeBehind(StateMember member) => member is { Member: FieldInfo, IsCallback: false }
            && (member.Field.FieldType == property.PropertyType || (member.Field.FieldType.IsCollection() && property.PropertyType.IsCollection()) || !Contract.Properties.Any(IsRead));
    }

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A constructor that was trimmed only prevents a warning.")]
    private bool IsNeeded(JsonPropertyInfo property)
    {
        var isAlwaysWritten = (IgnoreCondition(property) ?? Contract.Options.DefaultIgnoreCondition) switch
        {
            JsonIgnoreCondition.Never => property.Get is not null,
            JsonIgnoreCondition.WhenWritingNull => !property.IsGetNullable,
            _ => false,
        };
        if (property.AssociatedParameter is { IsMemberInitializer: false } parameter)
        {
            return isAlwaysWritten && !parameter.HasDefaultValue;
        }

        // A record struct or a tuple is read through its setters, but is declared with parameters too.
        return isAlwaysWritten
            && Contract.Type.IsValueType
            && Contract.Type.GetConstructors() is [var constructor]
            && Array.Exists(constructor.GetParameters(), one => !one.IsOptional && property.SourceName().Equals(one.Name, StringComparison.OrdinalIgnoreCase));
    }

    private bool IsExpected(JsonPropertyInfo property)
    {
        // The conditions that OptionalMembers adds do not count.
        var hasCondition = (property.ShouldSerialize is not null && Contract.Options.TypeInfoResolver is not DefaultContracts)
            || (IgnoreCondition(property) ?? Contract.Options.DefaultIgnoreCondition) != JsonIgnoreCondition.Never;
        return !hasCondition && property is { Get: not null, Set: not null, AssociatedParameter: not { HasDefaultValue: true } };
    }

    /// <summary>The attribute of a type is the default of its members.</summary>
    private JsonIgnoreCondition? IgnoreCondition(JsonPropertyInfo property)
        => ((property.AttributeProvider as ClrMember)?.GetCustomAttribute<JsonIgnoreAttribute>() ?? Contract.Type.GetCustomAttribute<JsonIgnoreAttribute>(inherit: false))?.Condition;
}
