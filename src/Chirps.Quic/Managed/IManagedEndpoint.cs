namespace Chirps.Quic;

/// <summary>What a <see cref="ManagedConnection"/> needs from its endpoint. Each kind of endpoint logs with its own event ids.</summary>
internal interface IManagedEndpoint
{
    TransportIdentity Identity { get; }

    QuicEndpointOptions Options { get; }

    ITransportHandler Handler { get; }

    EndpointCounters Counters { get; }

    void LogConnected(ManagedConnection connection);

    void LogHandlerFailed(ManagedConnection connection, Exception exception);

    void LogEnd(ManagedConnection connection, in CloseInfo info);
}
