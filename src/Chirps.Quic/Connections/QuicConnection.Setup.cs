using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Chirps.Quic.Io;
using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <content>Creates and frees the native state.</content>
internal sealed unsafe partial class QuicConnection
{
    /// <summary>Lets every packet that is sent acknowledge all received ones. <see cref="Run"/> decides when to send a packet for that alone.</summary>
    private const nuint AckThreshold = 1;

    /// <summary>The assumed round trip until one is measured; a lost first packet is resent after three times as long. The default of a third of a second (RFC 9002
    /// section 6.2.2) would cause pauses of 2.7 and 5.3 s while a path recovers, and most paths here are within a data center or between two.</summary>
    private const ulong InitialRtt = 100 * Clock.Millisecond;

    /// <summary>Repeated packets after which ngtcp2 closes a connection; the same number is allowed in each later second. On a path with heavy loss a peer may repeat a whole
    /// window of up to 32 MiB, and ngtcp2's default of 10,000 packets would end such a connection.</summary>
    private const ulong RepeatedPacketsMax = 1_000_000;

    // The value that RFC 9221 section 3 recommends: any datagram that fits into a packet.
    private const ulong DatagramFrameMax = 65535;

    // The minimum (RFC 9000 section 18.2): one in use, and one for a change of path.
    private const ulong ActiveConnectionIds = 2;

    // At least 8 bytes, and unpredictable (RFC 9000 section 7.2).
    private const int InitialDcidLength = 18;

    // Values of ngtcp2_token_type.
    private const int RetryTokenType = 1;
    private const int RegularTokenType = 2;

    private readonly CredentialGeneration _credentials;
    private readonly byte* _remote;
    private readonly List<CidKey> _cids = [];
    private readonly List<UInt128> _resetTokens = [];
    private uint _remoteLength;
    private void* _native;
    private void* _session;
    private NgCryptoRef* _cryptoRef;
    private GCHandle _self;
    private bool _handshakePending;
    private bool _tlsEnded;

    /// <summary>Creates a client connection. It sends nothing before its first run.</summary>
    public QuicConnection(QuicEndpoint endpoint, byte* remote, uint remoteLength, string? expectedNode)
        : this(endpoint, isServer: false, remote, remoteLength)
    {
        _expectedNode = expectedNode;
        NgCid dcid = default;
        dcid.Length = (nuint)(endpoint.Ids.Side == 0 ? InitialDcidLength : ConnectionIds.SecondaryInitialLength);
        RandomNumberGenerator.Fill(new Span<byte>(dcid.Data, (int)dcid.Length));
        _ticket = expectedNode == null ? null : endpoint.Tls.Tickets.Take(expectedNode);
        Create(null, &dcid, null, endpoint.Socket.LocalAddress, endpoint.Socket.LocalAddressLength, _ticket);
    }

    /// <summary>Creates the server side of a connection from the client's first packet.</summary>
    /// <param name="endpoint">The endpoint that received the packet.</param>
    /// <param name="message">The message that held the packet, for its addresses.</param>
    /// <param name="header">The header of the packet.</param>
    /// <param name="originalDcid">The connection id that the client chose first, if it returns with a token after a Retry; null otherwise.</param>
    public QuicConnection(QuicEndpoint endpoint, in ReceivedMessage message, NgPacketHeader* header, NgCid* originalDcid)
        : this(endpoint, isServer: true, message.Remote, message.RemoteLength)
    {
        Create(header, &header->Scid, originalDcid, message.Local, message.LocalLength, ticket: null);
        AddId(new ReadOnlySpan<byte>(header->Dcid.Data, (int)header->Dcid.Length));
        _handshakePending = true;
        endpoint.Counters.HandshakePending(1);
    }

