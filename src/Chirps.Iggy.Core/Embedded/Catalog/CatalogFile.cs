using System.Text.Json;
using System.Text.Json.Serialization;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>The file that records the format of the store. In the first format, it contained the whole catalog and no format number.</summary>
internal static class CatalogFile
{
    /// <summary>The format written by this version.</summary>
    private const int Format = 2;

    public const string Name = "catalog.json";

    /// <summary>The text of the file. Versions that know only the first format expect an object at "Streams", and refuse to start instead of treating the store as empty.</summary>
    /// <remarks>A later format must change more than the number: a text that differs in one character counts as damaged.</remarks>
    public static string Content { get; } = $$"""{ "{{nameof(Format)}}": {{Format}}, "Streams": "in the folder {{CatalogLog.Folder}}" }""";

    /// <summary>Reads the file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="older">The catalog of a store in the first format; otherwise <see langword="null"/>.</param>
    /// <exception cref="InvalidDataException">A newer version has written the store.</exception>
    public static FileState Read(string path, out CatalogState? older)
    {
        older = null;
        var file = CheckedFile.Read(path, static _ => true);
        if (!file.IsReadable)
        {
            return file.State;
        }

        if (file.Text.Length == Content.Length && file.Text.Zip(Content).Count(static pair => pair.First != pair.Second) <= 1)
        {
            return file.Text == Content ? FileState.Intact : FileState.Damaged;
        }

        try
        {
            using var json = JsonDocument.Parse(file.Text);
            if (!json.RootElement.TryGetProperty(nameof(Format), out var format))
            {
                older = json.RootElement.Deserialize(FirstFormatJson.Default.FirstFormat)!.ToState();
                return FileState.Released;
            }

            return format.GetInt32() > Format
                ? throw new InvalidDataException($"A newer version of Chirps has written this store, in format {format.GetInt32()}. This version reads formats up to {Format}. Nothing was changed.")
                : FileState.Damaged;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException or FormatException)
        {
            return FileState.Damaged;
        }
    }

    /// <summary>Marks the store as converted to the format of this version. The file is on stable storage when this returns.</summary>
    /// <exception cref="IOException">The write failed. The file is unchanged, or the new one may not survive a crash.</exception>
    public static void Write(string path)
    {
        try
        {
            AtomicFile.Write(path, Content, AtomicFile.OwnerOnly);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }
}

/// <summary>The catalog as written by versions 0.1 and 0.2.</summary>
internal sealed record FirstFormat(Dictionary<uint, FirstFormat.Stream>? Streams, TokenState[]? Tokens, ulong NextKey, ulong SinceMicroseconds)
{
    /// <summary>
    /// Those versions reused the numbers of deleted partitions and groups. New keys start above all numbers that they can have
    /// used, so that new items never find leftover data.
    /// </summary>
    private const uint FirstFreeKey = IggyLimits.PartitionsMax;

    public CatalogState ToState()
    {
        var state = new CatalogState
        {
            NextKey = NextKey,
            // Version 0.1 did not store the creation time.
            SinceMicroseconds = SinceMicroseconds != 0 ? SinceMicroseconds : (Streams ?? []).Values.Select(static stream => stream.CreatedMicroseconds).DefaultIfEmpty().Min(),
        };
        state = state with { Root = state.Root with { Tokens = [.. Tokens ?? []] } };
        foreach (var stream in (Streams ?? []).Values)
        {
            var topics = stream.Topics.Values.Select(topic => new TopicRecord(stream.Id, topic.ToState()));
            state = topics.Aggregate(new StreamRecord(stream.Id, stream.Name, stream.CreatedMicroseconds).ApplyTo(state), static (catalog, topic) => topic.ApplyTo(catalog));
        }

        return state;
    }

    internal sealed record Stream(uint Id, string Name, ulong CreatedMicroseconds, Dictionary<uint, Topic> Topics);

    internal sealed record Topic(
        uint Id, ulong Key, string Name, ulong CreatedMicroseconds, CompressionKind Compression, ulong ExpiryMicroseconds,
        ulong SizeBytesMax, byte[]? Options, ulong[] Partitions, Dictionary<uint, Group> Groups)
    {
        public TopicState ToState() => new()
        {
            Id = Id,
            Key = Key,
            Name = Name,
            CreatedMicroseconds = CreatedMicroseconds,
            Compression = Compression,
            ExpiryMicroseconds = ExpiryMicroseconds,
            SizeBytesMax = SizeBytesMax,
            Options = Options ?? [],
            Partitions = [.. Partitions.Select(static (created, index) => new PartitionState((uint)index, created))],
            NextPartition = FirstFreeKey,
            Groups = [.. Groups.Values.OrderBy(static group => group.Id).Select(static group => new GroupState(group.Id, group.Name, group.Id))],
            NextGroup = Math.Max(FirstFreeKey, Groups.Keys.DefaultIfEmpty().Max() + 1),
        };
    }

    internal sealed record Group(uint Id, string Name);
}

/// <summary>The source-generated serializer of the first format.</summary>
[JsonSerializable(typeof(FirstFormat))]
internal sealed partial class FirstFormatJson : JsonSerializerContext;
