using Chirps.Node.Credentials;
using Chirps.Silo.Commands;

namespace Chirps.Tests.Silo;

/// <summary>Invitations that are signed from a directory, without a node.</summary>
public sealed class OfflineInviteTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-invite-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task An_invitation_can_be_created_before_the_first_node_and_is_masked()
    {
        AuthorityStore.Create(_directory, "root", TimeSpan.FromDays(10), replace: false);

        var invited = await RunningSilo.TypeAsync(
            CancellationToken.None,
            "certs",
            "invite",
            "--directory",
            _directory,
            "--cluster",
            "prod",
            "--names",
            "chirps-*",
            "--until-revoked",
            "--address",
            "chirps-authority:42000");
        var text = Assert.Single(invited.Lines);
        Assert.True(InvitationLine.TryParse(text, out var line));
        Assert.True(Invitation.TryVerify(line.Secret, SigningAuthority.Load(Path.Combine(_directory, "ca.key"), Path.Combine(_directory, "ca.crt")).Trusted, out var invitation));
        Assert.Equal(("prod", null), (invitation.Cluster, invitation.Until));

        var shown = await RunningSilo.TypeAsync(CancellationToken.None, "config", "show", $"--Chirps:Tls:Invitation={text}");
        Assert.Contains("Chirps:Tls:Invitation", shown.Output, StringComparison.Ordinal);
        Assert.DoesNotContain(line.Secret, shown.Output + shown.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'wor ker' is not a name or pattern", "--names", "wor ker")]
    [InlineData("Use either --for or --until-revoked", "--names", "a", "--for", "1h", "--until-revoked")]
    [InlineData("--for takes a duration", "--names", "a", "--for", "soon")]
    [InlineData("count: must be 1 to 1000", "--names", "a", "--count", "0")]
    [InlineData("addresses: 'here' is not host:port", "--names", "a", "--address", "here")]
    [InlineData("--directory requires --address", "--names", "a", "--directory", "x")]
    public async Task Mistakes_are_named(string problem, params string[] options)
    {
        var refused = await RunningSilo.TypeAsync(CancellationToken.None, ["certs", "invite", .. options]);

        Assert.Equal(ExitCode.Usage, refused.Code);
        Assert.Contains(problem, refused.ErrorLine, StringComparison.Ordinal);
    }
}
