using Chirps.Rivals.Workers;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Chirps.Rivals.Clients;

/// <summary>NATS.Net. The variant is <c>plain</c> or <c>tls</c>. A JetStream stream is stored in files, has a replica on each server, and acknowledges each message.</summary>
internal sealed class NatsClient(WorkerSettings settings, FlowControl flow) : IDurableClient
{
    private const int CreateAttempts = 20;

    /// <summary>A connection to the leader of each stream, which saves JetStream a hop.</summary>
    private readonly Dictionary<string, NatsJSContext> _leaders = [];
    private NatsConnection _nats = null!;

    public async Task StartAsync()
    {
        _nats = await ConnectAsync(first: 0);
        if (settings.Index == 0)
        {
            await SubscribeAsync(Topics.Counts, message =>
            {
                flow.Confirm(message.Data);
                return default;
            });
        }
        else if (settings.Index == 1)
        {
            await SubscribeAsync(Topics.Echo, static message => message.ReplyAsync(message.Data));
        }

        foreach (var topic in Topics.CountedBy(settings.Index))
        {
            await SubscribeAsync(topic, message => flow.Receive(message.Data) is { } count ? _nats.PublishAsync(Topics.Counts, count) : default);
        }

        await _nats.PingAsync();
    }

    public async ValueTask<byte[]> RequestAsync(byte[] payload) => (await _nats.RequestAsync<byte[], byte[]>(Topics.Echo, payload)).Data!;

    public ValueTask SendAsync(string topic, byte[] payload) => _nats.PublishAsync(topic, payload);

    public async Task<int> CreateAsync(string channel)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2));
                var stream = await new NatsJSContext(_nats).CreateStreamAsync(
                    new StreamConfig(channel, [channel]) { NumReplicas = settings.Ports.Length, Storage = StreamConfigStorage.File },
                    timeout.Token);
                var leader = settings.Ports.Length == 1 ? 0 : Array.IndexOf(Array.ConvertAll(settings.Ports, static port => $"s{port}"), stream.Info.Cluster!.Leader);
                _leaders[channel] = new NatsJSContext(await ConnectAsync(leader));
                return leader;
            }
            catch (Exception) when (attempt < CreateAttempts)
            {
                // The servers have not elected a leader yet.
                await Task.Delay(300);
            }
        }
    }

    public async ValueTask PublishAsync(string channel, byte[] payload) => (await _leaders[channel].PublishAsync(channel, payload)).EnsureSuccess();

    public async Task<Func<Task>> ConsumeAsync(string channel, string group, Action<byte[]> handler)
    {
        var consumer = await _leaders[channel].CreateOrUpdateConsumerAsync(channel, new ConsumerConfig(group) { AckPolicy = ConsumerConfigAckPolicy.Explicit, MaxAckPending = FlowControl.Window });
        var stop = new CancellationTokenSource();
        var reading = Task.Run(async () =>
        {
            await foreach (var message in consumer.ConsumeAsync<byte[]>(cancellationToken: stop.Token))
            {
                handler(message.Data!);
                await message.AckAsync();
            }
        });
        return async () =>
        {
            await stop.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.Dispose();
            await _leaders[channel].DeleteConsumerAsync(channel, group);
        };
    }

    private async Task<NatsConnection> ConnectAsync(int first)
    {
        var nats = new NatsConnection(new NatsOpts
        {
            Url = string.Join(',', settings.Ports[first..].Concat(settings.Ports[..first]).Select(static port => $"127.0.0.1:{port}")),
            NoRandomize = true,
            RetryOnInitialConnect = true,
            RequestReplyMode = NatsRequestReplyMode.Direct,
            SubPendingChannelFullMode = System.Threading.Channels.BoundedChannelFullMode.Wait,
            TlsOpts = settings.Variant == "tls" ? new NatsTlsOpts { Mode = TlsMode.Require, InsecureSkipVerify = true } : NatsTlsOpts.Default,
        });
        await nats.ConnectAsync();
        return nats;
    }

    private async Task SubscribeAsync(string subject, Func<NatsMsg<byte[]>, ValueTask> handler)
    {
        var subscription = await _nats.SubscribeCoreAsync<byte[]>(subject);
        _ = Task.Run(async () =>
        {
            await foreach (var message in subscription.Msgs.ReadAllAsync())
            {
                await handler(message);
            }

            // NATS.Net ends a subscription that is collected.
            GC.KeepAlive(subscription);
        });
    }
}
