using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using Chirps.Node.Metrics;

namespace Chirps.Hosting.Http;

/// <summary>Renders the instruments of <c>Chirps.Grains</c> as Prometheus text. They belong to the silo; the node renders its own with <see cref="MetricTable"/>.</summary>
internal sealed class GrainMeter : IDisposable
{
    /// <summary>The name of the meter.</summary>
    public const string Name = "Chirps.Grains";

    private readonly ConcurrentDictionary<(Instrument Instrument, string Labels), long> _values = new();
    private readonly MeterListener _listener = new();

    public GrainMeter(IMeterFactory meters)
    {
        // Other silos in the same process have meters with the same name.
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == Name && instrument.Meter.Scope == meters)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Take(instrument, value, tags));
        _listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Take(instrument, value, tags));
        _listener.Start();
    }

    public string ToPrometheusText()
    {
        _listener.RecordObservableInstruments();
        var text = new StringBuilder();
        foreach (var family in _values.GroupBy(static one => one.Key.Instrument).OrderBy(static family => family.Key.Name, StringComparer.Ordinal))
        {
            var isCounter = family.Key.GetType().Name.Contains("Counter", StringComparison.Ordinal);
            var name = MetricTable.Prometheus(family.Key.Name, family.Key.Unit ?? "") + (isCounter ? "_total" : "");
            text.Append("# HELP ").Append(name).Append(' ').Append(family.Key.Description).Append('\n');
            text.Append("# TYPE ").Append(name).Append(isCounter ? " counter\n" : " gauge\n");
            foreach (var ((_, labels), value) in family.OrderBy(static one => one.Key.Labels, StringComparer.Ordinal))
            {
                text.Append(name).Append(labels).Append(' ').Append(value).Append('\n');
            }
        }

        return text.ToString();
    }

    public void Dispose() => _listener.Dispose();

    private void Take(Instrument instrument, long value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        var key = (instrument, Labels(tags));
        // Observable instruments report the total, other instruments an increment.
        _ = instrument.IsObservable ? _values[key] = value : _values.AddOrUpdate(key, value, (_, sum) => sum + value);
    }

    private static string Labels(ReadOnlySpan<KeyValuePair<string, object?>> tags)
        => tags.Length == 0 ? "" : $"{{{string.Join(',', tags.ToArray().Select(static tag => $"{tag.Key}=\"{tag.Value}\""))}}}";
}
