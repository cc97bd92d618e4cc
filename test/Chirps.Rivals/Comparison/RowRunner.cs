using Chirps.Benchmarks.Loopback;
using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Comparison;

/// <summary>Measures rows and prints their ratios. One system works at a time while the others are idle, in alternating order.</summary>
/// <param name="rounds">The rounds of each row.</param>
/// <param name="seconds">The time of one system in one round.</param>
internal sealed class RowRunner(int rounds, double seconds)
{
    private const double WarmUpSeconds = 0.5;

    /// <summary>Whether a measurement has failed.</summary>
    public bool HasFailed { get; private set; }

    public async Task RunAsync(Row row)
    {
        Console.WriteLine($"\n{row.Title}");
        try
        {
            await WarmUpAsync(row);
            var samples = row.Contenders.ToDictionary(static contender => contender, static _ => new List<Sample>());
            for (var round = 0; round < rounds; round++)
            {
                foreach (var contender in round % 2 == 0 ? row.Contenders : Enumerable.Reverse(row.Contenders))
                {
                    var before = contender.ProcessorSeconds;
                    var measurement = await MeasureAsync(row, contender, seconds);
                    samples[contender].Add(new Sample(measurement, contender.ProcessorSeconds - before));
                }
            }

            foreach (var contender in row.Contenders)
            {
                var ratio = contender == row.Contenders[0] ? "" : Ratio(row, samples[row.Contenders[0]], samples[contender]);
                Console.WriteLine($"  {contender.Name,-18}{Figures(row, samples[contender])}{ratio}");
            }
        }
        catch (ContenderException error)
        {
            Console.WriteLine($"  FAILED: {error.Contender.Name}: {error.Message}");
            HasFailed = true;
            if (error.Contender != row.Contenders[0] && row.Contenders.Length > 2)
            {
                await RunAsync(row with { Title = $"the same without {error.Contender.Name}", Contenders = [.. row.Contenders.Where(one => one != error.Contender)] });
            }
        }
    }

    private static async Task<Measurement> MeasureAsync(Row row, Contender contender, double time)
    {
        try
        {
            return await row.Run(contender, time);
        }
        catch (Exception error) when (error is IOException or TimeoutException)
        {
            throw new ContenderException(contender, error);
        }
    }

    private static async Task WarmUpAsync(Row row)
    {
        for (var pass = 0; pass < row.WarmUps; pass++)
        {
            await Task.WhenAll(row.Contenders.Select(contender => MeasureAsync(row, contender, WarmUpSeconds)));
            await WaitUntilIdleAsync(row.Contenders);
        }
    }

    /// <summary>Waits until all processes together use less than half a core, which means that the compiler has finished, but at most ten seconds.</summary>
    private static async Task WaitUntilIdleAsync(Contender[] contenders)
    {
        var interval = TimeSpan.FromMilliseconds(200);
        for (var attempt = 0; attempt < 50; attempt++)
        {
            var before = contenders.Sum(static contender => contender.ProcessorSeconds);
            await Task.Delay(interval);
            if (contenders.Sum(static contender => contender.ProcessorSeconds) - before < interval.TotalSeconds / 2)
            {
                return;
            }
        }
    }

    private static string Figures(Row row, List<Sample> samples)
    {
        var rate = $" {Median(static sample => sample.Rate),9:N0} /s  processor {Median(static sample => sample.ProcessorSeconds * 1e6 / sample.Result.Count),6:F1} µs"
            + $"  allocated {Median(static sample => sample.Result.Allocated / sample.Result.Count),5:F0} B";
        var times = samples[0].Result.P50 == 0 ? "" : $"  {row.TimeName} {Median(static sample => sample.Result.P50),6:F0} µs  p99 {Median(static sample => sample.Result.P99),6:F0} µs";
        return row.ComparesTimes ? times : rate + times;

        double Median(Func<Sample, double> figure) => Rounds.Median(samples.Select(figure));
    }

    private static string Ratio(Row row, List<Sample> ours, List<Sample> theirs)
    {
        var ratios = ours.Zip(theirs, (one, other) => row.ComparesTimes ? other.Result.P50 / one.Result.P50 : one.Rate / other.Rate).ToList();
        return $"  ratio {Rounds.Median(ratios):F2} ({ratios.Min():F2} to {ratios.Max():F2})";
    }

    private sealed class ContenderException(Contender contender, Exception cause) : Exception(cause.Message, cause)
    {
        public Contender Contender => contender;
    }

    private sealed record Sample(Measurement Result, double ProcessorSeconds)
    {
        public double Rate => Result.Count / Result.Seconds;
    }
}
