using System.Collections.Concurrent;
using System.Text;
using Chirps.Engine.Membership;

namespace Chirps.Node.Credentials;

/// <summary>Fetches the revocations of a member page by page, and serves those of this node. Documented in <c>docs/contributors/wire-format.md</c>.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class RevocationTransfer(MeshNode node, RevocationList list)
{
    /// <summary>The maximum length of a page.</summary>
    public const int PageBytesMax = 64 << 10;

    private const string Request = "get ";
    private const string Answer = "page ";

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<PendingPage, bool> _pending = new();

    /// <summary>Fetches the revocations of a peer, which need not be a member yet. They are not verified.</summary>
    /// <returns>Those that have arrived in time, and whether they are all.</returns>
    public async Task<(IReadOnlyList<Revocation> Revocations, bool IsComplete)> FetchAsync(MemberId member, CancellationToken stopping)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        deadline.CancelAfter(_timeout);
        List<Revocation> all = [];
        try
        {
            while (all.Count <= RevocationList.Max && await FetchPageAsync(member, all.Count > 0 ? all[^1].What : "", deadline.Token).ConfigureAwait(false) is { } page)
            {
                if (page.Length == 0)
                {
                    return (all, true);
                }

                all.AddRange(page);
            }
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            // The member is too slow.
        }

        return (all, false);
    }

    /// <summary>Processes a request or a page.</summary>
    public void Take(MemberId from, byte[] message)
    {
        var lines = Encoding.UTF8.GetString(message).Split('\n');
        if (lines[0].StartsWith(Request, StringComparison.Ordinal))
        {
            _ = node.SendAsync(from, PageAfter(lines[0][Request.Length..]), Profile.Control, Topics.Revocations, new SendSettings { IsAnswer = true }).AsTask();
            return;
        }

        foreach (var pending in _pending.Keys.Where(pending => pending.Member == from && lines[0] == Answer + pending.After))
        {
            pending.Page.TrySetResult([.. Revocation.Parse(lines.Skip(1))]);
        }
    }

    /// <returns><see langword="null"/> if the request was not delivered.</returns>
    private async Task<Revocation[]?> FetchPageAsync(MemberId member, string after, CancellationToken cancellationToken)
    {
        var pending = new PendingPage(member, after);
        _pending[pending] = true;
        try
        {
            var sent = await node.Connections.Link(member).Send(Encoding.UTF8.GetBytes(Request + after), Topics.Revocations, default(SendSettings), cancellationToken).ConfigureAwait(false);
            return sent.Outcome == Outcome.Delivered ? await pending.Page.Task.WaitAsync(cancellationToken).ConfigureAwait(false) : null;
        }
        finally
        {
            _pending.TryRemove(pending, out _);
        }
    }

    private byte[] PageAfter(string after)
    {
        var longest = Math.Min(PageBytesMax, node.Options.Limits.ControlBytes);
        var page = new StringBuilder(Answer + after);
        var isFirst = true;
        foreach (var entry in list.Entries.Values.SkipWhile(entry => string.CompareOrdinal(entry.What, after) <= 0))
        {
            // An empty page would mean that there are no more.
            var line = $"\n{entry}";
            if (!isFirst && page.Length + line.Length > longest)
            {
                break;
            }

            page.Append(line);
            isFirst = false;
        }

        return Encoding.UTF8.GetBytes(page.ToString());
    }

    private sealed record PendingPage(MemberId Member, string After)
    {
        public TaskCompletionSource<Revocation[]> Page { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
