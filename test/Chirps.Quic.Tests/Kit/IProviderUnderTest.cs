using System.Net;
using Chirps.Quic;

namespace Chirps.Tests.Transport;

/// <summary>A transport provider and its clock.</summary>
internal interface IProviderUnderTest : IDisposable
{
    /// <summary>Opens an endpoint; the test disposes it.</summary>
    ITransportEndpoint Open(QuicEndpointOptions options, ITransportHandler handler);

    /// <summary>An address that never responds.</summary>
    IPEndPoint SilentAddress { get; }

    /// <summary>Advances time until a condition holds. A timeout names the condition.</summary>
    Task Until(Func<bool> condition, string name);

    /// <summary>Runs actions concurrently if the provider has threads, else one after another.</summary>
    Task Together(params Action[] actions);

    /// <summary>Disposes an endpoint, and waits until it has ended.</summary>
    Task Dispose(ITransportEndpoint endpoint);

    /// <summary>Reports that a callback was called.</summary>
    void Beat();
}
