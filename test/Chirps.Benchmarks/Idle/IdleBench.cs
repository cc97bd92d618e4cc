using System.Diagnostics;
using System.Globalization;
using Chirps.Benchmarks.Loopback;

namespace Chirps.Benchmarks.Idle;

/// <summary>The cost of a node in an idle silo, compared with a silo without one in the same run. Linux only, because it reads the kernel's figures of each process.</summary>
internal static class IdleBench
{
    /// <summary>The name of the silo without a node.</summary>
    public const string Bare = "bare";

    /// <summary>Time for the JIT compiler, which is late to find the frequent calls in an idle process. After one minute, it still takes a third of the processor time.</summary>
    private static readonly TimeSpan _warmUp = TimeSpan.FromMinutes(3);

    public static async Task<int> RunAsync(bool quick)
    {
        Machine.Print();
        var directory = Path.Combine(Path.GetTempPath(), $"chirps-idle-{Environment.ProcessId}");
        using var bare = await Silo.StartAsync(directory, Bare);
        using var alone = await Silo.StartAsync(directory, "alone");
        using var first = await Silo.StartAsync(directory, "first");
        using var second = await Silo.StartAsync(directory, "second", first.Address);
        Silo[] silos = [bare, alone, first, second];
        await Task.Delay(quick ? TimeSpan.FromSeconds(10) : _warmUp);
        Array.ForEach(silos, static silo => silo.Begin());
        await Task.Delay(TimeSpan.FromSeconds(quick ? 10 : 60));
        Array.ForEach(silos, static silo => silo.End());

        Console.WriteLine();
        Console.WriteLine("An idle Orleans silo: % of a core, context switches a second, MB, seconds until it is ready, and seconds of processor time until then and in the warm-up");
        Console.WriteLine($"  {"",-32} {"processor",16} {"switches",16} {"memory",16} {"ready after",12} {"start",16} {"warm-up",16}");
        string[] names = ["without Chirps", "AddChirps, alone", "AddChirps, first of two", "AddChirps, second of two"];
        foreach (var (what, silo) in names.Zip(silos))
        {
            Console.WriteLine(
                $"  {what,-32} {Cell(silo.Processor, bare.Processor, "F2")} {Cell(silo.Switches, bare.Switches, "F0")} "
                    + $"{Cell(silo.Memory, bare.Memory, "F0")} {silo.Ready,12:F1} {Cell(silo.Start, bare.Start, "F1")} {Cell(silo.WarmUp, bare.WarmUp, "F1")}");
        }

        Directory.Delete(directory, recursive: true);
        await IdleTraffic.RunAsync(quick);
        return 0;
    }

    public static string Cell(double value, double baseline, string format) => $"{value.ToString(format, CultureInfo.InvariantCulture),8}{value / baseline,6:F2} x";

    private sealed class Silo(ChildProcess process, TimeSpan ready) : IDisposable
    {
        private readonly string _folder = $"/proc/{process.Fields[0]}";
        private long _begun;
        private double _processor;
        private Dictionary<string, double> _switches = [];

        public string Address => process.Fields[1];

        public double Ready => ready.TotalSeconds;

        public double Start { get; private set; }

        public double WarmUp => _processor - Start;

        public double Processor { get; private set; }

        public double Switches { get; private set; }

        public double Memory { get; private set; }

        public static async Task<Silo> StartAsync(string directory, string name, params string[] seeds)
        {
            var watch = Stopwatch.StartNew();
            var process = await ChildProcess.StartAsync(["idle-host", directory, name, .. seeds]);
            var silo = new Silo(process, watch.Elapsed);
            silo.Start = silo.ProcessorSeconds();
            return silo;
        }

        public void Begin() => (_begun, _processor, _switches) = (Stopwatch.GetTimestamp(), ProcessorSeconds(), SwitchesByThread());

        public void End()
        {
            var seconds = Stopwatch.GetElapsedTime(_begun).TotalSeconds;
            Processor = 100 * (ProcessorSeconds() - _processor) / seconds;
            // The counts of threads that have ended are lost.
            Switches = SwitchesByThread().Sum(thread => thread.Value - _switches.GetValueOrDefault(thread.Key)) / seconds;
            Memory = Field($"{_folder}/status", "VmRSS") / 1024;
        }

        public void Dispose() => process.Dispose();

        private static double Field(string file, string name)
            => double.Parse(
                File.ReadLines(file).First(line => line.StartsWith(name, StringComparison.Ordinal)).Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1],
                CultureInfo.InvariantCulture);

        private double ProcessorSeconds() => process.ProcessorTime.TotalSeconds;

        private Dictionary<string, double> SwitchesByThread()
            => Directory.GetDirectories($"{_folder}/task").ToDictionary(static task => task, static task => Field($"{task}/status", "voluntary_ctxt") + Field($"{task}/status", "nonvoluntary_ctxt"));
    }
}
