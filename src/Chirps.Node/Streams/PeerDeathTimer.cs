namespace Chirps.Node.Streams;

/// <summary>Decides when the streams of a connection end because the mesh considers the peer dead. Times are in milliseconds.</summary>
/// <remarks>
/// A paused member can come back, but a stream cannot. So the verdict alone is not enough: the peer must also stay silent for a second after it. Together with failure detection, which takes 1 to 2 s,
/// streams of a dead node end within 3 s, and those of a node that paused for 2 s continue.
/// </remarks>
internal struct PeerDeathTimer
{
    public const long SilenceMax = 1000;

    /// <summary>Only this much of the time between two checks counts. In a longer one this process was not running, and the peer's bytes may be unread.</summary>
    private const long StepMax = 250;

    private long _checkedAt; // 0 while the peer is considered alive
    private long _silence;
    private long _received;

    /// <summary>Checks the peer.</summary>
    /// <param name="now">The current time, above 0.</param>
    /// <param name="isDead">Whether the mesh considers the peer dead.</param>
    /// <param name="received">Bytes that the connection has received so far.</param>
    /// <returns>Whether to end the connection.</returns>
    public bool Check(long now, bool isDead, long received)
    {
        var isSilent = isDead && _checkedAt != 0 && received == _received;
        _silence = isSilent ? _silence + Math.Min(now - _checkedAt, StepMax) : 0;
        (_checkedAt, _received) = (isDead ? now : 0, received);
        return _silence >= SilenceMax;
    }
}
