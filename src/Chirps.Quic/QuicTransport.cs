using System.Runtime.Versioning;
using Chirps.Quic.Dual;
using Chirps.Quic.Native;
using Chirps.Quic.SystemQuic;
using Chirps.Quic.Tcp;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Quic;

/// <summary>Opens endpoints, and tells which providers this machine supports.</summary>
public static partial class QuicTransport
{
    private static readonly Lazy<(string? Provider, QuicUnavailableException? Problem)> _native = new(Load);

    /// <summary>Whether any provider can be used. Always true, because TCP needs no library.</summary>
    public static bool IsSupported => IsProviderSupported(TransportProvider.Auto);

    /// <summary>The problem and how to fix it; null when a provider can be used.</summary>
    public static string? WhyUnsupported => WhyProviderUnsupported(TransportProvider.Auto);

    /// <summary>The versions in the native library, for example <c>ngtcp2 1.24.0, OpenSSL 3.5.7</c>; null when it cannot be used.</summary>
    public static string? NativeVersions => _native.Value.Provider;

    [SupportedOSPlatformGuard("linux")]
    [SupportedOSPlatformGuard("macos")]
    [SupportedOSPlatformGuard("windows")]
    private static bool HasSystem => (OperatingSystem.IsLinux() || OperatingSystem.IsMacOS() || OperatingSystem.IsWindows()) && SystemLibrary.IsSupported;

    /// <summary>Whether a provider can be used on this machine.</summary>
    public static bool IsProviderSupported(TransportProvider provider) => WhyProviderUnsupported(provider) == null;

    /// <summary>Returns why a provider cannot be used on this machine and how to fix it; null when it can be used.</summary>
    public static string? WhyProviderUnsupported(TransportProvider provider)
    {
        var native = _native.Value.Problem?.Message;
        var system = HasSystem ? null : "System.Net.Quic cannot be used: it needs libmsquic (package libmsquic of packages.microsoft.com) and IPv6 enabled.";
        return provider switch
        {
            TransportProvider.Ngtcp2 => native,
            TransportProvider.System => system,
            _ => null,
        };
    }

    /// <summary>Opens an endpoint: binds its socket and starts its thread.</summary>
    /// <param name="options">The options, which are checked.</param>
    /// <param name="handler">Called back from the endpoint's thread.</param>
    /// <param name="logger">Receives events 2500 to 2599; null for no logging.</param>
    /// <exception cref="QuicUnavailableException">The library of the provider is missing or has another layout.</exception>
    /// <exception cref="ArgumentException">An option is outside its range.</exception>
    /// <exception cref="TlsMaterialException">The certificate, key or authority cannot be used.</exception>
    /// <exception cref="System.Net.Sockets.SocketException">The address cannot be bound.</exception>
    public static ITransportEndpoint Open(QuicEndpointOptions options, ITransportHandler handler, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(handler);
        options.Validate();
        logger = new GuardedLogger(logger ?? NullLogger.Instance);
        if (options.BesideWanted is { } wanted)
        {
            options = options with { BesideWanted = () => CallGuarded(wanted, logger) };
        }

        if (options.Provider == TransportProvider.Tcp)
        {
            return OpenTcp(options, handler, logger);
        }

        if (options.Provider != TransportProvider.Auto)
        {
            return OpenQuic(options.Provider, options, handler, logger, new EndpointCounters());
        }

        var problem = _native.Value.Problem;
        if (problem != null && !HasSystem)
        {
            LogNoQuic(logger, problem.Message);
            return OpenTcp(options, handler, logger);
        }

        var isFormer = problem == null && HasSystem && FormerProvider.WasSystem;
        if (isFormer)
        {
            LogFormerProvider(logger);
        }

        var provider = problem != null || isFormer ? TransportProvider.System : TransportProvider.Ngtcp2;
        return new DualEndpoint(options with { UdpProvider = provider }, handler, logger, (settled, side, counters) => OpenQuic(provider, settled, side, logger, counters));
    }

    private static void CallGuarded(Action callback, ILogger logger)
    {
        try
        {
            callback();
        }
        catch (Exception e)
        {
            LogBesideWantedFailed(logger, e);
        }
    }

    private static TcpEndpoint OpenTcp(QuicEndpointOptions options, ITransportHandler handler, ILogger logger)
        => new(options, handler, logger, new Lazy<SystemCredentials>(new SystemCredentials(options.Tls)), new EndpointCounters());

    private static ITransportEndpoint OpenQuic(TransportProvider provider, QuicEndpointOptions options, ITransportHandler handler, ILogger logger, EndpointCounters counters)
    {
        var (library, problem) = _native.Value;
        if (provider == TransportProvider.Ngtcp2 && problem == null)
        {
            return new QuicEndpoint(options, handler, logger, library!, counters);
        }

        if (provider == TransportProvider.System && HasSystem)
        {
            return new SystemEndpoint(options, handler, logger, counters);
        }

        var message = WhyProviderUnsupported(provider)!;
        throw provider == TransportProvider.Ngtcp2 ? new QuicUnavailableException(message, problem!) : new QuicUnavailableException(message);
    }

    /// <inheritdoc cref="Open(QuicEndpointOptions, ITransportHandler, ILogger?)"/>
    /// <param name="options">The options, which are checked.</param>
    /// <param name="handler">Called back from the endpoint's thread.</param>
    /// <param name="loggerFactory">Creates the logger of category <c>Chirps.Quic</c>.</param>
    public static ITransportEndpoint Open(QuicEndpointOptions options, ITransportHandler handler, ILoggerFactory loggerFactory)
    {
        ArgumentNullException.ThrowIfNull(loggerFactory);
        return Open(options, handler, loggerFactory.CreateLogger("Chirps.Quic"));
    }

    [LoggerMessage(
        2549,
        LogLevel.Information,
        "This node uses TCP, and System.Net.Quic for nodes without TCP, as version 0.2.0 did on this machine: on ngtcp2 it could not connect to those. To change to ngtcp2, "
            + "which has datagrams and early data, stop all nodes of the mesh and start them with Chirps:Backends:Quic:Provider=Ngtcp2")]
    private static partial void LogFormerProvider(ILogger logger);

    [LoggerMessage(2547, LogLevel.Error, "The callback that opens the second endpoint of the port failed; the peer that asked for it is refused")]
    private static partial void LogBesideWantedFailed(ILogger logger, Exception exception);

    [LoggerMessage(2548, LogLevel.Warning, "This node uses TCP, because QUIC is not available. It cannot connect to nodes of 0.1.0 and 0.2.0: {Problem}")]
    private static partial void LogNoQuic(ILogger logger, string problem);

    private static (string? Provider, QuicUnavailableException? Problem) Load()
    {
        try
        {
            return (LayoutCheck.Run(), null);
        }
        catch (QuicUnavailableException e)
        {
            return (null, e);
        }
        catch (Exception e) when (e is DllNotFoundException or EntryPointNotFoundException or BadImageFormatException)
        {
            return (null, new QuicUnavailableException($"The native QUIC library cannot be used: {e.Message}", e));
        }
    }
}
