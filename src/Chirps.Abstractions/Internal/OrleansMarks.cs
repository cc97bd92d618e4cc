// Orleans' attributes by name only, so that hosts without Orleans need none of its packages. Chirps.Interfaces compiles the sources of this project again with the real attributes,
// to generate the serializers (OrleansCode.targets).
namespace Chirps.OrleansMarks;

[AttributeUsage(AttributeTargets.All)]
internal sealed class GenerateSerializerAttribute : Attribute;

[AttributeUsage(AttributeTargets.All)]
internal sealed class ImmutableAttribute : Attribute;

[AttributeUsage(AttributeTargets.All)]
internal sealed class AliasAttribute(string alias) : Attribute
{
    public string Alias { get; } = alias;
}

[AttributeUsage(AttributeTargets.All)]
internal sealed class IdAttribute(uint id) : Attribute
{
    public uint Id { get; } = id;
}
