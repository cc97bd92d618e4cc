using System.Collections.Immutable;
using System.Globalization;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>
/// Nodes and invitations that are refused although an authority has signed for them. Each entry is a statement signed by the authority, so any member can pass it on.
/// An entry is valid as long as the authority itself is trusted: certificates of an older one are refused anyway.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed partial class RevocationList
{
    /// <summary>The maximum number of entries. Each needs the authority's key, so no member can fill the list.</summary>
    public const int Max = 4096;

    private const string Purpose = "revocation";
    private const string NodeKind = "node/";
    private const string InvitationKind = "invitation/";

    private readonly Lock _lock = new();
    private readonly string _path;
    private readonly string _cluster;
    private readonly ILogger _logger;
    private ImmutableDictionary<string, string> _statements = ImmutableDictionary<string, string>.Empty;

    /// <summary>Reads the entries that the node has stored.</summary>
    public RevocationList(string directory, MemberId self, string cluster, IReadOnlyList<string> authorities, ILogger logger)
    {
        _path = Path.Combine(directory, $"revoked-{self}");
        _cluster = cluster;
        _logger = logger;
        try
        {
            foreach (var line in File.Exists(_path) ? File.ReadAllLines(_path) : [])
            {
                _ = line.Split(' ', 2) is [var what, var statement] && TryTake(what, statement, authorities);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogNotRead(_path, exception.Message);
        }
    }

    /// <summary>The statements, by what they revoke.</summary>
    public IReadOnlyDictionary<string, string> Statements => _statements;

    /// <summary>The revoked nodes, each with the time before which its certificates are refused.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> Nodes { get; private set; } = ImmutableDictionary<string, DateTimeOffset>.Empty;

    /// <summary>Returns when the certificates of a node were last revoked; <see langword="null"/> if they never were.</summary>
    public DateTimeOffset? TimeOf(MemberId node) => Nodes.TryGetValue(node.ToString(), out var since) ? since : null;

    /// <summary>Returns whether an invitation was revoked.</summary>
    public bool HasInvitation(string id) => _statements.ContainsKey(InvitationKind + id);

    /// <summary>Returns whether a statement is in force, or a later one about the same.</summary>
    public bool Has(string what, string statement) => _statements.TryGetValue(what, out var known) && TryReadTime(statement, out var time) && SecondsOf(known) >= time;

    /// <summary>Signs the revocation of all current certificates of a node. <see cref="TryAdd"/> applies it.</summary>
    /// <returns>What is revoked, and the statement for the other nodes.</returns>
    /// <exception cref="AuthorityException">The list is full.</exception>
    public (string What, string Statement) RevokeNode(SigningAuthority authority, MemberId node, DateTimeOffset now) => Revoke(authority, NodeKind + node, now);

    /// <summary>Signs the revocation of an invitation.</summary>
    /// <inheritdoc cref="RevokeNode" path="/returns" />
    /// <inheritdoc cref="RevokeNode" path="/exception" />
    public (string What, string Statement) RevokeInvitation(SigningAuthority authority, string id, DateTimeOffset now) => Revoke(authority, InvitationKind + id, now);

    /// <summary>Verifies a statement and stores it. Any node may have sent it.</summary>
    /// <returns>Whether it is genuine and new.</returns>
    public bool TryAdd(string what, string statement, IReadOnlyList<string> authorities)
    {
        lock (_lock)
        {
            if (!TryTake(what, statement, authorities))
            {
                return false;
            }

            try
            {
                PrivateFile.Write(_path, string.Concat(_statements.Select(static one => $"{one.Key} {one.Value}\n")));
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                // The revocation applies nevertheless, and other members still have it after a restart.
                LogNotStored(_path, exception.Message);
            }

            return true;
        }
    }

    /// <summary>Returns the node that a statement is about; <see langword="null"/> if it is about an invitation.</summary>
    public static MemberId? NodeOf(string what) => what.StartsWith(NodeKind, StringComparison.Ordinal) && MemberId.TryParse(what[NodeKind.Length..], out var node) ? node : null;

    private (string What, string Statement) Revoke(SigningAuthority authority, string what, DateTimeOffset now)
    {
        var (statements, seconds) = (_statements, now.ToUnixTimeSeconds());
        if (statements.TryGetValue(what, out var known))
        {
            // Members ignore a statement that is older than the one they have, which may come from a node whose clock is ahead.
            seconds = SecondsOf(known) > seconds ? SecondsOf(known) + 1L : seconds;
        }
        else if (statements.Count >= Max)
        {
            throw new AuthorityException($"{Max} nodes and invitations are revoked, which is the limit: replace the authority with 'chirps certs rotate --authority'");
        }

        var time = seconds.ToString(CultureInfo.InvariantCulture);
        return (what, $"{time} {authority.Sign(Purpose, Signed(what, time))}");
    }

    private bool TryTake(string what, string statement, IReadOnlyList<string> authorities)
    {
        if (statement.Split(' ') is not [var time, var signature] || !TryReadTime(statement, out var seconds)
            || (_statements.TryGetValue(what, out var known) && SecondsOf(known) >= seconds)
            || (known is null && _statements.Count >= Max)
            || !SigningAuthority.IsSigned(authorities, Purpose, Signed(what, time), signature))
        {
            return false;
        }

        _statements = _statements.SetItem(what, statement);
        if (NodeOf(what) is { } node)
        {
            Nodes = new Dictionary<string, DateTimeOffset>(Nodes) { [node.ToString()] = DateTimeOffset.FromUnixTimeSeconds(seconds) };
        }

        return true;
    }

    private static bool TryReadTime(string statement, out uint seconds) => uint.TryParse(statement.Split(' ')[0], NumberStyles.None, CultureInfo.InvariantCulture, out seconds);

    /// <summary>Returns the time of a statement that was verified.</summary>
    private static uint SecondsOf(string statement) => TryReadTime(statement, out var seconds) ? seconds : 0;

    private string Signed(string what, string time) => $"{_cluster}\n{what}\n{time}";

    [LoggerMessage(2320, LogLevel.Error, "Cannot read the revoked nodes in {File}; this node accepts them until another member reports them: {Problem}")]
    private partial void LogNotRead(string file, string problem);

    [LoggerMessage(2321, LogLevel.Warning, "Could not store the revoked nodes in {File} for the next start: {Problem}")]
    private partial void LogNotStored(string file, string problem);
}
