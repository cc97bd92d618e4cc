using System.Runtime.CompilerServices;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Iggy.Adapter;

/// <summary>Makes the <see cref="IChannelServer"/> of an application a source of stores.</summary>
internal sealed class ServerSource(IChannelServer server) : IStoreSource
{
    private static readonly ConditionalWeakTable<IChannelServer, ReadServices> _withoutNode = [];

    private readonly Lock _gate = new();
    private IggyStore? _store;

    /// <remarks>The same object while the server has the same client and stream, because readers compare it.</remarks>
    public IChannelStore? Store
    {
        get
        {
            if (server.Client is not { } client)
            {
                return null;
            }

            var stream = server.Stream;
            lock (_gate)
            {
                if (_store?.Client != client || _store.Stream != stream)
                {
                    _store = new IggyStore(client, stream);
                }

                return _store;
            }
        }
    }

    /// <summary>Returns the services for a server. The other arguments apply to one without a node, at the first call.</summary>
    public static ReadServices ServicesOf(IChannelServer server, TimeProvider? time = null, ILogger? log = null)
    {
        if (server is LinkedChannelServer linked)
        {
            return linked.Reading;
        }

        (time, log) = (time ?? TimeProvider.System, log ?? NullLogger.Instance);
        return _withoutNode.GetValue(server, _ => new ReadServices(SourceOf(server), new DurableHealth(log, time) { PartitionChanged = server.Report }, time, log));
    }

    /// <summary>Waits for the first connection after a start. Does not wait for one that has failed or was lost.</summary>
    public static async Task WaitWhileConnectingAsync(IChannelServer server)
    {
        if (ServicesOf(server).Backend() is { } backend)
        {
            await backend.WaitWhileConnectingAsync().ConfigureAwait(false);
        }
        else if (server.Client is { Logins: 0, LastFailure: null } client)
        {
            // Without a node, the client connects on first use.
            await client.ConnectAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken)
    {
        try
        {
            return await server.PartitionsAsync(channel, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception) when (IggyErrors.Is(exception))
        {
            throw IggyErrors.Translate(exception);
        }
    }

    public void Forget(string channel) => server.Forget(channel);

    public bool IsOutdated(string channel, int partitions) => false;

    private static IStoreSource SourceOf(IChannelServer server) => server is IggyLink link ? link.Source : new ServerSource(server);
}
