using System.Text.Json;
using System.Text.Json.Serialization;

namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>An entry in the catalog log: the new state of an item, or its removal. Entries are idempotent.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "Is")]
[JsonDerivedType(typeof(StoreRecord), "Store")]
[JsonDerivedType(typeof(StreamRecord), "Stream")]
[JsonDerivedType(typeof(StreamRemoval), "StreamRemoval")]
[JsonDerivedType(typeof(TopicRecord), "Topic")]
[JsonDerivedType(typeof(TopicRemoval), "TopicRemoval")]
[JsonDerivedType(typeof(UserRecord), "User")]
[JsonDerivedType(typeof(UserRemoval), "UserRemoval")]
internal abstract record CatalogRecord
{
    /// <summary>Returns the catalog with this entry applied.</summary>
    public abstract CatalogState ApplyTo(CatalogState state);

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, CatalogJson.Default.CatalogRecord);

    /// <exception cref="JsonException">The entry is malformed.</exception>
    public static CatalogRecord Decode(ReadOnlySpan<byte> bytes) => JsonSerializer.Deserialize(bytes, CatalogJson.Default.CatalogRecord) ?? throw new JsonException("An entry is empty.");
}

/// <summary>The store itself.</summary>
/// <param name="SinceMicroseconds">When the store was created.</param>
/// <param name="NextKey">Higher than the key of any topic so far.</param>
internal sealed record StoreRecord(ulong SinceMicroseconds, ulong NextKey) : CatalogRecord
{
    public override CatalogState ApplyTo(CatalogState state) => state with { SinceMicroseconds = SinceMicroseconds, NextKey = Math.Max(state.NextKey, NextKey) };
}

/// <summary>A stream. Its topics have separate records.</summary>
internal sealed record StreamRecord(uint Id, string Name, ulong CreatedMicroseconds) : CatalogRecord
{
    public override CatalogState ApplyTo(CatalogState state)
        => state with { Streams = state.Streams.With((state.Streams.Find(Id) ?? new StreamState(Id, Name, CreatedMicroseconds)) with { Name = Name }) };
}

/// <summary>The removal of a stream with all its topics.</summary>
internal sealed record StreamRemoval(uint Id) : CatalogRecord
{
    public override CatalogState ApplyTo(CatalogState state) => state with { Streams = state.Streams.Without(Id) };
}

/// <summary>A topic with its partitions and groups.</summary>
internal sealed record TopicRecord(uint Stream, TopicState Topic) : CatalogRecord
{
    public override CatalogState ApplyTo(CatalogState state) => state.Streams.Find(Stream) is { } stream
        ? state with { Streams = state.Streams.With(stream with { Topics = stream.Topics.With(Topic) }), NextKey = Math.Max(state.NextKey, Topic.Key + 1) }
        : throw new JsonException($"The topic {Topic.Name} belongs to no stream.");
}

/// <summary>The removal of a topic.</summary>
internal sealed record TopicRemoval(uint Stream, uint Topic) : CatalogRecord
{
    public override CatalogState ApplyTo(CatalogState state)
        => state.Streams.Find(Stream) is { } stream ? state with { Streams = state.Streams.With(stream with { Topics = stream.Topics.Without(Topic) }) } : state;
}

/// <summary>A user with its access tokens.</summary>
internal sealed record UserRecord(UserState User) : CatalogRecord
{
    public override CatalogState ApplyTo(CatalogState state) => User.Id == UserState.RootId ? state with { Root = User } : state with { Users = state.Users.With(User) };
}

/// <summary>The removal of a user with its tokens.</summary>
internal sealed record UserRemoval(uint Id) : CatalogRecord
{
    public override CatalogState ApplyTo(CatalogState state) => state with { Users = state.Users.Without(Id) };
}

/// <summary>The source-generated serializer. Reflection would compile about 500 more methods when a server starts.</summary>
[JsonSerializable(typeof(CatalogRecord))]
internal sealed partial class CatalogJson : JsonSerializerContext;
