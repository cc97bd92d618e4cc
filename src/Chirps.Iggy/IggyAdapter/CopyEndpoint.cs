using System.Net;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Checking;
using Chirps.Iggy.Client;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Iggy.Copying;

/// <summary>The source or the target of a copy: an Iggy server, or the directory of an embedded store, which is served on loopback meanwhile.</summary>
internal sealed class CopyEndpoint : ICopyEndpoint
{
    private readonly EmbeddedIggyServer? _server;

    private CopyEndpoint(IggyClientOptions options, EmbeddedIggyServer? server) => (Client, _server) = (new IggyClient(options), server);

    public IggyClient Client { get; }

    /// <summary>Connects to a server, or opens a store.</summary>
    /// <param name="location">A URL or a directory.</param>
    /// <param name="isSource">Whether a directory must already contain a store.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="FormatException">The URL is not valid.</exception>
    /// <exception cref="ArgumentException">The directory is not that of a store.</exception>
    /// <exception cref="IOException">A server uses the directory, or the disk has failed.</exception>
    /// <exception cref="StoreException">The server cannot be reached, or rejects the login.</exception>
    public static async Task<CopyEndpoint> OpenAsync(string location, bool isSource, CancellationToken cancellationToken)
    {
        var endpoint = location.Contains("://", StringComparison.Ordinal) ? new CopyEndpoint(CommandUrl.Parse(location), null) : await ServeAsync(location, isSource).ConfigureAwait(false);
        try
        {
            await endpoint.Client.WithTimeout(TimeSpan.FromSeconds(10)).ConnectAsync(cancellationToken).AsTask().WithStoreErrors().ConfigureAwait(false);
            return endpoint;
        }
        catch
        {
            await endpoint.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public IChannelStore StoreOf(string stream) => new IggyStore(Client, stream, new IggyStoreSettings { StoredReaders = channel => StoredReaders(stream, channel) });

    public async Task<ulong?> CreatedAtAsync(string stream, CancellationToken cancellationToken)
        => (await Client.GetStreamAsync(stream, cancellationToken).AsTask().WithStoreErrors().ConfigureAwait(false))?.Stream.CreatedMicroseconds;

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync().ConfigureAwait(false);
        if (_server is not null)
        {
            await _server.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Returns the single consumers with stored offsets in a channel. Only a directory can list them.</summary>
    private IEnumerable<string> StoredReaders(string stream, string channel)
    {
        var topic = _server?.Storage.State.Find(stream)?.Topics.Values.FirstOrDefault(one => one.Name == channel);
        var keys = topic is null ? [] : _server!.Storage.Offsets.All().Select(static offset => offset.Key).Where(key => key.TopicKey == topic.Key && !key.Consumer.IsGroup);
        return keys.Select(static key => key.Consumer.Id.Name).OfType<string>().Distinct();
    }

    private static async Task<CopyEndpoint> ServeAsync(string directory, bool isSource)
    {
        StoreFiles.CheckDirectory(directory);
        if (!StoreFiles.HasStore(directory))
        {
            if (isSource)
            {
                throw new ArgumentException($"{directory} is neither an Iggy URL nor a directory with a store");
            }

            // After a move, the node would wait for the host that got its former store.
            HostingRecord.Delete(directory);
        }

        var options = new EmbeddedIggyOptions { DataDirectory = directory, Endpoint = new IPEndPoint(IPAddress.Loopback, 0), Password = Guid.NewGuid().ToString("N") };
        var server = await EmbeddedIggyServer.StartAsync(options, TimeProvider.System, NullLoggerFactory.Instance).ConfigureAwait(false);
        return new CopyEndpoint(new IggyClientOptions { Port = server.LocalEndPoint.Port, Password = options.Password, Dialect = IggyDialect.Vsr, IsEmbedded = true }, server);
    }
}
