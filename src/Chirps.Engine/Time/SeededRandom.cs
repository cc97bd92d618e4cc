using System.ComponentModel;
using System.Numerics;

namespace Chirps.Engine.Time;

/// <summary>The only random number generator of protocol code: xoshiro256** seeded through splitmix64.</summary>
/// <remarks>
/// Implemented here because .NET does not guarantee the sequence of its seeded generator across versions.
/// The algorithms are those of Blackman and Vigna (public domain, prng.di.unimi.it). Not for secrets. Not thread-safe:
/// it belongs to the state machine that received it.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SeededRandom
{
    // The recorded seed of a simulation stands for a run with exactly this sequence. A change to
    // a constant, to the order of draws or to the label of a Split changes the runs of all seeds.
    private readonly ulong _seed;

    private ulong _s0;
    private ulong _s1;
    private ulong _s2;
    private ulong _s3;

    /// <summary>Creates the generator of a seed.</summary>
    /// <param name="seed">Any value; equal seeds give equal sequences.</param>
    public SeededRandom(ulong seed)
    {
        _seed = seed;
        // xoshiro must not start with four zeros. splitmix64 returns every value once before it repeats one, so it cannot return them.
        var state = seed;
        _s0 = SplitMix(ref state);
        _s1 = SplitMix(ref state);
        _s2 = SplitMix(ref state);
        _s3 = SplitMix(ref state);
    }

    /// <summary>Creates a child generator for a purpose.</summary>
    /// <remarks>It depends on the seed and the label only, not on earlier draws, so that a new draw in one place does not change another.</remarks>
    /// <param name="label">The purpose.</param>
    /// <returns>An independent generator.</returns>
    public SeededRandom Split(string label)
    {
        ArgumentNullException.ThrowIfNull(label);
        // FNV-1a, as in NameHasher, but over UTF-16 units.
        var hash = 14695981039346656037UL;
        foreach (var letter in label)
        {
            hash = (hash ^ letter) * 1099511628211UL;
        }

        return Split(hash);
    }

    /// <summary>Creates a child generator for a number.</summary>
    /// <param name="label">The number.</param>
    /// <returns>An independent generator.</returns>
    public SeededRandom Split(ulong label)
    {
        var state = _seed ^ BitOperations.RotateLeft(label, 32) ^ 0x9E3779B97F4A7C15UL;
        return new SeededRandom(SplitMix(ref state) + label);
    }

    /// <summary>Draws 64 uniformly distributed bits.</summary>
    /// <returns>The bits.</returns>
    public ulong NextUInt64()
    {
        var result = BitOperations.RotateLeft(_s1 * 5, 7) * 9;
        var shifted = _s1 << 17;
        _s2 ^= _s0;
        _s3 ^= _s1;
        _s1 ^= _s2;
        _s0 ^= _s3;
        _s2 ^= shifted;
        _s3 = BitOperations.RotateLeft(_s3, 45);
        return result;
    }

    /// <summary>Draws a number in [0, <paramref name="exclusiveMax"/>) without bias.</summary>
    /// <param name="exclusiveMax">The bound, at least one.</param>
    /// <returns>The number.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The bound is zero or negative; nothing was drawn.</exception>
    public int Next(int exclusiveMax)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(exclusiveMax, 1);

        // Lemire's multiplication method: rejects the few values that would favor small results.
        var bound = (uint)exclusiveMax;
        var product = (NextUInt64() >> 32) * bound;
        if ((uint)product < bound)
        {
            var threshold = (uint)-exclusiveMax % bound;
            while ((uint)product < threshold)
            {
                product = (NextUInt64() >> 32) * bound;
            }
        }

        return (int)(product >> 32);
    }

    /// <summary>Draws a number in [0, 1) with 53 random bits.</summary>
    /// <returns>The number.</returns>
    public double NextDouble() => (NextUInt64() >> 11) * (1.0 / (1UL << 53));

    /// <summary>Draws a duration in [0, <paramref name="exclusiveMax"/>).</summary>
    /// <param name="exclusiveMax">The bound.</param>
    /// <returns>The duration.</returns>
    public TimeSpan NextDuration(TimeSpan exclusiveMax) => exclusiveMax * NextDouble();

    /// <summary>Puts items in uniformly random order (Fisher-Yates).</summary>
    /// <typeparam name="T">The items' type.</typeparam>
    /// <param name="items">The items, shuffled in place.</param>
    public void Shuffle<T>(Span<T> items)
    {
        for (var last = items.Length - 1; last > 0; last--)
        {
            var chosen = Next(last + 1);
            (items[last], items[chosen]) = (items[chosen], items[last]);
        }
    }

    /// <summary>Picks one item.</summary>
    /// <typeparam name="T">The items' type.</typeparam>
    /// <param name="items">At least one item.</param>
    /// <returns>The item.</returns>
    public T Pick<T>(ReadOnlySpan<T> items) => items[Next(items.Length)];

    /// <summary>Picks one item.</summary>
    /// <typeparam name="T">The items' type.</typeparam>
    /// <param name="items">At least one item.</param>
    /// <returns>The item.</returns>
    public T Pick<T>(IReadOnlyList<T> items)
    {
        ArgumentNullException.ThrowIfNull(items);
        return items[Next(items.Count)];
    }

    private static ulong SplitMix(ref ulong state)
    {
        state += 0x9E3779B97F4A7C15UL;
        var mixed = state;
        mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9UL;
        mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EBUL;
        return mixed ^ (mixed >> 31);
    }
}
