using Chirps.Quic;

namespace Chirps.Tests;

/// <summary>Needs the native QUIC library.</summary>
public sealed class NeedsQuicAttribute : RequirementAttribute
{
    public override string? Missing => QuicTransport.WhyProviderUnsupported(TransportProvider.Ngtcp2);
}
