using System.Globalization;
using System.Security.Cryptography;
using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>
/// What a node keeps across restarts in its data directory: the last generation, so that each start has a higher one even
/// if the clock was set back, the last incarnation, and the secret for stateless resets.
/// </summary>
internal static class NodeIdentity
{
    public const string ReservePrefix = "reserve-";

    private const int SecretBytes = 32;

    /// <summary>Returns the generation of this start, which is the time in Unix milliseconds or one more than the last, and the last incarnation.</summary>
    /// <param name="directory">The data directory.</param>
    /// <param name="node">The node.</param>
    /// <param name="now">The current time.</param>
    /// <param name="notKept">
    /// Called instead of throwing if the disk is full and the reserved space is used up.
    /// The next start still has a higher generation, unless the clock is set back; then other members report it, and the node takes a new one.
    /// </param>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public static (Generation Generation, Incarnation Incarnation) Next(string directory, MemberId node, DateTimeOffset now, Action<string>? notKept = null)
    {
        var (last, incarnation) = Read(directory, node);
        var next = new Generation(Math.Max((ulong)Math.Max(0, now.ToUnixTimeMilliseconds()), last + 1));
        try
        {
            Save(directory, node, next, incarnation);
        }
        catch (IOException exception) when (notKept is not null && DiskSpace.IsFull(exception))
        {
            notKept(exception.Message);
        }

        return (next, incarnation);
    }

    /// <summary>Stores the generation and incarnation of this process, even on a full disk, where space is reserved for it.</summary>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public static void Save(string directory, MemberId node, Generation generation, Incarnation incarnation) => DiskSpace.WriteWithReserve(
        Path.Combine(directory, ReservePrefix + node),
        () => CheckedFile.Write(NodeFile.Generation.PathOf(directory, node), string.Create(CultureInfo.InvariantCulture, $"{generation.Value} {incarnation.Value}")));

    /// <summary>Returns whether a node has run with this directory.</summary>
    public static bool IsKnown(string directory) => NodeFile.Generation.NodesIn(directory).Any();

    /// <summary>Returns the stored generation; 0 if there is none.</summary>
    public static ulong Last(string directory, MemberId node) => Read(directory, node).Generation;

    /// <summary>Returns the secret by which peers of a former process learn that it is gone. Created once, and kept when certificates change.</summary>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public static string ResetSecret(string directory, MemberId node)
    {
        if (NodeFile.ResetSecret.Read(directory, node) is { IsReadable: true } kept)
        {
            return kept.Text.Trim();
        }

        var made = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(SecretBytes));
        try
        {
            CheckedFile.Write(NodeFile.ResetSecret.PathOf(directory, node), made);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            // A node must start on a full disk. After its next restart, peers close their old connections a little later.
        }

        return made;
    }

    private static (ulong Generation, Incarnation Incarnation) Read(string directory, MemberId node)
    {
        var kept = NodeFile.Generation.Read(directory, node).Text.Split([' ', '\n', '\r'], StringSplitOptions.RemoveEmptyEntries);
        return (
            kept.Length > 0 && ulong.TryParse(kept[0], NumberStyles.None, CultureInfo.InvariantCulture, out var generation) ? generation : 0,
            kept.Length > 1 && uint.TryParse(kept[1], NumberStyles.None, CultureInfo.InvariantCulture, out var incarnation) ? new Incarnation(incarnation) : default);
    }
}
