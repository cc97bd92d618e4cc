using System.Globalization;
using Xunit.Sdk;

namespace Chirps.Tests;

/// <summary>Repeats a scenario with a fault at its first change of the disk, then at its second, and so on, and finally with none.</summary>
/// <remarks>A scenario prepares <see cref="Root"/> by any means, closes its files, and then calls <see cref="RunAsync(Func{Task})"/> and <see cref="VerifyAsync(Func{Task})"/> once each.</remarks>
internal sealed class DiskTrial : IDisposable
{
    private const int OperationsMax = 5000;
    private const int DeviceError = 5; // EIO

    private static readonly int _randomStates = 4 * int.Parse(Environment.GetEnvironmentVariable("CHIRPS_SIMULATE") ?? "1", CultureInfo.InvariantCulture);

    private readonly CancellationTokenSource _faulted = new();
    private readonly List<string> _operations = [];
    private readonly int _faultAt;
    private readonly bool _cutsPower;
    private SimulatedFileSystem? _disk;
    private string _state = "";

    private DiskTrial(int faultAt, bool cutsPower) => (_faultAt, _cutsPower) = (faultAt, cutsPower);

    /// <summary>An empty directory.</summary>
    public string Root { get; } = Directory.CreateTempSubdirectory("chirps-disk-").FullName;

    /// <summary>Canceled at the fault, for work that would wait for the disk forever.</summary>
    public CancellationToken Faulted => _faulted.Token;

    /// <summary>From the fault on, nothing reaches the disk.</summary>
    public static Task CutPowerAtEveryOperationAsync(Func<DiskTrial, Task> scenario) => RepeatAsync(scenario, cutsPower: true);

    /// <summary>One operation fails, and the later ones work. After a failed sync, the bytes are readable but never stored.</summary>
    public static Task FailEveryOperationOnceAsync(Func<DiskTrial, Task> scenario) => RepeatAsync(scenario, cutsPower: false);

    /// <summary>Runs one of the two, for a theory.</summary>
    public static async Task RepeatAsync(Func<DiskTrial, Task> scenario, bool cutsPower)
    {
        for (var faultAt = 1; faultAt <= OperationsMax; faultAt++)
        {
            using var trial = new DiskTrial(faultAt, cutsPower);
            try
            {
                await scenario(trial);
            }
            catch (Exception exception)
            {
                throw new XunitException(trial.Describe(), exception);
            }

            if (!trial.Faulted.IsCancellationRequested)
            {
                Assert.True(faultAt > 1, "The scenario changed nothing through FileSystem");
                return;
            }
        }

        Assert.Fail($"The scenario has more than {OperationsMax} operations");
    }

    /// <summary>Runs the work that meets the fault. It notes what was confirmed, and stops its threads. After the fault it may throw; a failed assertion still counts.</summary>
    public async Task RunAsync(Func<Task> work)
    {
        _disk = new SimulatedFileSystem(Root) { Fault = FaultOf };
        try
        {
            await work();
        }
        catch (Exception exception) when (Faulted.IsCancellationRequested && exception is not XunitException)
        {
            // The process ends here.
        }

        _disk.Fault = static _ => null;
        _disk.EndProcess();

        // Lock files are empty, and are not simulated.
        var (simulated, real) = (_disk.Cached().WithoutEmptyFiles().ToString(), DiskImage.Of(Root).WithoutEmptyFiles().ToString());
        Assert.True(simulated == real, $"A change bypassed FileSystem. Simulated:\n{simulated}\nReal:\n{real}");
    }

    /// <inheritdoc cref="RunAsync(Func{Task})" />
    public Task RunAsync(Action work) => RunAsync(AsTask(work));

    /// <summary>Runs a check, which opens the data as a new process would, on several states that a power failure can leave.</summary>
    /// <remarks>After a failed operation, it first runs without a power failure, and then on what that run has left on stable storage.</remarks>
    public async Task VerifyAsync(Func<Task> check)
    {
        var disk = _disk ?? throw new InvalidOperationException("Call RunAsync first");
        var images = disk.AfterPowerFailure(_faultAt, _randomStates);
        if (!_cutsPower)
        {
            _state = $"Then the process restarted with:\n{disk.Cached()}";
            await check();
            _state += $"\nThen a power failure left:\n{disk.Stored()}";
            disk.Boot(disk.Stored());
            await check();
        }

        foreach (var image in images)
        {
            _state = $"A power failure left:\n{image}";
            disk.Boot(image);
            await check();
        }
    }

    /// <inheritdoc cref="VerifyAsync(Func{Task})" />
    public Task VerifyAsync(Action check) => VerifyAsync(AsTask(check));

    public void Dispose()
    {
        _disk?.Dispose();
        _faulted.Dispose();
        Directory.Delete(Root, recursive: true);
    }

    private static Func<Task> AsTask(Action action) => () =>
    {
        action();
        return Task.CompletedTask;
    };

    private IOException? FaultOf(string operation)
    {
        if (_operations.Count + 1 != _faultAt)
        {
            _operations.Add(operation);
            return null;
        }

        _operations.Add($"[{operation}]");
        _disk!.IsOff = _cutsPower;

        // Callbacks must not run inside the operation.
        _ = _faulted.CancelAsync();
        return new IOException($"Simulated input/output error: {operation}", DeviceError);
    }

    private string Describe()
    {
        const int Context = 12;
        var fault = _cutsPower ? "The power was cut" : "The disk failed";
        return $"{fault} at operation {_faultAt} of {_operations.Count}: {string.Join(", ", _operations.Skip(_faultAt - Context).Take(2 * Context))}\n{_state}";
    }
}
