using Chirps.Channels.Stores;

namespace Chirps.Channels.Copying;

/// <summary>The source or the target of a copy: a server with the stores of several meshes.</summary>
internal interface ICopyEndpoint : IAsyncDisposable
{
    IChannelStore StoreOf(string stream);

    /// <summary>Returns when the store of a mesh was created, in microseconds, which tells it from others; <see langword="null"/> if it has no channel yet.</summary>
    /// <exception cref="StoreException">The server failed.</exception>
    Task<ulong?> CreatedAtAsync(string stream, CancellationToken cancellationToken);
}
