using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <summary>Creates the TLS sessions of one endpoint from its current credentials. Any thread.</summary>
internal sealed unsafe class TlsIdentity : IDisposable
{
    /// <summary>Maximum nodes whose tickets are stored.</summary>
    private const int TicketsMax = 4096;

    private readonly Lock _lock = new();
    private readonly QuicEndpointOptions _options;
    private readonly ReplayGuard _replays;
    private CredentialGeneration _current;

    /// <exception cref="TlsMaterialException">The material cannot be used.</exception>
    public TlsIdentity(QuicEndpointOptions options, EndpointCounters counters)
    {
        _options = options;
        _replays = new ReplayGuard(counters);
        Identity = options.IdentityOverride ?? options.Tls.ReadIdentity();
        _current = CreateGeneration(options.Tls);
    }

    /// <summary>Session tickets from other nodes.</summary>
    public TicketCache Tickets { get; } = new(TicketsMax);

    /// <summary>This endpoint's cluster and node.</summary>
    public TransportIdentity Identity { get; }

    /// <summary>Replaces the material for new handshakes; open connections keep theirs.</summary>
    /// <exception cref="TlsMaterialException">The material cannot be used, or names another node. Nothing has changed.</exception>
    public void Replace(TlsMaterial material)
    {
        if (material.ReadIdentity() != Identity)
        {
            throw new TlsMaterialException($"certificate: does not name {Identity}.");
        }

        var generation = CreateGeneration(material);
        lock (_lock)
        {
            // `generation` is now the former one. It is freed with the last connection that uses it.
            (generation, _current) = (_current, generation);
        }

        // Sessions resumed with these tickets would continue with the old certificate.
        Tickets.Clear();
        generation.Release();
    }

    /// <summary>Whether new handshakes use these credentials.</summary>
    public bool IsCurrent(CredentialGeneration generation)
    {
        lock (_lock)
        {
            return _current == generation;
        }
    }

    /// <summary>Returns the current credentials, with a reference that the caller must release.</summary>
    public CredentialGeneration Acquire()
    {
        lock (_lock)
        {
            return _current.AddReference();
        }
    }

    /// <summary>Whether a first flight with early data was not seen before. Stores it.</summary>
    public bool IsFresh(ReadOnlySpan<byte> random) => _replays.TryAdd(random);

    public void Dispose() => _current.Release();

    private static QuicConnection Of(NgCryptoRef* reference) => Unsafe.As<QuicConnection>(GCHandle.FromIntPtr(reference->Handle).Target!);

    private CredentialGeneration CreateGeneration(TlsMaterial material)
    {
        TlsCallbacks callbacks;
        callbacks.Verify = &OnVerify;
        callbacks.IsFresh = &OnFirstFlight;
        callbacks.Ticket = &OnTicket;
        return new CredentialGeneration(material, _options, &callbacks);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void OnTicket(NgCryptoRef* reference, byte* session, nuint length)
    {
        try
        {
            Of(reference).TicketReceived(new ReadOnlySpan<byte>(session, (int)length));
        }
        catch (Exception)
        {
            // A ticket that cannot be stored only costs a full handshake later.
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnFirstFlight(NgCryptoRef* reference, byte* random, nuint length)
    {
        try
        {
            return Of(reference).IsFresh(new ReadOnlySpan<byte>(random, (int)length)) ? 1 : 0;
        }
        catch (Exception)
        {
            return 0; // a first flight that cannot be stored is rejected
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnVerify(NgCryptoRef* reference, byte* chain, nuint length)
    {
        try
        {
            return Of(reference).VerifyPeer(new ReadOnlySpan<byte>(chain, (int)length)) ? 1 : 0;
        }
        catch (Exception)
        {
            return 0; // no exception may cross native frames; a chain that cannot be verified is refused
        }
    }
}
