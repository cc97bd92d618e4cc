using Chirps.Benchmarks.Transport;
using Chirps.Quic;

namespace Chirps.Benchmarks.Network;

/// <summary>The rate of one bulk stream over long and lossy links, with each congestion control.</summary>
internal static class LinkBench
{
    private static readonly CongestionControl[] _controls = [CongestionControl.Bbr, CongestionControl.Cubic, CongestionControl.Reno];
    private static readonly LinkShape _link = new(25, TimeSpan.FromMilliseconds(10), QueueBytes: 500_000);
    private static readonly TimeSpan _before = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan _measured = TimeSpan.FromSeconds(6);

    public static async Task<int> RunAsync(string[] sections)
    {
        var directory = Directory.CreateTempSubdirectory("chirps-links-").FullName;
        try
        {
            Certificates.Create(directory);
            var table = new GoalTable();
            if (sections.Length == 0 || sections.Contains("distance"))
            {
                await Distance(table, directory);
            }

            if (sections.Length == 0 || sections.Contains("loss"))
            {
                await Loss(table, directory);
            }

            if (sections.Length == 0 || sections.Contains("fairness"))
            {
                await Fairness(table, directory);
            }

            table.Summary();
            return 0;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static async Task Distance(GoalTable table, string directory)
    {
        // At half the rate and twice the distance, as many bytes are in flight, and two cores can relay them.
        table.Section("One stream over 50 MB/s and 200 ms of round trip");
        var shape = new LinkShape(50, TimeSpan.FromMilliseconds(200), QueueBytes: 4_000_000);
        foreach (var control in _controls)
        {
            table.AtLeast(control.ToString(), await BulkTrial.RunAsync(directory, shape, control, _before * 1.5, _measured), 40, "MB/s");
        }
    }

    /// <summary>
    /// The default congestion control against the one that most connections on the internet use. The queue decides which gets more: a small one favors Bbr, which reacts less to losses.
    /// </summary>
    private static async Task Fairness(GoalTable table, string directory)
    {
        foreach (var queue in new[] { 125_000, 250_000, 500_000, 1_000_000 })
        {
            table.Section($"Two streams that share 25 MB/s and 10 ms of round trip, with a queue of {queue / 1000} kB");
            var rates = await BulkTrial.RunAsync(directory, _link with { QueueBytes = queue }, [CongestionControl.Bbr, CongestionControl.Cubic], _before, _measured * 3);
            table.Figure("Bbr, Cubic", $"{rates[0],9:F1}{rates[1],9:F1} MB/s");
            table.AtLeast("share of the smaller one", rates.Min() / rates.Sum(), 0.25, "");
        }
    }

    private static async Task Loss(GoalTable table, string directory)
    {
        var shape = _link;
        (string Name, LinkShape Shape)[] links =
        [
            ("no loss", shape),
            ("0.1 % lost", shape with { Loss = 0.001 }),
            ("1 % lost", shape with { Loss = 0.01 }),
            ("3 % lost", shape with { Loss = 0.03 }),
            ("10 % lost", shape with { Loss = 0.1 }),
            ("1 % out of order", shape with { Reordered = 0.01 }),
        ];
        table.Section($"One stream over 25 MB/s and 10 ms of round trip, MB/s: {string.Join(", ", _controls)}");
        foreach (var (name, link) in links)
        {
            // Each has its own link, so they can run at the same time.
            var rates = await Task.WhenAll(_controls.Select(control => BulkTrial.RunAsync(directory, link, control, _before, _measured)));
            table.Figure(name, string.Concat(rates.Select(static rate => $"{rate,9:F1}")));
        }
    }
}
