using Chirps.Engine.Membership;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>The credentials of a node whose certificate was issued by the mesh. Key, certificate and authorities are in one file in the data directory, so that a crash cannot leave parts that do not match.</summary>
internal sealed class StoredCredentials(string path, TimeProvider clock) : ICredentialSource
{
    private const string CertificateBegins = "-----BEGIN CERTIFICATE";

    public string Name => path;

    public IReadOnlyList<string> Directories { get; } = [Path.GetDirectoryName(Path.GetFullPath(path))!];

    /// <summary>Returns the path of a node's file.</summary>
    public static string PathOf(string dataDirectory, string node) => Path.Combine(dataDirectory, "certificates", $"{node}.pem");

    /// <summary>Returns whether a node with a configured name has such a file. It then no longer needs its invitation.</summary>
    public static bool Exist(NodeOptions node) => node.NodeId.Length > 0 && MemberId.TryParse(node.NodeId, out _) && File.Exists(PathOf(node.DataDirectory, node.NodeId));

    /// <summary>Stores the credentials for the next start. A running node detects the change.</summary>
    /// <exception cref="IOException">The file cannot be written; it is unchanged.</exception>
    public static void Write(string path, TlsMaterial material) => PrivateFile.Write(path, $"{material.KeyPem.Trim()}\n{material.CertificatePem.Trim()}\n{material.AuthorityPem.Trim()}\n");

    /// <summary>Reads the file.</summary>
    /// <returns><see langword="null"/> if there is none.</returns>
    /// <exception cref="TlsMaterialException">It cannot be read.</exception>
    public static TlsMaterial? Read(string path)
    {
        try
        {
            var text = File.Exists(path) ? File.ReadAllText(path) : null;
            if (text is null)
            {
                return null;
            }

            var certificates = CertificateText.Split(text);
            return certificates.Count > 1
                ? new TlsMaterial(certificates[0], text[..text.IndexOf(CertificateBegins, StringComparison.Ordinal)], string.Concat(certificates.Skip(1)))
                : throw new TlsMaterialException($"{path}: is damaged. Delete it, and give the node a new invitation");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new TlsMaterialException($"{path}: cannot be read: {exception.Message}", exception);
        }
    }

    public CredentialSnapshot Look()
    {
        try
        {
            var material = Read(path) ?? throw new TlsMaterialException($"{path}: is missing");
            return new CredentialSnapshot(CredentialSnapshot.FingerprintOf(material), () =>
            {
                material.Check(path, path, path, clock.GetUtcNow());
                return material;
            });
        }
        catch (TlsMaterialException exception)
        {
            return CredentialSnapshot.Failed(exception.Message);
        }
    }
}
