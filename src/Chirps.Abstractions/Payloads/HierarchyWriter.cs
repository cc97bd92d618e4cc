using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>Writes values that are declared as an interface, an abstract class or a type of a polymorphic hierarchy, with one contract for each run-time type.</summary>
/// <typeparam name="T">The declared type.</typeparam>
[RequiresUnreferencedCode(DefaultContracts.UsesReflection)]
[RequiresDynamicCode(DefaultContracts.UsesReflection)]
internal sealed class HierarchyWriter<T>(JsonSerializerOptions options) : JsonConverter<T>, IJsonTypeInfoResolver
{
    private readonly JsonSerializerOptions _options = options;
    private readonly JsonTypeInfo _declared = DefaultContracts.Draft(typeof(T), options);
    private readonly ConcurrentDictionary<Type, JsonTypeInfo> _contracts = new();

    public JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        var contract = JsonMetadataServices.CreateValueInfo<T>(options, this);
        contract.PolymorphismOptions = null;
        return contract;
    }

    public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => JsonSerializer.Deserialize<T>(ref reader, DefaultContracts.ByDeclaredType);

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
    {
        var type = typeof(T).IsAbstract || _declared.PolymorphismOptions is not null ? value!.GetType() : typeof(T);
        WriteSession.WriteNested(writer, value, _contracts.GetOrAdd(type, static (type, self) => self.CreateContract(type), this));
    }

    private JsonTypeInfo CreateContract(Type type)
    {
        if (_declared.PolymorphismOptions is { } polymorphism)
        {
            // System.Text.Json handles unlisted types as the attributes say.
            var isListed = type == typeof(T) || polymorphism.DerivedTypes.Any(derived => derived.DerivedType == type);
            return isListed
                ? Complete(DefaultContracts.Draft(type, _options), Discriminator.DeclaredBy(typeof(T), type, DefaultContracts.Plain))
                : DefaultContracts.ByDeclaredType.GetTypeInfo<T>();
        }

        if (type != typeof(T) && !OptionalMembers.IsWritable(type))
        {
            return CreateContract(typeof(T));
        }

        var draft = DefaultContracts.Draft(type, _options);
        if (!draft.IsObject())
        {
            // A collection, or a type with a converter, has no place for the declared members.
            return _declared.Properties.Count == 0 ? _options.GetTypeInfo(type) : CreateContract(typeof(T));
        }

        KeepDeclaredMembers(draft);
        var discriminator = draft switch
        {
            { PolymorphismOptions: not null } => Discriminator.DeclaredBy(type, type, DefaultContracts.Plain), // its receivers refuse any other
            _ when draft.RefusesUnknownMembers() => null,
            _ => Discriminator.InheritedBy(type, DefaultContracts.Plain),
        };
        return Complete(draft, discriminator, _declared);
    }

    /// <summary>Receivers rely on the names and converters of the declared members, and on explicitly implemented ones. What the declared type ignores stays ignored.</summary>
    private void KeepDeclaredMembers(JsonTypeInfo draft)
    {
        draft.NumberHandling ??= _declared.NumberHandling;
        foreach (var declared in _declared.Properties.Where(_ => draft.Type != typeof(T)).Reverse())
        {
            var replaced = draft.Properties.Where(own => own == draft.Find(declared.Name) || (declared.Get is null && own.SourceName() == declared.SourceName())).ToList();
            replaced.ForEach(own => draft.Properties.Remove(own));
            draft.Properties.Insert(0, DefaultContracts.Copy(declared, declared.Name, draft));
        }
    }

    private static JsonTypeInfo Complete(JsonTypeInfo draft, Discriminator? discriminator, JsonTypeInfo? declared = null)
    {
        draft.PolymorphismOptions = null;
        discriminator?.AddTo(draft);
        return DefaultContracts.Complete(draft, declared);
    }
}
