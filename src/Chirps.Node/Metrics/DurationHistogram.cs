using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;

namespace Chirps.Node.Metrics;

/// <summary>A histogram of durations with fixed buckets. Recording allocates nothing. Thread-safe.</summary>
internal sealed class DurationHistogram
{
    /// <summary>Buckets from 50 microseconds to 5 seconds, for messages and round trips.</summary>
    public static readonly double[] Short = [0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5];

    /// <summary>Buckets from 100 milliseconds to 5 minutes, for what takes the protocol several periods.</summary>
    public static readonly double[] Long = [0.1, 0.25, 0.5, 1, 1.5, 2, 3, 5, 7.5, 10, 15, 30, 60, 120, 300];

    private readonly Histogram<double> _instrument;
    private readonly MetricLabels _labels;
    private readonly double[] _bounds;
    private readonly long[] _boundTicks;
    private readonly long[][] _counts;
    private readonly long[] _sumMicroseconds;

    public DurationHistogram(Histogram<double> instrument, MetricLabels labels, double[] bounds)
    {
        _instrument = instrument;
        _labels = labels;
        _bounds = bounds;
        _boundTicks = Array.ConvertAll(bounds, static seconds => (long)Math.Round(seconds * TimeSpan.TicksPerSecond));
        _counts = [.. Enumerable.Range(0, labels.Count).Select(_ => new long[bounds.Length + 1])];
        _sumMicroseconds = new long[labels.Count];
    }

    public void Record(TimeSpan duration) => Record(duration, 0);

    /// <summary>Records a duration in the series of a label.</summary>
    public void Record(TimeSpan duration, int index)
    {
        Add(index, BucketOf(duration), count: 1, duration.Ticks);
        Publish(duration, index);
    }

    public void Render(StringBuilder text, string name)
    {
        for (var index = 0; index < _labels.Count; index++)
        {
            Render(text, name, index);
        }
    }

    private int BucketOf(TimeSpan duration)
    {
        var bucket = 0;
        while (bucket < _boundTicks.Length && _boundTicks[bucket] < duration.Ticks)
        {
            bucket++;
        }

        return bucket;
    }

    private void Add(int index, int bucket, int count, long ticks)
    {
        Interlocked.Add(ref _counts[index][bucket], count);
        Interlocked.Add(ref _sumMicroseconds[index], ticks / TimeSpan.TicksPerMicrosecond);
    }

    private void Publish(TimeSpan duration, int index)
    {
        if (!_instrument.Enabled)
        {
            return;
        }

        try
        {
            _instrument.Record(duration.TotalSeconds, _labels.Tags(index));
        }
        catch (Exception)
        {
            // A meter listener is the user's code, and runs on this thread, such as the membership loop. Only its own measurement is lost.
        }
    }

    private void Render(StringBuilder text, string name, int index)
    {
        var labels = _labels.Text(index);
        var separator = labels.Length > 0 ? "," : "";
        var suffix = labels.Length > 0 ? $"{{{labels}}} " : " ";
        long total = 0;
        for (var bucket = 0; bucket <= _bounds.Length; bucket++)
        {
            total += Interlocked.Read(ref _counts[index][bucket]);
            var bound = bucket < _bounds.Length ? _bounds[bucket].ToString(CultureInfo.InvariantCulture) : "+Inf";
            text.Append(name).Append("_bucket{").Append(labels).Append(separator).Append("le=\"").Append(bound).Append("\"} ").Append(total).Append('\n');
        }

        var sum = Interlocked.Read(ref _sumMicroseconds[index]) / 1e6;
        text.Append(name).Append("_sum").Append(suffix).Append(sum.ToString(CultureInfo.InvariantCulture)).Append('\n');
        text.Append(name).Append("_count").Append(suffix).Append(total).Append('\n');
    }

    /// <summary>Records many durations of a histogram without labels. Those of one bucket in a row are added at once, the last ones when it is disposed of.</summary>
    internal ref struct Batch(DurationHistogram histogram)
    {
        private int _bucket;
        private int _count;
        private long _ticks;

        public void Record(TimeSpan duration)
        {
            var bucket = histogram.BucketOf(duration);
            if (bucket != _bucket)
            {
                Dispose();
            }

            (_bucket, _count, _ticks) = (bucket, _count + 1, _ticks + duration.Ticks);
            histogram.Publish(duration, index: 0);
        }

        public void Dispose()
        {
            if (_count > 0)
            {
                histogram.Add(index: 0, _bucket, _count, _ticks);
                (_count, _ticks) = (0, 0);
            }
        }
    }
}
