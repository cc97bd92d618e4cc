using System.Text;
using Chirps.Channels.Stores;
using Chirps.Node;

namespace Chirps.Channels.Monitoring;

/// <summary>A problem of the whole mesh. The node that finds it announces it in a key-value, and all nodes report it as degraded health. One thread sets it.</summary>
internal sealed class SharedProblem
{
    private const int NamedMax = 3;
    private const int NameLengthMax = 60;

    private readonly INodeContext _node;
    private readonly string _name;
    private readonly string _key;
    private string? _announced;

    /// <param name="node">The node.</param>
    /// <param name="name">The name of the health check.</param>
    public SharedProblem(INodeContext node, string name)
    {
        (_node, _name) = (node, name);
        _key = ReservedKeys.StoreProblems + name.Replace(' ', '-');
        node.AddCheck(Check);
    }

    /// <summary>Limits the name of a channel or reader, so that the text fits into a key-value.</summary>
    public static string Shorten(string name) => name.Length <= NameLengthMax ? name : string.Concat(name.EnumerateRunes().Take(NameLengthMax)) + "…";

    /// <summary>Announces the first of some cases; without any, ends the problem. Each change is gossiped, so the texts must not contain an age.</summary>
    public async Task SetAsync(IReadOnlyList<string> cases, CancellationToken cancellationToken)
    {
        var more = cases.Count > NamedMax ? $", and {cases.Count - NamedMax} more" : "";
        var text = cases.Count == 0 ? null : string.Join(", ", cases.Take(NamedMax)) + more;
        if (text != _announced)
        {
            var writing = text is null ? _node.DeleteReservedAsync(_key, cancellationToken) : _node.SetReservedAsync(_key, Encoding.UTF8.GetBytes(text), cancellationToken);
            await writing.ConfigureAwait(false);
            _announced = text;
        }
    }

    private HealthCheck? Check()
    {
        if (_node.LiveStates().Select(state => state.Find(_key)).FirstOrDefault(static entry => entry is not null) is not { } found)
        {
            return null;
        }

        var text = Encoding.UTF8.GetString(found.Value.Span).Select(static letter => char.IsControl(letter) ? ' ' : letter);
        return new HealthCheck(_name, true, string.Concat(text)) { IsDegraded = true };
    }
}
