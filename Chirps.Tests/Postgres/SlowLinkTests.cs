using System.Collections.Concurrent;
using System.Net;
using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;

namespace Chirps.Tests.Postgres;

/// <summary>A link that carries less within the timeout than one statement carries on a fast link.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class SlowLinkTests(SharedServer shared) : IAsyncLifetime
{
    private const int BytesPerSecond = 1_250_000;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    private readonly string _schema = SharedServer.NewName();
    private TcpProxy _link = null!;

    private string ConnectionString => PostgresServer.ConnectionStringOf(_link.EndPoint.ToString());

    public async Task InitializeAsync() => _link = new TcpProxy(IPEndPoint.Parse((await shared.GetAsync()).Host));

    public Task DisposeAsync()
    {
        _link.Dispose();
        return Task.CompletedTask;
    }

    [Fact]
    [Expects(LogEvent.PostgresUnavailable, LogEvent.PartitionUnreadable, LogEvent.DurableHeldUp)]
    public async Task A_group_reads_its_backlog()
    {
        const int Count = 50;
        await using var hosts = new MeshHosts { Postgres = options => (options.ConnectionString, options.Schema, options.ServerTimeout) = (ConnectionString, _schema, _timeout) };
        var mesh = (await hosts.StartAsync("a"))[0];
        var handled = new ConcurrentDictionary<Guid, bool>();
        await Task.WhenAll(Enumerable.Range(0, Count).Select(_ => mesh.PublishAsync("orders", new string('x', 100_000), new SendOptions(OrderingKey: "k")).AsTask()));
        _link.BytesPerSecond = BytesPerSecond;

        await using var consumer = mesh.Consume<string>("orders", "billing", (_, message, _) =>
        {
            handled[message.MessageId] = true;
            return default;
        });

        await MeshFixture.Eventually("all are handled", () => handled.Count == Count);
    }

    [Theory]
    [InlineData(40, 100_000, 0)]
    [InlineData(1, 3_000_000, 0)]
    [InlineData(40, 100_000, 700)]
    public async Task Messages_are_stored_and_read_after_the_link_has_become_slow(int count, int bytes, int statementMilliseconds)
    {
        await using var kit = new StoreKit(StoreKit.SettingsOf($"{ConnectionString};Options=-c statement_timeout={statementMilliseconds}", _schema) with { Timeout = _timeout });
        var writer = new ChannelWriter(new FixedSource(kit.Store), new AppendWait(_timeout, AwaitsConnection: true));
        await writer.WriteAsync("fast", 0, new IggyMessage[] { new(new byte[8 << 20]) });
        var messages = Enumerable.Range(1, count).Select(number => new IggyMessage(new byte[bytes]) { Id = (UInt128)number }).ToArray();
        var (stored, read) = (0, 0);
        _link.BytesPerSecond = BytesPerSecond;

        await MeshFixture.Eventually("all are stored", async () =>
        {
            stored += (await writer.WriteAsync(StoreKit.Channel, 0, messages.AsMemory(stored))).Settled;
            return stored == count;
        });

        await MeshFixture.Eventually("all are read", async () =>
        {
            await Record.ExceptionAsync(async () =>
            {
                using var found = await kit.Store.FindAsync(StoreKit.Channel, 0, Seek.Offset((ulong)read), count, CancellationToken.None);
                read += found.Count;
            });
            return read == count;
        });
    }
}
