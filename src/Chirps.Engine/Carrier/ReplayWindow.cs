using System.Numerics;

namespace Chirps.Engine.Carrier;

/// <summary>The most recent counters received from one process (RFC 4303, section 3.4.3). Older ones count as received.</summary>
internal sealed class ReplayWindow
{
    /// <summary>How many counters behind the highest a late packet may be.</summary>
    /// <remarks>More than one peer may send in a second; 128 bytes for each sender.</remarks>
    public const int Size = 1024;

    private const int WordBits = 64;
    private readonly ulong[] _taken = new ulong[Size / WordBits]; // a ring with one bit per counter: counter c has bit c modulo Size
    private ulong _highest;
    private bool _any;

    /// <summary>Whether a packet with this counter may still be accepted.</summary>
    public bool IsFresh(ulong counter)
        => !_any || counter > _highest || (_highest - counter < Size && (_taken[WordOf(counter)] & BitOf(counter)) == 0);

    /// <summary>Marks a fresh counter as received.</summary>
    public void Take(ulong counter)
    {
        if (!_any || counter > _highest)
        {
            Advance(counter);
        }

        _taken[WordOf(counter)] |= BitOf(counter);
    }

    /// <summary>Moves the window forward and clears the bits that the new counters reuse.</summary>
    private void Advance(ulong counter)
    {
        if (!_any || counter - _highest >= Size)
        {
            Array.Clear(_taken);
        }
        else
        {
            // The window is a ring: the bits of the skipped counters still describe those 1,024 before them.
            for (var passed = _highest + 1; passed <= counter; passed++)
            {
                _taken[WordOf(passed)] &= ~BitOf(passed);
            }
        }

        _any = true;
        _highest = counter;
    }

    private static int WordOf(ulong counter) => (int)(counter % Size / WordBits);

    private static ulong BitOf(ulong counter) => BitOperations.RotateLeft(1UL, (int)(counter % WordBits));
}
