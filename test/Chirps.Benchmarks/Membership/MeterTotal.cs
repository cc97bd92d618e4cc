using System.Diagnostics.Metrics;

namespace Chirps.Benchmarks.Membership;

/// <summary>Sums counters over all nodes of this process.</summary>
internal sealed class MeterTotal : IDisposable
{
    private readonly MeterListener _listener = new();
    private long _sum;

    /// <param name="names">The names of the counters.</param>
    public MeterTotal(params string[] names)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (names.Contains(instrument.Name))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<long>((_, value, _, _) => Interlocked.Add(ref _sum, value));
        _listener.Start();
    }

    public long Value
    {
        get
        {
            Interlocked.Exchange(ref _sum, 0);
            _listener.RecordObservableInstruments();
            return Interlocked.Read(ref _sum);
        }
    }

    public void Dispose() => _listener.Dispose();
}
