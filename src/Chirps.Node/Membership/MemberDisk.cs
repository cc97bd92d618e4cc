using Chirps.Engine.Membership;
using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>Whether the disk of a member lasts, which it announces in one key-value.</summary>
internal static class MemberDisk
{
    /// <summary>The key. It is written before the keys of extensions, so a member that has one of those without it runs version 0.4 or older.</summary>
    public const string Key = "chirps/disk";

    /// <summary>The environment variable that replaces the mount table as the meaning of <see cref="DiskKind.Auto"/>, for tests whose temporary folder is in memory.</summary>
    private const string Variable = "CHIRPS_AUTO_DISK";

    /// <summary>Returns the kind of disk that a directory of this node is on; never <see cref="DiskKind.Auto"/>.</summary>
    public static DiskKind Detect(NodeOptions options, string directory) => Declared(options) ?? options.MountedDisk ?? MountTable.DiskOf(directory);

    /// <summary>Returns the kind of disk that the user has named; <see langword="null"/> if the mount table decides.</summary>
    public static DiskKind? Declared(NodeOptions options)
    {
        if (options.Disk != DiskKind.Auto)
        {
            return options.Disk;
        }

        var isSet = Enum.TryParse<DiskKind>(Environment.GetEnvironmentVariable(Variable), ignoreCase: true, out var assumed);
        return isSet && options.MountedDisk is null && assumed is DiskKind.Lasting or DiskKind.Temporary ? assumed : null;
    }

    /// <summary>Returns the disk of a member's current process; <see langword="null"/> if it announces none, or its key-values have not arrived.</summary>
    public static DiskKind? Of(Member member, NodeStateView? state) => state?.Generation == member.Generation ? Decode(state.Find(Key)?.Value ?? default) : null;

    /// <summary>Returns the disk of a member as a node knows it.</summary>
    public static DiskKind? Of(Member member, IMeshNode node)
        => node is INodeContext own && member.Id == own.Self ? own.Disk : Of(member, node.ClusterState.Of(member.Id));

    public static byte[] Encode(DiskKind disk) => disk == DiskKind.Temporary ? [.. "temporary"u8] : [.. "lasting"u8];

    private static DiskKind? Decode(ReadOnlyMemory<byte> value)
    {
        if (value.Span.SequenceEqual("lasting"u8))
        {
            return DiskKind.Lasting;
        }

        return value.Span.SequenceEqual("temporary"u8) ? DiskKind.Temporary : null;
    }
}
