using System.Diagnostics;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Deploy;

/// <summary>A copy-on-write file system over another one. Programs run in it as in a container: mounts and processes end with the first process.</summary>
/// <param name="lower">The folder below, which is not changed.</param>
/// <param name="borrowed">Folders of the machine that appear at the same paths, and are not changed either.</param>
internal sealed class LayeredRoot(string lower, params string[] borrowed) : IDisposable
{
    /// <summary>Mounts the file system with the devices and the read-only kernel settings of a container, then executes the program.</summary>
    private const string Enter = """
        set -e
        mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$2/root"
        cd "$2/root"
        echo "$4" | while read -r folder; do
          [ -n "$folder" ] || continue
          mkdir -p ".$folder" "$2/borrowed$folder/upper" "$2/borrowed$folder/work"
          mount -t overlay overlay -o "lowerdir=$folder,upperdir=$2/borrowed$folder/upper,workdir=$2/borrowed$folder/work" ".$folder"
        done
        if [ "$3" = own ]; then ip link set lo up; else cp -L --remove-destination /etc/resolv.conf etc/resolv.conf; fi
        mount -t proc proc proc
        mount --bind proc/sys proc/sys
        mount -o remount,bind,ro proc/sys
        mount -t sysfs -o ro sysfs sys
        mount -t tmpfs -o mode=755 tmpfs dev
        for node in null zero full random urandom tty; do touch "dev/$node"; mount --bind "/dev/$node" "dev/$node"; done
        mkdir dev/pts dev/shm
        mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
        mount -t tmpfs -o mode=1777 tmpfs dev/shm
        ln -s pts/ptmx dev/ptmx
        ln -s /proc/self/fd dev/fd
        touch dev/inside
        pivot_root . mnt
        umount -l /mnt
        shift 4
        exec "$@"
        """;

    private readonly string _layer = CreateLayer();

    /// <summary>Runs a program to completion, in the network of the machine.</summary>
    /// <exception cref="InvalidOperationException">The program failed; the message has its output.</exception>
    public async Task<string> RunAsync(params string[] command)
    {
        using var process = StartBriefly(command);
        process.StandardInput.Close();
        return await process.FinishAsync(string.Join(' ', command));
    }

    /// <summary>Starts the first process, which other programs can join, in a separate network with only loopback.</summary>
    public RunningRoot Start(params string[] command)
        => new(ExternalProgram.Start("unshare", ["--mount", "--pid", "--net", "--ipc", "--uts", "--cgroup", "--fork", "--kill-child", .. Command("own", command)]));

    /// <summary>Copies the content of a folder from another file system to a folder in this one.</summary>
    /// <param name="from">The other file system; <see langword="null"/> for that of the machine.</param>
    /// <param name="source">The folder there.</param>
    /// <param name="target">The folder here, created if it does not exist.</param>
    /// <param name="without">Exclusion options for tar.</param>
    public async Task CopyAsync(LayeredRoot? from, string source, string target, params string[] without)
    {
        await RunAsync("mkdir", "-p", target);
        string[] pack = ["tar", "-C", source, "--create", .. without, "."];
        using var reader = from is null ? ExternalProgram.Start(pack[0], pack[1..]) : from.StartBriefly(pack);
        using var writer = StartBriefly("tar", "-C", target, "--extract", "--no-same-owner");
        await reader.StandardOutput.BaseStream.CopyToAsync(writer.StandardInput.BaseStream);
        writer.StandardInput.Close();
        await reader.FinishAsync($"packing {source}");
        await writer.FinishAsync($"unpacking {target}");
    }

    /// <summary>Returns the path on the machine of a file in this system, to write it while nothing runs here.</summary>
    public string PathOf(string file) => Path.Combine(_layer, "upper", file);

    public void Dispose() => Directory.Delete(_layer, recursive: true);

    private static string CreateLayer()
    {
        var layer = Directory.CreateTempSubdirectory("chirps-layer-").FullName;
        foreach (var part in new[] { "upper", "work", "root" })
        {
            Directory.CreateDirectory(Path.Combine(layer, part));
        }

        // "upper" becomes the root of the file system, which every user must be able to read.
        File.SetUnixFileMode(Path.Combine(layer, "upper"), (UnixFileMode)0b111_101_101);
        return layer;
    }

    private Process StartBriefly(params string[] command) => ExternalProgram.Start("unshare", ["--mount", "--pid", "--fork", "--kill-child", .. Command("shared", command)]);

    private string[] Command(string network, string[] command) => ["sh", "-c", Enter, "sh", lower, _layer, network, string.Join('\n', borrowed), .. command];
}
