using System.Text;

namespace Chirps.Consensus.Raft;

/// <summary>The voters of a group, sorted by name. Immutable.</summary>
internal sealed class Configuration
{
    /// <summary>The maximum number of voters. The leader sends a copy of everything to each of them.</summary>
    public const int VotersMax = 9;

    private readonly VoterId[] _voters;

    public Configuration(IEnumerable<VoterId> voters)
    {
        _voters = [.. voters.Distinct().OrderBy(static voter => voter.Node).ThenBy(static voter => voter.Life)];
        ArgumentOutOfRangeException.ThrowIfGreaterThan(_voters.Length, VotersMax, nameof(voters));
    }

    /// <summary>No voters: the configuration of a replica that does not know the voters yet, and therefore never campaigns.</summary>
    public static Configuration None { get; } = new([]);

    public IReadOnlyList<VoterId> Voters => _voters;

    /// <summary>The number of voters that form a majority.</summary>
    public int Quorum => (_voters.Length / 2) + 1;

    public bool Contains(VoterId member) => Array.IndexOf(_voters, member) >= 0;

    public Configuration With(VoterId member) => new([.. _voters, member]);

    public Configuration Without(VoterId member) => new(_voters.Where(voter => voter != member));

    /// <summary>Whether the two differ by at most one voter. Every majority of one then overlaps every majority of the other (Ongaro's dissertation, section 4.1).</summary>
    public bool IsOneStepFrom(Configuration other) => _voters.Except(other._voters).Count() + other._voters.Except(_voters).Count() <= 1;

    /// <summary>Encodes the voters, separated by line feeds.</summary>
    public byte[] Encode() => Encoding.ASCII.GetBytes(string.Join('\n', _voters));

    /// <summary>Decodes the result of <see cref="Encode"/>.</summary>
    /// <returns>Whether the bytes are a valid configuration.</returns>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, out Configuration configuration)
    {
        configuration = None;
        var voters = new List<VoterId>();
        foreach (var range in bytes.Split((byte)'\n'))
        {
            if (bytes.IsEmpty)
            {
                break;
            }

            if (voters.Count == VotersMax || !VoterId.TryParse(Encoding.ASCII.GetString(bytes[range]), out var voter))
            {
                return false;
            }

            voters.Add(voter);
        }

        configuration = new Configuration(voters);
        return true;
    }

    public override string ToString() => string.Join(",", _voters);
}
