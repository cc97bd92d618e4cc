using System.Globalization;

namespace Chirps.Hosting.Page;

/// <summary>Reads values from the text of <c>/metrics</c>, so that the page and the metrics always agree.</summary>
internal sealed class CounterText(string text)
{
    /// <summary>Returns the sum of all series with a name and, if given, a label.</summary>
    /// <param name="name">The name of the metric in Prometheus.</param>
    /// <param name="label">For example <c>profile="control"</c>.</param>
    /// <returns><see langword="null"/> if there is no such series.</returns>
    public double? Sum(string name, string? label = null)
    {
        double? sum = null;
        foreach (var line in text.AsSpan().EnumerateLines())
        {
            if (!line.StartsWith(name, StringComparison.Ordinal) || line.Length == name.Length || line[name.Length] is not (' ' or '{'))
            {
                continue;
            }

            var labels = line[name.Length] == '{' ? line[name.Length..(line.LastIndexOf('}') + 1)] : [];
            var value = line[(line.LastIndexOf(' ') + 1)..];
            if ((label is null || labels.Contains(label, StringComparison.Ordinal)) && double.TryParse(value, CultureInfo.InvariantCulture, out var number))
            {
                sum = (sum ?? 0) + number;
            }
        }

        return sum;
    }
}
