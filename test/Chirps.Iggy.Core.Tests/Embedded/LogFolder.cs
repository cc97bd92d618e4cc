using Chirps.Engine.Time;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>A directory on the <see cref="SimulatedFileSystem"/>, with the faults that tests of the store choose.</summary>
internal sealed class LogFolder : IDisposable
{
    private const int NoSpace = 28; // ENOSPC

    public LogFolder() => Disk = new SimulatedFileSystem(Directory.CreateTempSubdirectory("chirps-log-").FullName) { Fault = FaultOf };

    public SimulatedFileSystem Disk { get; }

    /// <summary>Number of writes, renames, and new files and directories after which the disk is full.</summary>
    public int WritesLeft { get; set; } = int.MaxValue;

    /// <summary>Number of upcoming file syncs that fail and lose the data they should have written.</summary>
    public int FailingSyncs { get; set; }

    public bool FailsToTruncate { get; set; }

    /// <summary>Number of file syncs.</summary>
    public int Syncs { get; private set; }

    public FileInfo this[string name] => new(Path.Combine(Disk.Root, name));

    public DiskDirectory Open() => new(Disk.Root);

    public void FlipBit(string name, long position, int bit)
    {
        using var file = Open().Open(name);
        var one = new byte[1];
        file.Read(one, position);
        one[0] ^= (byte)(1 << bit);
        file.Write(one, position);
    }

    public void LosePower(SeededRandom random)
    {
        var states = Disk.AfterPowerFailure(random.Next(1000), randomStates: 4);
        Disk.Boot(states[random.Next(states.Count)]);
    }

    public void Dispose()
    {
        Disk.Dispose();
        Directory.Delete(Disk.Root, recursive: true);
    }

    private IOException? FaultOf(string operation)
    {
        var parts = operation.Split(' ', 2);
        var path = Path.Combine(Disk.Root, parts[1]);
        switch (parts[0])
        {
            case "sync" when !Directory.Exists(path):
                Syncs++;
                FailingSyncs--;
                return FailingSyncs >= 0 ? new IOException("The disk does not answer.") : null;
            case "truncate" when FailsToTruncate:
                return new IOException("The disk does not answer.");
            case "write" or "create":
            case "rename" when File.Exists(path):
            case "open" when !File.Exists(path):
                WritesLeft--;
                return WritesLeft >= 0 ? null : new IOException("No space left on device", NoSpace);
            default:
                return null;
        }
    }
}
