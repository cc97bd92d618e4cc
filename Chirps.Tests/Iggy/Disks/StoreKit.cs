using System.Formats.Tar;
using System.Text;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Backend;

namespace Chirps.Tests.Iggy.Disks;

/// <summary>Uses a store without a server. It has one partition, whose segments hold two texts each.</summary>
internal static class StoreKit
{
    public static OffsetKey Reader { get; } = new(0, 0, IggyConsumer.Of("reader"));

    public static Task<Storage> OpenAsync(string directory, WarningLog? log = null)
        => Storage.OpenAsync(new EmbeddedIggyOptions { DataDirectory = directory, Password = "", SegmentBytes = 250 }, new ServerDisk(directory), null, TimeProvider.System, log ?? new WarningLog());

    public static Task CreateTopicAsync(Storage store)
    {
        var topic = new TopicState { Id = 0, Key = 0, Name = "t", CreatedMicroseconds = 1 }.WithPartitions(1, 1);
        return store.ChangeAsync(_ => new CatalogChange(IggyStatus.Ok, new StreamRecord(0, "s", 1), new TopicRecord(0, topic)));
    }

    public static Task AppendAsync(Storage store, string text) => LogOf(store).AppendAsync(StoredMessage.Wrap(Encoding.UTF8.GetBytes(text)), 1);

    public static List<string> Texts(Storage store)
    {
        var texts = new List<string>();
        using var buffer = new WireBuffer();
        if (store.Topics.Any())
        {
            LogOf(store).Read(0, 100, int.MaxValue, buffer);
        }

        for (var rest = buffer.Span; StoredMessage.TrySize(rest, out var size); rest = rest[size..])
        {
            texts.Add(Encoding.UTF8.GetString(rest[StoredMessage.HeaderBytes..size]));
        }

        return texts;
    }

    /// <summary>Creates a store whose reader has processed all texts.</summary>
    /// <returns>A backup that was taken while it was open.</returns>
    public static async Task<byte[]> FillAsync(string directory, params string[] texts)
    {
        await using var store = await OpenAsync(directory);
        await CreateTopicAsync(store);
        await Task.WhenAll(texts.Select(text => AppendAsync(store, text)));
        await store.Offsets.StoreAsync(Reader, (ulong)texts.Length - 1);
        using var archive = new MemoryStream();
        await using (var tar = new TarWriter(archive))
        {
            await new ArchiveWriter(tar, directory).WriteStoreAsync(store, CancellationToken.None);
        }

        return archive.ToArray();
    }

    private static PartitionLog LogOf(Storage store) => store.Topics.Single().Value.Partitions[0].Log;
}
