using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ClrMember = System.Reflection.MemberInfo;

namespace Chirps.Payloads;

/// <summary>A field or an automatic property: a member that holds state, unlike a computed property.</summary>
/// <param name="Field">The field that has the value.</param>
/// <param name="Member">The member in the source code: the field, or the property that the compiler made it for.</param>
internal sealed record StateMember(FieldInfo Field, ClrMember Member)
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    public string Name => SourceName(Field);

    /// <summary>Whether this is known to be data. Any other private field may be a cache or a lock.</summary>
    public bool IsData => Member is PropertyInfo || Field.IsPublic || HasAttribute(Member, "IdAttribute", "DataMemberAttribute", "JsonPropertyAttribute", nameof(JsonPropertyNameAttribute));

    /// <summary>Whether this is a delegate, or the handlers of an event.</summary>
    public bool IsCallback => Field.FieldType.IsAssignableTo(typeof(Delegate));

    /// <summary>Returns the members of a type that none of the properties stands for, except those that an attribute excludes.</summary>
    public static List<StateMember> NotIn(IEnumerable<JsonPropertyInfo> properties, Type type)
    {
        var all = type.WithBases().SelectMany(DeclaredBy).ToList();
        var names = properties.Select(static property => property.SourceName()).ToHashSet();
        var accessors = names.Except(all.Select(static member => member.Name)).ToList();
        return all.FindAll(member => !names.Contains(member.Name) && !accessors.Exists(member.IsNamedLike) && !IsExcluded(member.Member) && !IsExcluded(member.Field));
    }

    /// <summary>Returns whether an attribute of this or another serializer says that a member is never sent.</summary>
    public static bool IsExcluded(ClrMember member) => member.GetCustomAttribute<JsonIgnoreAttribute>() is { } ignore
        ? ignore.Condition == JsonIgnoreCondition.Always
        : HasAttribute(member, nameof(NonSerializedAttribute), "IgnoreDataMemberAttribute", nameof(JsonIgnoreAttribute));

    /// <summary>Returns whether this is named like the field behind a property: <c>_price</c>, <c>m_price</c> or <c>price</c> for <c>Price</c>.</summary>
    public bool IsNamedLike(string property)
    {
        var name = Name.StartsWith("m_", StringComparison.Ordinal) ? Name[2..] : Name;
        return name.Trim('_').Equals(property, StringComparison.OrdinalIgnoreCase);
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A member that was trimmed is only missing from a warning.")]
    private static IEnumerable<StateMember> DeclaredBy(Type type)
    {
        var properties = type.GetProperties(Declared);
        return type.GetFields(Declared).Select(field => new StateMember(field, Array.Find(properties, property => property.Name.Split('.')[^1] == SourceName(field)) ?? (ClrMember)field));
    }

    /// <summary>C# names the field of a property <c>&lt;Price&gt;k__BackingField</c>, and F# <c>Price@</c>.</summary>
    private static string SourceName(FieldInfo field) => field.Name.StartsWith('<') ? field.Name[1..field.Name.LastIndexOf('>')].Split('.')[^1] : field.Name.TrimEnd('@');

    private static bool HasAttribute(ClrMember member, params string[] names) => member.CustomAttributes.Any(attribute => names.Contains(attribute.AttributeType.Name));
}
