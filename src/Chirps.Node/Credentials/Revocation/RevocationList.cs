using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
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
    private const int HashBytes = 16;

    private static readonly ImmutableSortedDictionary<string, Revocation> _none = ImmutableSortedDictionary.Create<string, Revocation>(StringComparer.Ordinal);

    private readonly Lock _lock = new();
    private readonly string _path;
    private readonly string _cluster;
    private readonly ILogger _logger;
    private volatile Content _content = new(_none);
    private bool _isUnsaved;
    private string? _damagedText;

    /// <summary>Reads the entries that the node has stored.</summary>
    public RevocationList(string directory, MemberId self, string cluster, IReadOnlyList<string> authorities, ILogger logger)
        : this(directory, self, cluster, authorities, logger, static _ => true)
    {
    }

    private RevocationList(string directory, MemberId self, string cluster, IReadOnlyList<string> authorities, ILogger logger, Func<Revocation, bool> isWanted)
    {
        _path = NodeFile.Revocations.PathOf(directory, self);
        _cluster = cluster;
        _logger = logger;
        try
        {
            var file = NodeFile.Revocations.Read(directory, self);
            if (file.IsDamaged)
            {
                // Each entry is signed, so the intact ones can still be used. RetrySave replaces the file.
                _isUnsaved = true;
                _damagedText = File.ReadAllText(_path);
            }

            var stored = Revocation.Parse((_damagedText ?? file.Text).Split(['\n', '\0'], StringSplitOptions.TrimEntries));
            _content = new Content(Merge(_none, stored.Where(isWanted), authorities, []));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogNotRead(_path, exception.Message);
        }
    }

    /// <summary>The <see cref="Hash"/> of an empty list.</summary>
    public static string EmptyHash { get; } = HashOf([]);

    /// <summary>The entries by what they revoke, in ordinal order. A change replaces the instance.</summary>
    public IReadOnlyDictionary<string, Revocation> Entries => _content.Entries;

    /// <summary>The revoked nodes, each with the time before which its certificates are refused.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> Nodes => _content.Nodes;

    /// <summary>Equal on nodes that have the same revocations.</summary>
    public string Hash => _content.Hash;

    /// <summary>Reads when a node's own certificates were last revoked, without verifying the other entries.</summary>
    public static DateTimeOffset? ReadOwn(string directory, MemberId self, string cluster, IReadOnlyList<string> authorities, ILogger logger)
        => new RevocationList(directory, self, cluster, authorities, logger, revocation => revocation.Node == self).TimeOf(self);

    /// <summary>Returns the <see cref="Hash"/> of entries in ordinal order. It omits the signatures, which differ each time.</summary>
    public static string HashOf(IEnumerable<Revocation> entries)
    {
        var text = string.Concat(entries.Select(static entry => string.Create(CultureInfo.InvariantCulture, $"{entry.What} {entry.Time?.ToUnixTimeSeconds()}\n")));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, HashBytes));
    }

    /// <summary>Returns when the certificates of a node were last revoked; <see langword="null"/> if they never were.</summary>
    public DateTimeOffset? TimeOf(MemberId node) => TimeOf(Revocation.OfNode(node));

    /// <summary>Returns the time of the entry for a <see cref="Revocation.What"/>; <see langword="null"/> if there is none.</summary>
    public DateTimeOffset? TimeOf(string what) => Entries.TryGetValue(what, out var entry) ? entry.Time : null;

    /// <summary>Returns whether a revocation is in force, or a later one of the same.</summary>
    public bool Has(Revocation revocation) => TimeOf(revocation.What) >= revocation.Time;

    /// <summary>Signs a revocation. <see cref="Add"/> applies it.</summary>
    /// <exception cref="AuthorityException">The list is full.</exception>
    public Revocation Sign(SigningAuthority authority, string what, DateTimeOffset now)
    {
        var known = TimeOf(what);
        if (known is null && Entries.Count >= Max)
        {
            throw new AuthorityException($"{Max} nodes and invitations are revoked, which is the limit: replace the authority with '{AuthorityExpiry.Rotate}'");
        }

        // Members ignore a statement that is older than the one they have, which may come from a node whose clock is ahead.
        var time = (known > now ? known.Value.AddSeconds(1) : now).ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
        return new Revocation(what, $"{time} {authority.Sign(Purpose, Signed(what, time))}");
    }

    /// <summary>Verifies revocations, and stores them with one write. Any node may have sent them.</summary>
    /// <returns>Those that are genuine and new.</returns>
    public IReadOnlyList<Revocation> Add(IEnumerable<Revocation> revocations, IReadOnlyList<string> authorities)
    {
        lock (_lock)
        {
            List<Revocation> added = [];
            Replace(Merge(_content.Entries, revocations, authorities, added));
            return added;
        }
    }

    /// <summary>Removes the entries of authorities that are no longer trusted.</summary>
    public void Retain(IReadOnlyList<string> authorities)
    {
        lock (_lock)
        {
            Replace(Merge(_none, _content.Entries.Values, authorities, []));
        }
    }

    /// <summary>Stores the entries if that has failed before, or if the file was damaged.</summary>
    /// <returns>Whether the file is up to date.</returns>
    public bool RetrySave()
    {
        lock (_lock)
        {
            if (_isUnsaved)
            {
                Save();
            }

            return !_isUnsaved;
        }
    }

    private ImmutableSortedDictionary<string, Revocation> Merge(
        ImmutableSortedDictionary<string, Revocation> entries, IEnumerable<Revocation> revocations, IReadOnlyList<string> authorities, List<Revocation> added)
    {
        using var keys = new AuthorityKeys(authorities);
        foreach (var revocation in revocations)
        {
            var isNew = entries.TryGetValue(revocation.What, out var known) ? revocation.Time > known.Time : revocation.Time is not null && entries.Count < Max;
            if (isNew && revocation.Statement.Split(' ') is [var time, var signature] && keys.HasSigned(Purpose, Signed(revocation.What, time), signature))
            {
                entries = entries.SetItem(revocation.What, revocation);
                added.Add(revocation);
            }
        }

        return entries;
    }

    private void Replace(ImmutableSortedDictionary<string, Revocation> entries)
    {
        if (entries != _content.Entries)
        {
            _content = new Content(entries);
            Save();
        }
    }

    private void Save()
    {
        try
        {
            if (_damagedText is not null)
            {
                DamagedFile.KeepCopy(_path, _damagedText);
                _damagedText = null;
            }

            CheckedFile.Write(_path, string.Concat(Entries.Values.Select(static entry => $"{entry}\n")));
            _isUnsaved = false;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The revocations apply nevertheless, and other members still have them after a restart.
            if (!_isUnsaved)
            {
                LogNotStored(_path, exception.Message);
            }

            _isUnsaved = true;
        }
    }

    private string Signed(string what, string time) => $"{_cluster}\n{what}\n{time}";

    [LoggerMessage(2320, LogLevel.Error, "Cannot read the revoked nodes in {File}; this node accepts them until another member reports them: {Problem}")]
    private partial void LogNotRead(string file, string problem);

    [LoggerMessage(2321, LogLevel.Warning, "Could not store the revoked nodes in {File} for the next start: {Problem}")]
    private partial void LogNotStored(string file, string problem);

    /// <summary>The entries with what is derived from them, so that all change at once.</summary>
    private sealed class Content(ImmutableSortedDictionary<string, Revocation> entries)
    {
        public ImmutableSortedDictionary<string, Revocation> Entries { get; } = entries;

        public Dictionary<string, DateTimeOffset> Nodes { get; } =
            entries.Values.Where(static entry => entry.Node is not null).ToDictionary(static entry => entry.Node!.Value.ToString(), static entry => entry.Time!.Value);

        public string Hash { get; } = HashOf(entries.Values);
    }
}
