using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Text;
using Chirps.Iggy.Client;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>An embedded server on a free port with its own directory, and its clients.</summary>
internal sealed class ServerKit : IAsyncDisposable
{
    public const string Password = "secret";

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-iggy-").FullName;
    private readonly List<IggyClient> _clients = [];
    private readonly WarningWatch _warnings = new();
    private readonly TimeProvider _time;
    private readonly ServerDisk? _disk;
    private EmbeddedIggyServer? _server;

    private ServerKit(Func<EmbeddedIggyOptions, EmbeddedIggyOptions> change, TimeProvider time, Func<string, ServerDisk>? disk)
    {
        Options = change(new EmbeddedIggyOptions
        {
            Endpoint = new IPEndPoint(IPAddress.Loopback, 0),
            DataDirectory = _directory,
            Password = Password,
        });
        _time = time;
        _disk = disk?.Invoke(_directory);
    }

    public EmbeddedIggyOptions Options { get; set; }

    public EmbeddedIggyServer Server => _server!;

    /// <summary>The URL of the server, with the root user.</summary>
    public string Url => $"iggy://iggy:{Password}@{Server.LocalEndPoint}";

    public static async Task<ServerKit> StartAsync(Func<EmbeddedIggyOptions, EmbeddedIggyOptions>? change = null, TimeProvider? time = null, Func<string, ServerDisk>? disk = null)
    {
        var kit = new ServerKit(change ?? (options => options), time ?? TimeProvider.System, disk);
        await kit.StartServerAsync();
        return kit;
    }

    /// <summary>Restarts the server with the same data.</summary>
    /// <param name="meanwhile">Runs between stop and start, for example to change the data.</param>
    public async Task RestartAsync(Action? meanwhile = null)
    {
        await CloseClientsAsync();
        await Server.DisposeAsync();
        meanwhile?.Invoke();
        await StartServerAsync();
    }

    public IggyClient Connect(IggyDialect dialect = IggyDialect.Classic, Func<IggyClientOptions, IggyClientOptions>? change = null)
    {
        var options = new IggyClientOptions { Port = Server.LocalEndPoint.Port, Password = Password, Dialect = dialect };
        var client = new IggyClient(change?.Invoke(options) ?? options);
        _clients.Add(client);
        return client;
    }

    /// <summary>Returns a client that knows that the server is embedded, like the client of a node.</summary>
    public IggyClient ConnectEmbedded() => Connect(IggyDialect.Vsr, static options => options with { IsEmbedded = true });

    /// <summary>Returns a client after creating the stream "s" with the topic "t".</summary>
    public async Task<IggyClient> ConnectWithTopicAsync(IggyDialect dialect = IggyDialect.Classic, int partitions = 1)
    {
        var client = Connect(dialect);
        await client.CreateStreamAsync("s");
        await client.CreateTopicAsync("s", "t", partitions);
        return client;
    }

    public static IggyMessage Message(int number) => new(Encoding.UTF8.GetBytes(number.ToString(CultureInfo.InvariantCulture)));

    /// <summary>Creates a message that the server deduplicates by its id.</summary>
    public static IggyMessage Message(int number, UInt128 id) => Message(number) with { Id = id, UserHeaders = IdHeader(id) };

    /// <summary>Creates the header that marks messages of Chirps for deduplication.</summary>
    public static byte[] IdHeader(UInt128 id)
    {
        var bytes = new byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, id);
        return new UserHeadersBuilder().Add("chirps.id", HeaderKind.Raw, bytes).ToArray();
    }

    /// <summary>Polls as the consumer "reader" and returns the numbers in the messages.</summary>
    public static Task<IReadOnlyList<int>> PollAsync(IggyClient client, PollingStrategy strategy, int count = 100, uint? partition = 0, bool autoCommit = false)
        => PollAsync(client, IggyConsumer.Of("reader"), strategy, count, partition, autoCommit);

    public static async Task<IReadOnlyList<int>> PollAsync(IggyClient client, IggyConsumer consumer, PollingStrategy strategy, int count, uint? partition, bool autoCommit = false)
    {
        using var polled = await client.PollAsync(consumer, "s", "t", partition, strategy, count, autoCommit);
        return Numbers(polled);
    }

    public async ValueTask DisposeAsync()
    {
        _warnings.BeginTeardown();
        await CloseClientsAsync();
        await Server.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private static int[] Numbers(PolledMessages polled)
    {
        var numbers = new List<int>();
        foreach (var message in polled)
        {
            numbers.Add(int.Parse(message.Payload, CultureInfo.InvariantCulture));
        }

        return [.. numbers];
    }

    private async Task StartServerAsync() => _server = await EmbeddedIggyServer.StartAsync(Options, null, _time, _warnings.CreateLoggers(), _disk);

    private async Task CloseClientsAsync()
    {
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }

        _clients.Clear();
    }
}
