using System.Net;

namespace Chirps.Quic.Dual;

/// <summary>A dial over QUIC with a second attempt over TCP. Decides what the owner is told, which knows only the QUIC connection. Guarded by its endpoint.</summary>
/// <param name="remote">The address at which the peer listens.</param>
/// <param name="expectedNode">The node that must answer, or null for any node of the cluster.</param>
/// <param name="since">When the dial began.</param>
internal sealed class DualDial(IPEndPoint remote, string? expectedNode, TimeSpan since)
{
    private bool _quicUp;
    private bool _tcpUp;
    private CloseInfo? _quicEnd;
    private CloseInfo? _tcpEnd;
    private bool _isOver;

    public TimeSpan Since => since;

    public IPEndPoint Remote => remote;

    public string? ExpectedNode => expectedNode;

    /// <summary>The connection that the owner got from the dial.</summary>
    public required ITransportConnection Quic { get; init; }

    /// <summary>The attempt over TCP; null until it starts.</summary>
    public ITransportConnection? Tcp { get; set; }

    /// <summary>Whether an attempt over TCP is still needed.</summary>
    public bool NeedsTcp => Tcp == null && !_quicUp && !_isOver;

    /// <summary>The end of the QUIC attempt, of which the owner must be told once TCP has connected.</summary>
    public CloseInfo? QuicEndOwed => _tcpUp && _quicEnd is { } end ? Superseded(end) : null;

    /// <summary>Whether QUIC has failed, or has had no answer.</summary>
    /// <param name="hasAnswer">Whether any packet has arrived from the peer.</param>
    public bool IsSilent(bool hasAnswer) => !_quicUp && !_isOver && (_quicEnd != null || !hasAnswer);

    /// <summary>Records that QUIC is connected. The owner is always told; if TCP was faster, this connection replaces it.</summary>
    public void QuicConnected() => _quicUp = true;

    /// <summary>Records that TCP is connected.</summary>
    /// <returns>Whether the owner is told; otherwise the connection is not needed.</returns>
    public bool TcpConnected() => _tcpUp = !_quicUp && !_isOver;

    /// <summary>Records that the attempt over QUIC has failed.</summary>
    /// <returns>What the owner is told; null while the attempt over TCP is undecided.</returns>
    public CloseInfo? QuicFailed(CloseInfo info)
    {
        _quicEnd = info;
        if (_tcpUp)
        {
            return Superseded(info);
        }

        // A refusal by the peer, or a close by the owner, applies to every transport.
        _isOver = _tcpEnd != null || info.Kind is CloseKind.Local or CloseKind.Peer or CloseKind.PeerRefused or CloseKind.PeerRefusedUs or CloseKind.EndpointClosed;
        return _isOver ? Both() : null;
    }

    /// <summary>Records that the attempt over TCP was abandoned because QUIC had answered.</summary>
    /// <returns>Whether TCP is needed after all, because QUIC has failed since.</returns>
    public bool TcpGivenUp()
    {
        Tcp = null;
        return NeedsTcp && _quicEnd != null;
    }

    /// <summary>Records that the attempt over TCP has failed.</summary>
    /// <returns>What the owner is told of the attempt over QUIC; null when that is undecided, or was reported already.</returns>
    public CloseInfo? TcpFailed(CloseInfo info)
    {
        _tcpEnd = info;
        if (_quicUp || _isOver || _quicEnd == null)
        {
            return null;
        }

        _isOver = true;
        return Both();
    }

    private static CloseInfo Superseded(CloseInfo info) => info with { Kind = CloseKind.Superseded, Code = 0, Reason = $"connected over TCP; over QUIC: {info.Reason}" };

    private CloseInfo Both()
    {
        var quic = _quicEnd!.Value;
        return _tcpEnd switch
        {
            null => quic,
            { Refusal: not PeerRefusal.None } refused => refused,
            { } tcp => quic with { Reason = $"{quic.Reason}; over TCP: {tcp.Reason}" },
        };
    }
}
