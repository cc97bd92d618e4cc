using System.Buffers;
using System.Text;

namespace Chirps.Consensus;

/// <summary>The fixed limits of leases and values.</summary>
internal static class ConsensusLimits
{
    public const int NameLengthMax = 1000;

    /// <summary>Version 0.3.0 stored keys of any length. Up to this one, they can be read, watched and deleted.</summary>
    public const int StoredKeyLengthMax = 64 * 1024;

    public const int ValueBytesMax = 1 << 20;
    public const int SessionsMax = 10_000;
    public const int LeasesMax = 100_000;
    public const int LeaseNameCharactersMax = 10_000_000;
    public const int ValuesMax = 100_000;
    public const int LeaseTimesMax = 100;

    public static TimeSpan LeaseTimeMax { get; } = TimeSpan.FromMinutes(10);

    /// <summary>Checks the name of a lease or the key of a value.</summary>
    /// <returns>What is wrong with it; <see langword="null"/> if it is valid.</returns>
    public static string? NameProblem(string name, int lengthMax = NameLengthMax)
    {
        if (name.Length == 0 || name.Length > lengthMax)
        {
            return $"must have 1 to {lengthMax} characters";
        }

        // Names travel as UTF-8, in which all unpaired surrogates become the same character.
        for (var rest = name.AsSpan(); !rest.IsEmpty;)
        {
            if (Rune.DecodeFromUtf16(rest, out _, out var length) != OperationStatus.Done)
            {
                return "must not contain an unpaired surrogate";
            }

            rest = rest[length..];
        }

        return null;
    }
}
