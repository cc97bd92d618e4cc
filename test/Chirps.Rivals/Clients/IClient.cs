using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Clients;

/// <summary>Connects a worker to the system that is measured. Clients only move bytes; the workloads are the same for all.</summary>
internal interface IClient
{
    /// <summary>Returns when the client can send. Worker 1 then answers requests, and each worker has subscribed to its <see cref="Topics"/>.</summary>
    Task StartAsync();

    /// <summary>Asks worker 1, which returns the payload.</summary>
    ValueTask<byte[]> RequestAsync(byte[] payload) => throw new NotSupportedException();

    /// <summary>Sends to the subscribers of one of the <see cref="Topics"/>.</summary>
    ValueTask SendAsync(string topic, byte[] payload) => throw new NotSupportedException();

    /// <summary>Waits for the receipts of earlier sends, if the system has receipts.</summary>
    ValueTask DrainAsync() => default;
}
