using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>The default JSON options. They only add to what <see cref="JsonSerializerOptions.Web"/> writes, so that nodes with those options read every message.</summary>
[RequiresUnreferencedCode(UsesReflection)]
[RequiresDynamicCode(UsesReflection)]
internal sealed class DefaultContracts(bool followsRuntimeType) : IJsonTypeInfoResolver
{
    public const string UsesReflection = "The default JSON contracts are built with reflection.";

    private static readonly DefaultJsonTypeInfoResolver _reflection = new();

    private readonly bool _followsRuntimeType = followsRuntimeType;

    /// <summary>Has only the members that System.Text.Json finds.</summary>
    public static JsonSerializerOptions Plain { get; } = OptionsWith(_reflection);

    /// <summary>Adds public fields. Messages are read with it.</summary>
    public static JsonSerializerOptions ByDeclaredType { get; } = OptionsWith(new DefaultContracts(followsRuntimeType: false));

    /// <summary>Also adds discriminators and the members of run-time types. Messages are written with it.</summary>
    /// <remarks>Case-sensitive, so that a discriminator <c>Type</c> does not conflict with a member <c>type</c>.</remarks>
    public static JsonSerializerOptions ByRuntimeType { get; } = OptionsWith(new DefaultContracts(followsRuntimeType: true), ignoresCase: false);

    /// <summary>Returns a new contract that can still be changed.</summary>
    public static JsonTypeInfo Draft(Type type, JsonSerializerOptions options)
    {
        var draft = _reflection.GetTypeInfo(type, options);
        if (options.TypeInfoResolver is DefaultContracts { _followsRuntimeType: true })
        {
            foreach (var property in draft.Properties)
            {
                property.ObjectCreationHandling = null; // matters only for reading, and is refused for a type that has a HierarchyWriter
            }
        }

        return draft;
    }

    /// <summary>Adds the public fields to a draft, and makes it report to the <see cref="WriteSession"/>.</summary>
    /// <param name="draft">The contract.</param>
    /// <param name="declared">The contract of the declared type, if the draft is that of a run-time type.</param>
    public static JsonTypeInfo Complete(JsonTypeInfo draft, JsonTypeInfo? declared = null)
    {
        if (draft.IsObject())
        {
            var names = (declared ?? draft).Properties.Select(static property => property.Name).ToHashSet();
            PublicFields.AddTo(draft);
            OptionalMembers.Guard(draft, names);
            Discriminator.InheritedBy(draft.Type, Plain)?.KeepOutOfExtensionData(draft);
        }

        WriteSession.Observe(draft);
        return draft;
    }

    /// <summary>Copies a property of another contract.</summary>
    public static JsonPropertyInfo Copy(JsonPropertyInfo property, string name, JsonTypeInfo target)
    {
        var copy = target.CreateJsonPropertyInfo(property.PropertyType, name);
        copy.Get = property.Get;
        copy.Set = property.Set;
        copy.ShouldSerialize = property.ShouldSerialize;
        copy.CustomConverter = property.CustomConverter;
        copy.NumberHandling = property.NumberHandling;
        copy.IsExtensionData = property.IsExtensionData;
        copy.AttributeProvider = property.AttributeProvider;
        copy.Order = property.Order;
        return copy;
    }

    public JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        var draft = Draft(type, options);
        if (_followsRuntimeType && draft.Kind == JsonTypeInfoKind.Union && Plain.GetTypeInfo(type.Unwrapped()).IsAmbiguous())
        {
            throw new NotSupportedException(
                $"A value of {type} was not sent, because a receiver could not tell the cases of this union apart. "
                    + "Use a base class that lists its types, or choose a classifier with [JsonUnion].");
        }

        if (_followsRuntimeType && draft.IsObject() && NeedsHierarchyWriter(draft))
        {
            var converter = (IJsonTypeInfoResolver)Activator.CreateInstance(typeof(HierarchyWriter<>).MakeGenericType(type), options)!;
            return converter.GetTypeInfo(type, options)!;
        }

        return Complete(draft);
    }

    private static bool NeedsHierarchyWriter(JsonTypeInfo draft)
    {
        var listed = draft.Type.WithAncestors().SelectMany(static type => Discriminator.ListedBy(type, Plain)).Select(static one => one.Type).ToList();
        if (draft is { Type.IsAbstract: true, PolymorphismOptions: null } && !listed.Contains(draft.Type))
        {
            return true;
        }

        // If one type cannot always have a discriminator, System.Text.Json keeps the hierarchy. Only it knows when a value is declared as object, and needs one.
        return listed.Count > 0 && listed.Select(static type => Draft(type, Plain)).All(static derived => derived.IsObject() && !derived.RefusesUnknownMembers());
    }

    private static JsonSerializerOptions OptionsWith(IJsonTypeInfoResolver resolver, bool ignoresCase = true)
    {
        var options = new JsonSerializerOptions(JsonSerializerDefaults.Web) { TypeInfoResolver = resolver, Converters = { new UnionConverter() } };
        options.NumberHandling |= JsonNumberHandling.AllowNamedFloatingPointLiterals;
        options.PropertyNameCaseInsensitive = ignoresCase;
        options.MakeReadOnly();
        return options;
    }
}
