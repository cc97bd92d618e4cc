using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Chirps.Grains.Nodes;

/// <summary>The state of a <see cref="NodeGrain"/> on the Orleans dashboard. All values are text, because the dashboard prints enums as numbers and bytes as Base64.</summary>
[GenerateSerializer, Immutable, Alias("Chirps.MemberSummary")]
internal sealed record MemberSummary(
    [property: Id(0)] string State,
    [property: Id(1)] string Address,
    [property: Id(2)] string Since,
    [property: Id(3)] string? Accuser,
    [property: Id(4)] string? RoundTrip,
    [property: Id(5)] string ReportedBy,
    [property: Id(6)] Dictionary<string, string> KeyValues)
{
    private const int ValueBytesMax = 256;

    public static MemberSummary Of(MemberInfo member, MemberEvidence? evidence, IReadOnlyList<StateItem> keyValues, NodeId reporter)
    {
        var isAccused = member.State is MemberState.Suspect or MemberState.Dead;
        var accuser = isAccused && evidence?.Accusations is [.., var last] ? last.Accuser ?? last.EndedBy : null;
        return new MemberSummary(
            member.State.ToString(),
            member.Address,
            member.Since.ToString("u", CultureInfo.InvariantCulture),
            accuser?.Value,
            evidence?.RoundTrip?.TotalMilliseconds.ToString("0.0# ms", CultureInfo.InvariantCulture),
            reporter.Value,
            keyValues.ToDictionary(static item => item.Key, static item => Text(item.Value.Span)));
    }

    /// <summary>Returns a short text value as it is, and the size of any other value.</summary>
    private static string Text(ReadOnlySpan<byte> value)
    {
        var isText = value.Length <= ValueBytesMax && Utf8.IsValid(value) && !value.ContainsAnyInRange((byte)0, (byte)8);
        return isText ? Encoding.UTF8.GetString(value) : $"({value.Length} bytes)";
    }
}
