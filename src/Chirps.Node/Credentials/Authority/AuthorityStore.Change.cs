using System.Globalization;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <content>
/// The change from one authority to the next. A node refuses a peer whose authority it does not trust, so first all
/// trust both (stage 1), then all get certificates of the new one (stage 2), then the old one is removed (stage 3).
/// </content>
public sealed partial class AuthorityStore
{
    /// <summary>The last completed stage.</summary>
    /// <exception cref="AuthorityException">The authority no longer exists.</exception>
    public AuthorityStage Stage => State().Stage;

    /// <summary>Performs the next stage.</summary>
    /// <param name="distributed">Whether all nodes have the files of the last stage, which cannot be determined here.</param>
    /// <param name="name">Stage 1: the common name of the new authority; <see langword="null"/>: that of the old one with a higher number.</param>
    /// <param name="lifetime">Stage 1: how long the new authority is valid from now.</param>
    /// <exception cref="AuthorityException">The stage would cut off nodes; nothing has changed.</exception>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public AuthorityStep Advance(bool distributed, string? name, TimeSpan lifetime)
    {
        using var directoryLock = _files.Lock();
        var state = State();
        return state.Stage switch
        {
            AuthorityStage.Settled => Announce(state, name, lifetime),
            AuthorityStage.Announced => IssueFromNext(state, distributed),
            _ => DropOld(state, distributed),
        };
    }

    /// <summary>Stage 1: creates the new authority, which is trusted beside the old one. The old one continues to issue.</summary>
    private AuthorityStep Announce(AuthorityState state, string? name, TimeSpan lifetime)
    {
        var old = NameOf(state.Issuing.CertificatePem);
        var made = DevelopmentCertificates.CreateAuthority(name ?? NextName(old), lifetime, _clock.GetUtcNow());
        PrivateFile.Write(_files.NextKeyPath, made.KeyPem);

        // The issuers of an intermediate authority go with it: while they are trusted, so is it.
        var issuing = state.Issuing.CertificatePem;
        AtomicFile.Write(_files.OldPath, issuing + string.Concat(CertificateText.IssuersOf(issuing, state.Trusted)), AtomicFile.Everybody);

        // Written last: this completes the stage, and until then nothing has changed.
        _files.WriteTrusted([.. state.Trusted, .. CertificateText.Split(made.CertificatePem)]);
        return new AuthorityStep(AuthorityStage.Announced, old, NameOf(made.CertificatePem), [_files.TrustedPath]);
    }

    /// <summary>Stage 2: issues from the new authority from now on, and replaces the certificates of all nodes.</summary>
    private AuthorityStep IssueFromNext(AuthorityState state, bool distributed)
    {
        RequireDistributed(
            distributed,
            $"{_files.TrustedPath}: stage 2 issues from the new authority '{NameOf(state.Next!.CertificatePem)}', which nodes refuse until they have this file");
        var now = _clock.GetUtcNow();
        var nodes = _files.NodePaths().Select(path => StoredCertificate.Read(path, File.ReadAllText(path), isAuthority: false, now)).ToList();
        if (nodes.Find(node => node.Identity is null) is { } unreadable)
        {
            throw new AuthorityException($"{unreadable.File}: {unreadable.Warnings[^1]}, so stage 2 cannot replace it. Remove it or issue it again first");
        }

        // This completes the stage. If what follows fails, stage 3 refuses until no node has a certificate of the old authority.
        FileSystem.Move(_files.NextKeyPath, _files.KeyPath, overwrite: true);
        DiskSync.Name(_files.KeyPath);
        var files = Reissue(State(), nodes, lifetime: null);
        return new AuthorityStep(
            AuthorityStage.Issuing,
            NameOf(state.Issuing.CertificatePem),
            NameOf(state.Next.CertificatePem),
            [.. files.SelectMany(file => new[] { file.CertPath, file.KeyPath })]);
    }

    /// <summary>Stage 3: ends the trust in the old authority.</summary>
    private AuthorityStep DropOld(AuthorityState state, bool distributed)
    {
        var old = string.Join(", ", state.Old.Select(NameOf));
        var now = _clock.GetUtcNow();
        string[] stuck = [.. _files.NodePaths()
            .Select(path => StoredCertificate.Read(path, File.ReadAllText(path), isAuthority: false, now))
            .Where(node => node.Pem.Length > 0 && node.Until > now && state.Old.Any(authority => CertificateText.IsIssuedBy(node.Pem, authority)))
            .Select(node => node.File)];
        if (stuck.Length > 0)
        {
            throw new AuthorityException(
                $"{string.Join(", ", stuck)}: still of the old authority '{old}', and stage 3 would cut them off. "
                + $"Replace them with 'chirps certs rotate {string.Join(' ', stuck.Select(Path.GetFileNameWithoutExtension))}', or remove those of nodes that are gone");
        }

        RequireDistributed(distributed, $"{_files.TrustedPath}: stage 3 ends the trust in the old authority '{old}', and with it in nodes that do not have their new certificate and key");
        _files.WriteTrusted(state.Trusted.Except(state.Old));
        FileSystem.Delete(_files.OldPath);
        return new AuthorityStep(AuthorityStage.Settled, old, NameOf(state.Issuing.CertificatePem), [_files.TrustedPath]);
    }

    private static void RequireDistributed(bool distributed, string danger)
    {
        if (!distributed)
        {
            throw new AuthorityException(
                $"{danger}. This command cannot see whether all nodes have it: check that chirps_tls_reloads_total{{result=\"ok\"}} "
                + "of each node has grown (see /metrics), then run the command again with --distributed");
        }
    }

    private static string NameOf(string certificate) => StoredCertificate.Read("", certificate, isAuthority: true, default).Name;

    /// <summary>Returns the next name, so that people can distinguish authorities: <c>Chirps authority</c>, <c>Chirps authority 2</c>, <c>Chirps authority 3</c>.</summary>
    private static string NextName(string name)
    {
        var space = name.LastIndexOf(' ');
        return space > 0 && int.TryParse(name.AsSpan(space + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number < int.MaxValue
            ? $"{name[..space]} {number + 1}"
            : $"{name} 2";
    }
}
