using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;
using Chirps.Channels.Monitoring;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Released;

/// <summary>Describes the log as text: the numbers and names of events, their fields, and the categories for <c>Logging:LogLevel</c>.</summary>
internal static partial class LogText
{
    /// <summary>The assemblies that can log: the libraries and the program.</summary>
    public static IReadOnlyList<Assembly> Assemblies { get; } = [.. ApiText.Assemblies, Assembly.Load("Chirps.Silo")];

    /// <summary>The categories that are constants.</summary>
    public static IEnumerable<string> NamedCategories => typeof(LogCategories).GetFields().Select(static constant => (string)constant.GetRawConstantValue()!);

    /// <summary>Returns the declared log events of assemblies, with the names that programs see.</summary>
    public static IReadOnlyList<(LoggerMessageAttribute Event, string Name)> Events(IEnumerable<Assembly> assemblies) =>
    [
        .. assemblies.SelectMany(assembly => assembly.GetTypes())
            .SelectMany(type => type.GetMethods(BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
            .Select(method => (Event: method.GetCustomAttribute<LoggerMessageAttribute>()!, method.Name))
            .Where(one => one.Event is not null)
            .Select(one => (one.Event, one.Event.EventName ?? one.Name)),
    ];

    /// <summary>Returns a line for an event and for each of its fields.</summary>
    public static IEnumerable<string> Lines((LoggerMessageAttribute Event, string Name) one)
        => Placeholder().Matches(one.Event.Message).Select(match => $"{one.Event.EventId} {one.Name} {{{match.Groups[1].Value}}}").Prepend($"{one.Event.EventId} {one.Name}");

    /// <summary>Returns the log categories of an assembly: every <c>T</c> of an <c>ILogger&lt;T&gt;</c> or a <c>CreateLogger&lt;T&gt;</c>.</summary>
    public static IEnumerable<string> Categories(Assembly assembly)
    {
        using var file = new PEReader(File.OpenRead(assembly.Location));
        var reader = file.GetMetadataReader();
        var found = new LoggerTypes();
        foreach (var method in reader.MethodDefinitions)
        {
            reader.GetMethodDefinition(method).DecodeSignature(found, null);
        }

        for (var row = 1; row <= reader.GetTableRowCount(TableIndex.TypeSpec); row++)
        {
            reader.GetTypeSpecification(MetadataTokens.TypeSpecificationHandle(row)).DecodeSignature(found, null);
        }

        for (var row = 1; row <= reader.GetTableRowCount(TableIndex.MethodSpec); row++)
        {
            var call = reader.GetMethodSpecification(MetadataTokens.MethodSpecificationHandle(row));
            var arguments = call.DecodeSignature(found, null);
            if (call.Method.Kind == HandleKind.MemberReference && reader.GetString(reader.GetMemberReference((MemberReferenceHandle)call.Method).Name) == "CreateLogger")
            {
                found.Categories.Add(arguments[0]);
            }
        }

        return found.Categories;
    }

    /// <summary>Returns all string literals of an assembly, because a category may be one of them.</summary>
    public static IReadOnlyList<string> Texts(Assembly assembly)
    {
        using var file = new PEReader(File.OpenRead(assembly.Location));
        var reader = file.GetMetadataReader();
        var texts = new List<string>();
        for (var text = reader.GetNextHandle(default(UserStringHandle)); !text.IsNil; text = reader.GetNextHandle(text))
        {
            texts.Add(reader.GetUserString(text));
        }

        return texts;
    }

    [GeneratedRegex(@"\{(\w+)")]
    private static partial Regex Placeholder();

    /// <summary>Decodes signatures to find the type arguments of loggers.</summary>
    private sealed class LoggerTypes : ISignatureTypeProvider<string, object?>
    {
        public HashSet<string> Categories { get; } = new(StringComparer.Ordinal);

        public string GetGenericInstantiation(string genericType, System.Collections.Immutable.ImmutableArray<string> typeArguments)
        {
            if (genericType == "Microsoft.Extensions.Logging.ILogger`1")
            {
                Categories.Add(typeArguments[0]);
            }

            return genericType;
        }

        public string GetTypeFromDefinition(MetadataReader reader, TypeDefinitionHandle handle, byte rawTypeKind)
        {
            var type = reader.GetTypeDefinition(handle);
            return type.GetDeclaringType().IsNil
                ? $"{reader.GetString(type.Namespace)}.{reader.GetString(type.Name)}"
                : $"{GetTypeFromDefinition(reader, type.GetDeclaringType(), 0)}.{reader.GetString(type.Name)}";
        }

        public string GetTypeFromReference(MetadataReader reader, TypeReferenceHandle handle, byte rawTypeKind)
            => $"{reader.GetString(reader.GetTypeReference(handle).Namespace)}.{reader.GetString(reader.GetTypeReference(handle).Name)}";

        public string GetTypeFromSpecification(MetadataReader reader, object? genericContext, TypeSpecificationHandle handle, byte rawTypeKind)
            => reader.GetTypeSpecification(handle).DecodeSignature(this, genericContext);

        public string GetModifiedType(string modifier, string unmodifiedType, bool isRequired) => unmodifiedType;

        public string GetArrayType(string elementType, ArrayShape shape) => "";

        public string GetByReferenceType(string elementType) => "";

        public string GetFunctionPointerType(MethodSignature<string> signature) => "";

        public string GetGenericMethodParameter(object? genericContext, int index) => "";

        public string GetGenericTypeParameter(object? genericContext, int index) => "";

        public string GetPinnedType(string elementType) => "";

        public string GetPointerType(string elementType) => "";

        public string GetPrimitiveType(PrimitiveTypeCode typeCode) => "";

        public string GetSZArrayType(string elementType) => "";
    }
}
