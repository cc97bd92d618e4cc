using System.Reflection;
using System.Text;
using Chirps.Engine.State;
using Chirps.Node.Requests;

namespace Chirps.Node;

/// <summary>The versions of Chirps that the members run, as they announce them.</summary>
internal static class MemberVersion
{
    /// <summary>Shown for members that do not announce their version.</summary>
    public const string Old = "0.2 or older";

    /// <summary>Longer versions, and those with other characters, are ignored: they come from other members, and end up in the labels of metrics.</summary>
    private const int LengthMax = 32;

    /// <summary>The version of this program.</summary>
    public static string Own { get; } = typeof(MemberVersion).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    /// <summary>Returns the version of a member, from its key-values.</summary>
    public static string Of(NodeStateView? state)
    {
        var text = state?.Find(NodeRequests.KeyPrefix) is { Value.Length: > 0 and <= LengthMax } entry ? Encoding.UTF8.GetString(entry.Value.Span) : null;
        return text is not null && text.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-') ? text : Old;
    }

    /// <summary>Returns whether a member runs 0.3.0 or an older version, from its key-values.</summary>
    public static bool IsAtMost03(NodeStateView? state)
    {
        var version = Of(state);
        return version == Old || version.StartsWith("0.3.", StringComparison.Ordinal);
    }

    /// <summary>Returns whether a member runs 0.5 or an older version, from its key-values.</summary>
    public static bool IsAtMost05(NodeStateView? state) => IsAtMost03(state) || Of(state) is ['0', '.', '4' or '5', '.', ..];

    /// <summary>The same for 0.6.</summary>
    public static bool IsAtMost06(NodeStateView? state) => IsAtMost05(state) || Of(state) is ['0', '.', '6', '.', ..];

    /// <summary>Returns the number of present members for each version.</summary>
    public static IEnumerable<(string Version, int Members)> Count(MembershipView view, IReadOnlyList<NodeStateView> states)
    {
        var known = states.ToDictionary(static state => state.Owner);
        return view.Members.Where(static member => member.IsPresent).CountBy(member => Of(known.GetValueOrDefault(member.Id))).Select(static one => (one.Key, one.Value));
    }
}