    private QuicConnection(QuicEndpoint endpoint, bool isServer, byte* remote, uint remoteLength)
    {
        _endpoint = endpoint;
        _options = endpoint.Options;
        _handler = endpoint.Handler;
        _isServer = isServer;
        _probes = new DatagramQueue(_options.DatagramQueueMax);
        _data = new DatagramQueue(_options.DatagramQueueMax);
        _remote = (byte*)NativeMemory.AllocZeroed(SocketAddressBytes.SizeMax);
        new ReadOnlySpan<byte>(remote, (int)remoteLength).CopyTo(new Span<byte>(_remote, SocketAddressBytes.SizeMax));
        _remoteLength = remoteLength;
        RemoteEndPoint = SocketAddressBytes.Read(_remote, remoteLength);
        _self = GCHandle.Alloc(this);
        _credentials = endpoint.Tls.Acquire();
        _cryptoRef = (NgCryptoRef*)NativeMemory.AllocZeroed((nuint)sizeof(NgCryptoRef));
        _cryptoRef->GetConnection = &GetConnection;
        _cryptoRef->Handle = GCHandle.ToIntPtr(_self);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void* GetConnection(NgCryptoRef* reference) => reference->Connection;

    private void Create(NgPacketHeader* header, NgCid* dcid, NgCid* originalDcid, byte* local, uint localLength, SessionTicket? ticket)
    {
        try
        {
            NgCid scid = default;
            _endpoint.Ids.Choose(&scid);
            _lastTime = Clock.Now;
            NgSettings settings;
            FillSettings(&settings);
            NgTransportParams parameters;
            FillParameters(&parameters);
            NgPath path = default;
            path.Local.Address = local;
            path.Local.Length = localLength;
            path.Remote.Address = _remote;
            path.Remote.Length = _remoteLength;
            void* native;
            int error;
            if (header != null)
            {
                FillServerParts(&settings, &parameters, header, originalDcid, &scid);
                error = Ngtcp2.ServerNew(
                    &native, dcid, &scid, &path, header->Version, Ngtcp2.CallbacksVersion, ConnectionCallbacks.Server,
                    Ngtcp2.SettingsVersion, &settings, Ngtcp2.ParamsVersion, &parameters, null, (void*)GCHandle.ToIntPtr(_self));
            }
            else
            {
                fixed (byte* token = ticket?.AddressToken)
                {
                    settings.Token = token;
                    settings.TokenLength = (nuint)(ticket?.AddressToken?.Length ?? 0);
                    if (token != null)
                    {
                        settings.TokenType = RegularTokenType;
                    }

                    error = Ngtcp2.ClientNew(
                        &native, dcid, &scid, &path, Ngtcp2.QuicVersion1, Ngtcp2.CallbacksVersion, ConnectionCallbacks.Client,
                        Ngtcp2.SettingsVersion, &settings, Ngtcp2.ParamsVersion, &parameters, null, (void*)GCHandle.ToIntPtr(_self));
                }
            }

            if (error != 0)
            {
                throw new InvalidOperationException($"ngtcp2 could not create a connection: {Ngtcp2.Describe(error)}.");
            }

            _native = native;
            _cryptoRef->Connection = native;
            _session = _credentials.CreateSession(native, _isServer, _cryptoRef, ticket?.Session);
            AllowEarlyData(ticket);
            if (_options.KeepAlive > TimeSpan.Zero)
            {
                // The server waits longer, so that it usually only acknowledges the client's.
                Ngtcp2.SetKeepAlive(native, Nanoseconds(_options.KeepAlive) + (_isServer ? KeepAliveSlack : 0));
            }

            AddId(new ReadOnlySpan<byte>(scid.Data, (int)scid.Length));
        }
        catch
        {
            Destroy();
            throw;
        }
    }

    private void FillSettings(NgSettings* settings)
    {
        Ngtcp2.SettingsDefault(Ngtcp2.SettingsVersion, settings);
        settings->CongestionAlgorithm = (int)_options.Congestion;
        settings->InitialTimestamp = _lastTime;
        settings->InitialRtt = InitialRtt;
        settings->MaxTxUdpPayloadSize = (nuint)_options.UdpPayloadMax;
        settings->HandshakeTimeout = Nanoseconds(_options.HandshakeTimeout);
        settings->AckThreshold = AckThreshold;
        settings->PmtudProbes = PathProbes.List;
        settings->PmtudProbesLength = PathProbes.Count;
        settings->GlitchBurst = RepeatedPacketsMax;
        settings->GlitchesPerSecond = RepeatedPacketsMax;
    }

    private void FillParameters(NgTransportParams* parameters)
    {
        Ngtcp2.TransportParamsDefault(Ngtcp2.ParamsVersion, parameters);
        parameters->InitialMaxStreamDataBidiLocal = (ulong)_options.StreamWindowBytes;
        parameters->InitialMaxStreamDataBidiRemote = (ulong)_options.StreamWindowBytes;
        parameters->InitialMaxData = (ulong)_options.ConnectionWindowBytes;
        parameters->InitialMaxStreamsBidi = (ulong)_options.StreamsPerPeerMax;
        parameters->MaxIdleTimeout = Nanoseconds(_options.IdleTimeout);
        parameters->MaxDatagramFrameSize = DatagramFrameMax;
        parameters->ActiveConnectionIdLimit = ActiveConnectionIds;
        // RFC 9287: lets the peer vary the fixed bit, so that middleboxes do not come to rely on it.
        parameters->GreaseQuicBit = 1;
    }

    private void FillServerParts(NgSettings* settings, NgTransportParams* parameters, NgPacketHeader* header, NgCid* originalDcid, NgCid* scid)
    {
        // The client compares these ids with those it has seen, and so detects
        // an attacker on the path that answers for the server (RFC 9000 section 7.3).
        parameters->OriginalDcid = originalDcid != null ? *originalDcid : header->Dcid;
        parameters->OriginalDcidPresent = 1;
        parameters->StatelessResetTokenPresent = _endpoint.Ids.TryWriteResetToken(scid, parameters->StatelessResetToken) ? (byte)1 : (byte)0;
        if (originalDcid != null)
        {
            parameters->RetryScid = header->Dcid;
            parameters->RetryScidPresent = 1;
        }

        if (header->TokenLength > 0)
        {
            // The endpoint passes on only verified tokens.
            settings->Token = header->Token;
            settings->TokenLength = header->TokenLength;
            settings->TokenType = originalDcid != null ? RetryTokenType : RegularTokenType;
        }
    }

    private static ulong Nanoseconds(TimeSpan duration) => (ulong)duration.Ticks * 100;

    private void AddId(ReadOnlySpan<byte> id)
    {
        var key = new CidKey(id);
        _cids.Add(key);
        _endpoint.Ids.Add(key, this);
    }

    /// <summary>Frees all native state. Under the gate, never inside a callback from ngtcp2.</summary>
    private void Destroy()
    {
        if (_phase == ConnectionPhase.Dead)
        {
            return;
        }

        _phase = ConnectionPhase.Dead;
        _endpoint.Windows.Return(_windowsGrown);
        Volatile.Write(ref _expiry, ulong.MaxValue);
        EndHandshakePending();
        foreach (var id in _cids)
        {
            _endpoint.Ids.Remove(id);
        }

        foreach (var token in _resetTokens)
        {
            _endpoint.Ids.RemoveResetToken(token);
        }

        // The blocks return to the pool although ngtcp2 still points at them: it sends nothing from here on, and ngtcp2_conn_del does not read them.
        FreeStreams();
        if (_native != null)
        {
            Ngtcp2.Delete(_native);
            _native = null;
        }

        FreeSession();
        NativeMemory.Free(_cryptoRef);
        _cryptoRef = null;
        NativeMemory.Free(_remote);
        _self.Free();
        _credentials.Release();
        _endpoint.Forget(this);
    }

    /// <summary>
    /// Frees the TLS session, a third of the memory of an idle connection, once no further TLS message matters: ngtcp2 holds the packet
    /// keys and updates them itself. Under the gate, never inside a callback from ngtcp2.
    /// </summary>
    private void FreeSession()
    {
        TlsLibrary.Free(_session, _native);
        _session = null;
    }

    private void EndHandshakePending()
    {
        if (_handshakePending)
        {
            _handshakePending = false;
            _endpoint.Counters.HandshakePending(-1);
            _endpoint.Sources.Return(RemoteEndPoint.Address);
        }
    }
}
