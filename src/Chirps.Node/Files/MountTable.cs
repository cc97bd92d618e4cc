namespace Chirps.Node;

/// <summary>Recognizes disks that do not last in the mount table of Linux.</summary>
internal static class MountTable
{
    /// <summary>Parts of the paths of volumes that end with their pod or container: an <c>emptyDir</c>, and the <c>VOLUME</c> of an image under containerd and CRI-O.</summary>
    private static readonly string[] _temporaryVolumes = ["/kubernetes.io~empty-dir/", "/io.containerd.grpc.v1.cri/containers/", "/userdata/mounts/"];

    /// <summary>Returns the kind of disk that a directory is on, or would be created on. Lasting if that cannot be determined.</summary>
    public static DiskKind DiskOf(string directory) => DiskOf(Mount.Of(directory), Environment.GetEnvironmentVariable("AWS_EXECUTION_ENV"));

    /// <inheritdoc cref="DiskOf(string)" />
    public static DiskKind DiskOf(Mount? mount, string? platform = null) => mount is not null && (IsTemporary(mount) || EndsWithTask(mount, platform)) ? DiskKind.Temporary : DiskKind.Lasting;

    /// <summary>The disks of a task on AWS Fargate look ordinary, but only a network file system reaches the next task.</summary>
    private static bool EndsWithTask(Mount mount, string? platform) => platform == "AWS_ECS_FARGATE" && !mount.Type.StartsWith("nfs", StringComparison.Ordinal);

    private static bool IsTemporary(Mount mount)
        => mount.Type is "overlay" or "fuse.fuse-overlayfs" or "tmpfs" or "ramfs" || Array.Exists(_temporaryVolumes, part => mount.Root.Contains(part, StringComparison.Ordinal));
}
