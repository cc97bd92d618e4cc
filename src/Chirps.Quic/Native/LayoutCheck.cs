using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Chirps.Quic.Native;

/// <summary>Loads the native library and checks that the structs here match its layout. Must run before any other native call.</summary>
internal static unsafe class LayoutCheck
{
    /// <summary>Whether native calls are allowed.</summary>
    public static bool HasPassed { get; private set; }

    /// <summary>Loads and checks the library. Call it once per process.</summary>
    /// <returns>The versions in the library, for logs.</returns>
    /// <exception cref="QuicUnavailableException">The library is missing, too old, or has another layout.</exception>
    public static string Run()
    {
        if (!OperatingSystem.IsLinux() || IntPtr.Size != 8)
        {
            throw new QuicUnavailableException("The ngtcp2 transport needs 64-bit Linux.");
        }

        NativeLibraries.Load();
        CheckSizes();
        CheckDefaults();
        HasPassed = true;
        return $"ngtcp2 {Marshal.PtrToStringUTF8((nint)Ngtcp2.Version(0)->VersionText)}, OpenSSL {Marshal.PtrToStringUTF8((nint)TlsLibrary.Version())}";
    }

    private static void CheckSizes()
    {
        Equal(sizeof(NgCid), 32, "ngtcp2_cid");
        Equal(sizeof(NgVec), 16, "ngtcp2_vec");
        Equal(sizeof(NgPacketInfo), 8, "ngtcp2_pkt_info");
        Equal(sizeof(NgPath), 40, "ngtcp2_path");
        Equal(sizeof(NgPathStorage), 96, "ngtcp2_path_storage");
        Equal(sizeof(NgPacketHeader), 112, "ngtcp2_pkt_hd");
        Equal(sizeof(NgVersionCid), 40, "ngtcp2_version_cid");
        Equal(sizeof(NgSettings), 200, "ngtcp2_settings");
        Equal(sizeof(NgTransportParams), 344, "ngtcp2_transport_params");
        Equal((int)NgCallback.Count, 40, "ngtcp2_callbacks");
        Equal(sizeof(NgCloseError), 40, "ngtcp2_ccerr");
        Equal(sizeof(NgConnectionInfo), 56, "ngtcp2_conn_info");
        Equal(sizeof(NgCryptoRef), 24, "ngtcp2_crypto_conn_ref");
        Equal(sizeof(TlsCallbacks), 24, "chirps_callbacks");
        Equal(sizeof(MessageHeader), 56, "msghdr");
        Equal(sizeof(MultiMessageHeader), 64, "mmsghdr");
        // ngtcp2 counts in nanoseconds, and gets the stopwatch's timestamps without conversion.
        Equal(Stopwatch.Frequency, 1_000_000_000, "the monotonic clock's frequency");
    }

    /// <summary>Checks that known defaults are at their places, which shows that fields in the middle of the structs have the right offsets.</summary>
    private static void CheckDefaults()
    {
        NgSettings settings;
        Ngtcp2.SettingsDefault(Ngtcp2.SettingsVersion, &settings);
        Equal(settings.CongestionAlgorithm, 1, "ngtcp2_settings.cc_algo");
        Equal((long)settings.MaxTxUdpPayloadSize, 1452, "ngtcp2_settings.max_tx_udp_payload_size");
        Equal((long)settings.AckThreshold, 2, "ngtcp2_settings.ack_thresh");
        Equal((long)settings.GlitchBurst, 10_000, "ngtcp2_settings.glitch_ratelim_burst");

        NgTransportParams parameters;
        Ngtcp2.TransportParamsDefault(Ngtcp2.ParamsVersion, &parameters);
        Equal((long)parameters.MaxUdpPayloadSize, 65527, "ngtcp2_transport_params.max_udp_payload_size");
        Equal((long)parameters.ActiveConnectionIdLimit, 2, "ngtcp2_transport_params.active_connection_id_limit");
        Equal((long)parameters.AckDelayExponent, 3, "ngtcp2_transport_params.ack_delay_exponent");
        Equal((long)parameters.MaxAckDelay, 25_000_000, "ngtcp2_transport_params.max_ack_delay");
    }

    private static void Equal(long actual, long expected, string what)
    {
        if (actual != expected)
        {
            throw new QuicUnavailableException(
                $"The layout of {NativeLibraries.Name} differs: {what} is {actual}, expected {expected}. The file belongs to another build.");
        }
    }
}
