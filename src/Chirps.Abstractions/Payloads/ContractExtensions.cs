using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ClrMember = System.Reflection.MemberInfo;

namespace Chirps.Payloads;

/// <summary>Questions about JSON contracts that senders and receivers share.</summary>
internal static class ContractExtensions
{
    /// <summary>Returns whether the type is written member by member.</summary>
    public static bool IsObject(this JsonTypeInfo contract) => contract is { Kind: JsonTypeInfoKind.Object, ElementType: null };

    /// <summary>Returns whether the type has members or items. Other values are written by a converter, or as the case of a union.</summary>
    public static bool HasParts(this JsonTypeInfo contract) => contract.Kind is not (JsonTypeInfoKind.None or JsonTypeInfoKind.Union);

    /// <summary>Returns the cases of a union, or the type of the items of a collection.</summary>
    public static IEnumerable<Type> ContentTypes(this JsonTypeInfo contract) => contract switch
    {
        { ElementType: { } items } => [items],
        { Kind: JsonTypeInfoKind.Union } => contract.UnionCases.Select(static one => one.CaseType),
        _ => [],
    };

    /// <summary>Returns whether System.Text.Json refuses every value of the type, as for a delegate.</summary>
    public static bool IsUnsupported(this JsonTypeInfo contract) => contract.Converter.GetType().Name.StartsWith("Unsupported", StringComparison.Ordinal);

    /// <summary>Returns whether the type is a union whose case a receiver cannot find. Its JSON does not name the case, so each needs another kind of value, unless it has a classifier.</summary>
    public static bool IsAmbiguous(this JsonTypeInfo contract)
    {
        if (contract is not { Kind: JsonTypeInfoKind.Union, TypeClassifier: null })
        {
            return false;
        }

        var kinds = contract.ContentTypes().Select(type => contract.Options.GetTypeInfo(type.Unwrapped()) switch
        {
            { Kind: JsonTypeInfoKind.Union } => JsonValueKind.Undefined,
            var one when one.MayBeAnyValue() => JsonValueKind.Undefined,
            { Kind: JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary } => JsonValueKind.Object,
            { Kind: JsonTypeInfoKind.Enumerable } => JsonValueKind.Array,
            _ when type.Unwrapped() == typeof(bool) => JsonValueKind.True,
            _ => JsonValueKind.String, // numbers too, which are also read from text
        }).ToList();
        return kinds.Count > 1 && (kinds.Contains(JsonValueKind.Undefined) || kinds.Distinct().Count() < kinds.Count);
    }

    /// <summary>Returns whether a receiver of the type fails on a member that it does not know. Nothing may be added to such messages.</summary>
    public static bool RefusesUnknownMembers(this JsonTypeInfo contract) => contract.UnmappedMemberHandling == JsonUnmappedMemberHandling.Disallow;

    /// <summary>Returns the property with a JSON name, in any case.</summary>
    public static JsonPropertyInfo? Find(this JsonTypeInfo contract, string name)
        => contract.Properties.FirstOrDefault(property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the name of a property in the source code.</summary>
    public static string SourceName(this JsonPropertyInfo property) => (property.AttributeProvider as ClrMember)?.Name ?? property.Name;

    /// <summary>Returns the type within a <see cref="Nullable{T}"/> or an option of F#, which have the JSON of their value.</summary>
    public static Type Unwrapped(this Type type)
        => type.Name is "Nullable`1" or "FSharpOption`1" or "FSharpValueOption`1" ? type.GenericTypeArguments[0].Unwrapped() : type;

    public static bool IsCollection(this Type type) => type != typeof(string) && type.IsAssignableTo(typeof(IEnumerable));

    /// <summary>Returns whether a type is part of .NET, so that users cannot change it.</summary>
    public static bool IsOfFramework(this Type type) => type.Namespace?.Split('.')[0] is "System" or "Microsoft";

    /// <summary>Returns a type, its base classes, and then its interfaces.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "No message is read as an interface that was trimmed.")]
    public static IEnumerable<Type> WithAncestors(this Type type) => type.WithBases().Concat(type.GetInterfaces());

    /// <summary>Returns a class and its base classes, nearest first.</summary>
    public static IEnumerable<Type> WithBases(this Type type)
    {
        for (var next = type; next is not null; next = next.BaseType)
        {
            yield return next;
        }
    }

    /// <summary>System.Text.Json knows the kind of value only for its own converters, and not for its types that hold JSON.</summary>
    private static bool MayBeAnyValue(this JsonTypeInfo contract)
    {
        var library = typeof(JsonConverter).Assembly;
        return contract.Converter.GetType().Assembly != library || contract.Type.Assembly == library || contract.Type == typeof(object);
    }
}
