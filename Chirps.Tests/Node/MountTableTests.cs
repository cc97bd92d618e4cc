using Chirps.Node;

namespace Chirps.Tests.Node;

/// <summary>What <c>Mesh:Disk = Auto</c> concludes from the mount table.</summary>
public sealed class MountTableTests
{
    private static readonly string[] _pod =
    [
        "700 600 0:90 / / rw,relatime master:1 - overlay overlay rw,lowerdir=/l,upperdir=/u",
        "701 700 254:0 /var/lib/kubelet/pods/7/volumes/kubernetes.io~empty-dir/data /scratch rw - ext4 /dev/vda rw",
        "702 700 254:16 / /data rw,relatime - xfs /dev/vdb rw",
        "703 702 0:91 / /data/memory rw - tmpfs tmpfs rw",
        @"704 700 254:0 /var/lib/docker/volumes/v/_data /my\040volume rw shared:3 master:1 - ext4 /dev/vda rw",
        "705 700 0:92 / /twice rw - tmpfs tmpfs rw",
        "706 705 0:93 / /twice rw - nfs4 server:/export rw",
        "707 700 254:0 /var/lib/containerd/io.containerd.grpc.v1.cri/containers/3cfb/volumes/9a1e /containerd rw - ext4 /dev/vda rw",
        "708 700 254:0 /containers/storage/overlay-containers/77d0/userdata/mounts/51c2 /crio rw - xfs /dev/vda rw",
        "not a mount",
    ];

    [Theory]
    [InlineData("/app/run", DiskKind.Temporary)]
    [InlineData("/scratch/run", DiskKind.Temporary)]
    [InlineData("/data", DiskKind.Lasting)]
    [InlineData("/data/run", DiskKind.Lasting)]
    [InlineData("/database", DiskKind.Temporary)]
    [InlineData("/data/memory/run", DiskKind.Temporary)]
    [InlineData("/my volume/run", DiskKind.Lasting)]
    [InlineData("/containerd/run", DiskKind.Temporary)]
    [InlineData("/crio/run", DiskKind.Temporary)]
    [InlineData("/twice", DiskKind.Lasting)]
    public void The_innermost_mount_of_a_path_decides(string path, DiskKind expected) => Assert.Equal(expected, MountTable.DiskOf(Mount.Of(path, _pod)));

    [Theory]
    [InlineData("/data", "AWS_ECS_FARGATE", DiskKind.Temporary)]
    [InlineData("/twice", "AWS_ECS_FARGATE", DiskKind.Lasting)]
    [InlineData("/data", "AWS_ECS_EC2", DiskKind.Lasting)]
    public void On_Fargate_only_a_network_file_system_lasts(string path, string platform, DiskKind expected) => Assert.Equal(expected, MountTable.DiskOf(Mount.Of(path, _pod), platform));

    [Fact]
    public void A_path_without_a_mount_lasts() => Assert.Equal(DiskKind.Lasting, MountTable.DiskOf(Mount.Of("/run", [])));

    [Theory]
    [InlineData("cifs //files/share rw,vers=3.1.1,cache=strict,nobrl,mfsymlinks", "nobrl")]
    [InlineData("nfs files:/share rw,vers=3,hard,nolock,proto=tcp,local_lock=all", "nolock")]
    [InlineData("nfs4 files:/share rw,vers=4.2,hard,local_lock=flock", "local_lock=flock")]
    [InlineData("nfs4 files:/share rw,vers=4.2,hard,local_lock=none", null)]
    public void A_share_whose_locks_other_machines_do_not_see_is_recognized(string system, string? option)
        => Assert.Equal(option, Mount.Of("/data/lock-a", [$"90 30 0:52 / /data rw,relatime shared:5 - {system}"])!.LocalLockOption);

    [Fact]
    [NeedsLinux]
    public void A_new_folder_behind_a_link_is_on_the_disk_of_the_target()
    {
        var link = Directory.CreateSymbolicLink(Path.Combine(TestEnvironment.DiskDirectory, $"chirps-{Guid.NewGuid():N}"), "/dev/shm");

        var disk = MountTable.DiskOf(Path.Combine(link.FullName, "not", "created"));

        link.Delete();
        Assert.Equal(DiskKind.Temporary, disk);
    }
}
