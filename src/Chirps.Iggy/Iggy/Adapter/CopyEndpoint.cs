using System.Net;
using Chirps.Channels.Copying;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter.Checking;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Client;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Iggy.Adapter;

/// <summary>The source or the target of a copy: an Iggy server, or the directory of an embedded store, which is served on loopback meanwhile.</summary>
internal sealed class CopyEndpoint : ICopyEndpoint
{
    private readonly Storage? _storage;
    private EmbeddedIggyServer? _server;

    /// <param name="options">How to connect to the server.</param>
    /// <param name="storage">Its data, if it runs in this process.</param>
    public CopyEndpoint(IggyClientOptions options, Storage? storage = null) => (Client, _storage) = (new IggyClient(options), storage);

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
        var endpoint = location.Contains("://", StringComparison.Ordinal) ? new CopyEndpoint(CommandUrl.Parse(location)) : await ServeAsync(location, isSource).ConfigureAwait(false);
        try
        {
            await endpoint.ConnectAsync(TimeSpan.FromSeconds(10), cancellationToken).ConfigureAwait(false);
            return endpoint;
        }
        catch
        {
            await endpoint.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Opens a store with a server that no other client can use.</summary>
    /// <exception cref="IOException">A server uses the directory, or the disk has failed.</exception>
    public static async Task<CopyEndpoint> ServeAsync(EmbeddedIggyOptions store, ILoggerFactory loggers)
    {
        var options = store with { Endpoint = new IPEndPoint(IPAddress.Loopback, 0), Password = Guid.NewGuid().ToString("N"), Tls = null, Ownership = null };
        var server = await EmbeddedIggyServer.StartAsync(options, TimeProvider.System, loggers).ConfigureAwait(false);
        var client = new IggyClientOptions { Port = server.LocalEndPoint.Port, Password = options.Password, Dialect = IggyDialect.Vsr, IsEmbedded = true };
        return new CopyEndpoint(client, server.Storage) { _server = server };
    }

    /// <exception cref="StoreException">The server cannot be reached, or rejects the login.</exception>
    public Task ConnectAsync(TimeSpan timeout, CancellationToken cancellationToken) => Client.WithTimeout(timeout).ConnectAsync(cancellationToken).AsTask().WithStoreErrors();

    public IggyStore StoreOf(string stream) => new(Client, stream, new IggyStoreSettings { StoredReaders = channel => StoredReaders(stream, channel) });

    IChannelStore ICopyEndpoint.StoreOf(string stream) => StoreOf(stream);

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
        var topic = _storage?.State.Find(stream)?.Topics.Values.FirstOrDefault(one => one.Name == channel);
        var keys = topic is null ? [] : _storage!.Offsets.All().Select(static offset => offset.Key).Where(key => key.TopicKey == topic.Key && !key.Consumer.IsGroup);
        return keys.Select(static key => key.Consumer.Id.Name).OfType<string>().Distinct();
    }

    private static Task<CopyEndpoint> ServeAsync(string directory, bool isSource)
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

        return ServeAsync(new EmbeddedIggyOptions { DataDirectory = directory, Password = "" }, NullLoggerFactory.Instance);
    }
}
