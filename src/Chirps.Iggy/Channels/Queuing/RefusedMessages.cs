using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Queuing;

/// <summary>
/// Keeps the queued messages that the server will never store, each in a JSON file, until an operator deletes it. Limited in
/// messages and bytes; beyond that, further ones are dropped. One caller at a time may add; reading is thread-safe.
/// </summary>
/// <param name="directory">The directory, which is created with the first message.</param>
/// <param name="time">The clock.</param>
/// <param name="messagesMax">The maximum number of files.</param>
/// <param name="bytesMax">The maximum size of all files.</param>
internal sealed class RefusedMessages(string directory, TimeProvider time, int messagesMax = 1000, long bytesMax = RefusedMessages.BytesMax)
{
    private const long BytesMax = 256 * 1024 * 1024;

    /// <summary>How long the number of files is cached. Operators delete them.</summary>
    private static readonly TimeSpan _countAge = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private (int Files, long At)? _counted;

    /// <summary>The directory.</summary>
    public string Directory { get; } = Path.GetFullPath(directory);

    /// <summary>The number of messages.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                if (_counted is null || time.GetElapsedTime(_counted.Value.At) >= _countAge)
                {
                    _counted = (CountFiles(), time.GetTimestamp());
                }

                return _counted.Value.Files;
            }
        }
    }

    /// <summary>Writes a message to stable storage.</summary>
    /// <param name="message">The message.</param>
    /// <param name="reason">The answer of the server.</param>
    /// <returns>The file; <see langword="null"/> if a limit is reached.</returns>
    /// <exception cref="IOException">The disk is full or has failed.</exception>
    /// <exception cref="UnauthorizedAccessException">The directory cannot be written.</exception>
    public string? TryAdd(in OutboxMessage message, string reason)
    {
        // After a crash, the outbox sends the message again, and the same name is used.
        var path = Path.Combine(Directory, string.Create(CultureInfo.InvariantCulture, $"{message.Position}-{DurableCodec.MessageIdOf(message.Message.Id):N}.json"));
        var json = Encode(message, reason);
        var others = Array.FindAll(FilesIn(Directory), file => file.FullName != path);
        if (others.Length >= messagesMax || others.Sum(static file => file.Length) + json.Length > bytesMax)
        {
            return null;
        }

        AtomicFile.Write(path, json, AtomicFile.OwnerOnly);
        lock (_gate)
        {
            _counted = null;
        }

        return path;
    }

    /// <summary>Checks the files in a directory by their content. The node only counts them.</summary>
    public static IEnumerable<FileFinding> Check(string directory) => FilesIn(directory).Select(static file => CheckFile(file.FullName));

    private static FileFinding CheckFile(string path)
    {
        try
        {
            using var json = JsonDocument.Parse(new FileInfo(path).Length > BytesMax ? [] : File.ReadAllBytes(path));
            _ = json.RootElement.GetProperty("base64").GetBytesFromBase64();
            return FileFinding.Intact(path);
        }
        catch (Exception exception) when (exception is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return new FileFinding(path, FileVerdict.Loss, "it is not a refused message in JSON", "The node does not read it. Save what you need from it, and delete it");
        }
    }

    private static FileInfo[] FilesIn(string directory) => System.IO.Directory.Exists(directory) ? new DirectoryInfo(directory).GetFiles("*.json") : [];

    private int CountFiles()
    {
        try
        {
            return FilesIn(Directory).Length;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return _counted?.Files ?? 0;
        }
    }

    /// <summary>Uses the field names of <c>POST /api/publish</c>.</summary>
    private string Encode(in OutboxMessage message, string reason)
    {
        _ = DurableCodec.TryRead(message.Message.UserHeaders.Span, out var header, out _);
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, new JsonWriterOptions { Indented = true }))
        {
            json.WriteStartObject();
            json.WriteString("refusedAt", time.GetUtcNow());
            json.WriteString("reason", reason);
            json.WriteString("channel", message.Channel);
            json.WriteString("topic", header.Topic);
            json.WriteString("key", header.OrderingKey);
            json.WriteString("messageId", DurableCodec.MessageIdOf(message.Message.Id));
            json.WriteBase64String("base64", message.Message.Payload.Span);
            if (header.Headers is not null)
            {
                json.WriteStartObject("headers");
                Array.ForEach(HeaderBlock.Decode(header.Headers), one => json.WriteString(one.Key, one.Value));
                json.WriteEndObject();
            }

            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }
}
