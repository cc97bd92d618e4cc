namespace Chirps.Faults.Lab;

/// <summary>The authority of a run and one invitation for all names. Both are outside of the nodes' disks, like secrets in Kubernetes.</summary>
internal sealed class Authority(string directory)
{
    public string KeyFile => Path.Combine(directory, "ca.key");

    public string InvitationFile => Path.Combine(directory, "invitation");

    /// <summary>The value of <c>Tls:CaSecret</c>; empty before <see cref="ExportAsync"/>.</summary>
    public string Secret { get; private set; } = "";

    public async Task ExportAsync() => Secret = await ChildProcess.RunAsync([.. Programs.Chirps, "certs", "export", "--directory", directory]);

    public async Task CreateAsync(string address)
    {
        await ChildProcess.RunAsync([.. Programs.Chirps, "certs", "init", "--directory", directory]);
        var invitation = await ChildProcess.RunAsync([.. Programs.Chirps, "certs", "invite", "--names", "*", "--until-revoked", "--directory", directory, "--cluster", "chirps", "--address", address]);
        await File.WriteAllTextAsync(InvitationFile, invitation);
    }
}
