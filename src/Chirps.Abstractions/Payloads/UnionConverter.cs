using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using ClrMember = System.Reflection.MemberInfo;

namespace Chirps.Payloads;

/// <summary>Serializes the discriminated unions of F#, which System.Text.Json refuses, as <c>{"$type":"Circle","radius":2}</c>.</summary>
/// <remarks>The compiler marks a union, its cases and their fields with a <c>CompilationMappingAttribute</c>, so this needs no reference to FSharp.Core.</remarks>
[RequiresUnreferencedCode(DefaultContracts.UsesReflection)]
[RequiresDynamicCode(DefaultContracts.UsesReflection)]
internal sealed class UnionConverter : JsonConverterFactory
{
    // The values of SourceConstructFlags for public constructs.
    private const int SumType = 1;
    private const int Field = 4;
    private const int UnionCase = 8;

    public override bool CanConvert(Type typeToConvert)
        => UnionOf(typeToConvert) is { Name: not "FSharpList`1" } union && union.Unwrapped() == union && !union.IsDefined(typeof(JsonConverterAttribute));

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        var union = UnionOf(typeToConvert)!;
        var tag = union.GetProperty("Tag") ?? throw new NotSupportedException($"The union {union} represents a case as null, and cannot be serialized.");
        var properties = union.GetNestedTypes().Select(Close).Append(union).SelectMany(static type => type.GetProperties()).ToArray();
        var cases = union.GetMethods().Where(static method => MappingOf(method) is [UnionCase, _]).OrderBy(static method => MappingOf(method)[1]).Select(ToCase).ToArray();
        return (JsonConverter)Activator.CreateInstance(typeof(Typed<>).MakeGenericType(typeToConvert), tag, cases)!;

        Type Close(Type nested) => nested.IsGenericTypeDefinition ? nested.MakeGenericType(union.GenericTypeArguments) : nested;

        Case ToCase(MethodInfo create, int number)
        {
            var prefix = create.GetParameters().Length == 0 ? "get_" : "New";
            var fields = properties.Where(property => MappingOf(property) is [Field, var owner, _] && owner == number).OrderBy(static property => MappingOf(property)[2]);
            return new Case(create.Name[prefix.Length..], create, [.. fields.Select(static field => (JsonNamingPolicy.CamelCase.ConvertName(field.Name), field))]);
        }
    }

    private static Type? UnionOf(Type type) => type.WithBases().LastOrDefault(static one => MappingOf(one) is [SumType]);

    private static int[] MappingOf(ClrMember member) =>
    [
        .. member.CustomAttributes.Where(static attribute => attribute.AttributeType.FullName == "Microsoft.FSharp.Core.CompilationMappingAttribute")
            .SelectMany(static attribute => attribute.ConstructorArguments).Select(static argument => argument.Value).OfType<int>(),
    ];

    private sealed record Case(string Name, MethodInfo Create, (string Name, PropertyInfo Property)[] Fields);

    private sealed class Typed<T>(PropertyInfo tag, Case[] cases) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var json = JsonElement.ParseValue(ref reader);
            var name = Member(Discriminator.DefaultName);
            var found = Array.Find(cases, one => name.ValueEquals(one.Name)) ?? throw new JsonException($"The message is not a case of {typeof(T)}.");
            return (T)found.Create.Invoke(null, [.. found.Fields.Select(field => Member(field.Name).Deserialize(options.GetTypeInfo(field.Property.PropertyType)))])!;

            JsonElement Member(string name) => json.TryGetProperty(name, out var value) ? value : throw new JsonException($"The message lacks '{name}' of {typeof(T)}.");
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            var found = cases[(int)tag.GetValue(value)!];
            writer.WriteStartObject();
            writer.WriteString(Discriminator.DefaultName, found.Name);
            foreach (var (name, property) in found.Fields)
            {
                writer.WritePropertyName(name);
                WriteSession.WriteNested(writer, property.GetValue(value), options.GetTypeInfo(property.PropertyType));
            }

            writer.WriteEndObject();
        }
    }
}
