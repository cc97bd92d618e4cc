using System.Diagnostics.Metrics;
using Chirps.Node.Metrics;

namespace Chirps.Tests.Node;

public sealed class MetricTableTests
{
    [Fact]
    public void Exporters_get_no_measurement_for_an_unknown_value()
    {
        using var meter = new Meter(nameof(MetricTableTests));
        double[] values = [double.NaN, 2];
        new MetricTable(meter).Gauge("rtt", "s", "Round trip.", MetricLabels.Of("peer", ["a", "b"]), index => values[index]);
        var measured = new List<double>();
        using var listener = new MeterListener { InstrumentPublished = Enable };
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => measured.Add(value));
        listener.Start();

        listener.RecordObservableInstruments();

        Assert.Equal([2], measured);

        void Enable(Instrument instrument, MeterListener own)
        {
            if (instrument.Meter == meter)
            {
                own.EnableMeasurementEvents(instrument);
            }
        }
    }
}
