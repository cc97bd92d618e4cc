using System.Globalization;
using Chirps.Engine.Membership;

namespace Chirps.Node.Credentials;

/// <summary>The certificates that invitations with a count have granted, stored in a file of the node that counts. Not thread-safe.</summary>
internal sealed class InvitationUses(string directory, MemberId self)
{
    private const string Damaged = "the file of used invitations is damaged; use an invitation without --count";

    /// <summary>Stores a use before the certificate is issued. A repeated request with the same key counts once, because the answer may have been lost.</summary>
    /// <returns><see langword="false"/>, with nothing changed, if the invitation is used up.</returns>
    /// <exception cref="IOException">The file cannot be read or written. The use may have been counted.</exception>
    public bool TryAdd(Invitation invitation, string key, DateTimeOffset now)
    {
        List<Use> uses = [.. Read().Where(use => use.Until > now)];
        var own = uses.Where(use => use.Invitation == invitation.Id).ToList();
        if (!own.Any(use => use.Key == key))
        {
            if (own.Count >= invitation.Count)
            {
                return false;
            }

            uses.Add(new Use(invitation.Id, key, invitation.Until ?? DateTimeOffset.MaxValue));
        }

        // Also for a repeated request: the first one may have failed at the sync, and then its use is only in the cache.
        var text = string.Concat(uses.Select(static use => string.Create(CultureInfo.InvariantCulture, $"{use.Invitation} {use.Key} {use.Until:O}\n")));
        CheckedFile.Write(NodeFile.InvitationUses.PathOf(directory, self), text);
        return true;
    }

    private IEnumerable<Use> Read()
    {
        var content = NodeFile.InvitationUses.Read(directory, self);
        return content.IsDamaged ? throw new IOException(Damaged) : content.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(Parse);
    }

    private static Use Parse(string line)
        => line.Split(' ') is [var invitation, var key, var until] && DateTimeOffset.TryParseExact(until, "O", CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)
            ? new Use(invitation, key, time)
            : throw new IOException(Damaged);

    private readonly record struct Use(string Invitation, string Key, DateTimeOffset Until);
}
