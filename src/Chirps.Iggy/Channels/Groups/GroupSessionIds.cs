using System.Security.Cryptography;
using System.Text;

namespace Chirps.Channels.Groups;

/// <summary>The ids of sessions: <c>PLACE-PROCESS-RANDOM</c>. By them, a restarted node recognizes the sessions of its former processes, without a file.</summary>
/// <param name="place">See <see cref="Node.INodeContext.Place"/>.</param>
/// <param name="process">The id of this process. Its earlier sessions are not former ones, because their handlers may still run.</param>
internal sealed class GroupSessionIds(string? place, string process)
{
    private const int PartDigits = 12;

    private readonly string _place = place is null ? RandomPart() : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(place)))[..PartDigits];

    public static string ThisProcess { get; } = RandomPart();

    public string Next() => $"{_place}-{process}-{RandomPart()}";

    public bool IsOfFormerProcess(string id) => id.StartsWith(_place, StringComparison.Ordinal) && id.Split('-') is [_, var other, _] && other != process;

    private static string RandomPart() => RandomNumberGenerator.GetHexString(PartDigits, lowercase: true);
}
