using Chirps.Quic;

namespace Chirps.Tests.Transport;

/// <summary>The providers for which the test suite runs.</summary>
public static class Providers
{
    private const string Simulated = "simulated";

    /// <summary>The name of every provider that can be used on this machine.</summary>
    public static TheoryData<string> Names => [.. Enum.GetValues<TransportProvider>().Where(QuicTransport.IsProviderSupported).Select(static provider => $"{provider}"), Simulated];

    /// <summary>Whether this machine has any QUIC library. Without one, <see cref="TransportProvider.Auto"/> uses only TCP.</summary>
    public static bool HasQuic => QuicTransport.IsProviderSupported(TransportProvider.Ngtcp2) || QuicTransport.IsProviderSupported(TransportProvider.System);

    internal static IProviderUnderTest Create(string name)
        => name == Simulated ? new SimulatedProvider() : new RealProvider(Enum.Parse<TransportProvider>(name));
}
