using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Chirps.Hosting.Http;

/// <summary>The JSON form of <c>/metrics</c>. It is made from the Prometheus text, so both always have the same series.</summary>
internal static partial class MetricsJson
{
    public const string MediaType = "application/json";

    /// <summary>Returns whether a request prefers JSON to text. Scrapers that accept both equally get text.</summary>
    public static bool IsPreferredBy(HttpRequest request)
    {
        var accepted = request.GetTypedHeaders().Accept;
        return QualityOf(MediaType) > QualityOf("text/plain");

        double QualityOf(string type) => accepted.Where(one => one.MediaType.Equals(type, StringComparison.OrdinalIgnoreCase)).Select(static one => one.Quality ?? 1).FirstOrDefault();
    }

    /// <summary>Converts text in which each metric has a line <c>HELP</c>, a line <c>TYPE</c>, and then its samples.</summary>
    public static string From(string text)
    {
        var metrics = new JsonObject();
        var samples = new JsonArray();
        var help = "";
        foreach (var line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            switch (line.Split(' ', 4))
            {
                case ["#", "HELP", _, var description]:
                    help = description;
                    break;
                case ["#", "TYPE", var name, var type]:
                    samples = [];
                    metrics[name] = new JsonObject { ["type"] = type, ["help"] = help, ["samples"] = samples };
                    break;
                default:
                    samples.Add((JsonNode)Sample(line));
                    break;
            }
        }

        return metrics.ToJsonString();
    }

    private static JsonObject Sample(string line)
    {
        var labels = new JsonObject();
        foreach (var label in Label().Matches(line).Select(static match => match.Groups))
        {
            labels[label["name"].Value] = Regex.Unescape(label["value"].Value);
        }

        // JSON has neither NaN nor infinity.
        var isNumber = double.TryParse(line.AsSpan(line.LastIndexOf(' ') + 1), CultureInfo.InvariantCulture, out var value) && double.IsFinite(value);
        return new JsonObject { ["name"] = line[..line.AsSpan().IndexOfAny('{', ' ')], ["labels"] = labels, ["value"] = isNumber ? JsonValue.Create(value) : null };
    }

    [GeneratedRegex(@"[{,](?<name>[^=]+)=""(?<value>(?:[^""\\]|\\.)*)""")]
    private static partial Regex Label();
}
