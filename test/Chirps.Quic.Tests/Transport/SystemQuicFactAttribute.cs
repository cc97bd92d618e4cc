using Chirps.Quic;

namespace Chirps.Tests.Transport;

/// <summary>Skips a test, with the reason, where System.Net.Quic cannot be used.</summary>
internal sealed class SystemQuicFactAttribute : FactAttribute
{
    public SystemQuicFactAttribute() => Skip = QuicTransport.WhyProviderUnsupported(TransportProvider.System);
}
