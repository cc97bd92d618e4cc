using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Node;

/// <summary>The node's own small files, one at a time.</summary>
public sealed class DamagedNodeFileTests : IDisposable
{
    private static readonly MemberId _self = MemberId.Parse("a");

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-damage-").FullName;
    private readonly RecordingLogger _log = new();

    private string Warning => Assert.Single(_log.At(LogLevel.Warning));

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void A_wrong_digit_of_the_generation_is_reported_and_not_used()
    {
        NodeIdentity.Save(_directory, _self, new Generation(1000), default);
        Replace("generation-a", "1000 ", "9000 ");

        NodeFile.Prepare(_directory, _self, _log);

        Assert.Equal(2000UL, NodeIdentity.Next(_directory, _self, DateTimeOffset.FromUnixTimeMilliseconds(2000)).Generation.Value);
        Assert.StartsWith($"{At("generation-a")} is damaged: its checksum is wrong", Warning, StringComparison.Ordinal);
    }

    [Fact]
    public void Released_files_get_their_checksum_without_a_warning()
    {
        File.WriteAllText(At("generation-a"), "12 3");
        File.WriteAllText(At("members-a"), "127.0.0.1:9");
        File.WriteAllText(At("revoked-a"), "");

        NodeFile.Prepare(_directory, _self, _log);
        NodeFile.Prepare(_directory, _self, _log);

        Assert.Equal(CheckedFile.WithHeader("12 3"), File.ReadAllText(At("generation-a")));
        Assert.Equal(CheckedFile.WithHeader("127.0.0.1:9"), File.ReadAllText(At("members-a")));
        Assert.Empty(_log.At(LogLevel.Warning));
    }

    [Theory]
    [MemberData(nameof(SmallFileDamage.Kinds), MemberType = typeof(SmallFileDamage))]
    public void A_damaged_generated_name_is_restored(string kind)
    {
        var name = StartWithoutName();
        SmallFileDamage.Apply(At("node-id"), kind);

        Assert.Equal([name, name], [StartWithoutName(), StartWithoutName()]);
        Assert.Contains($"restores the name '{name}'", Warning, StringComparison.Ordinal);
    }

    [Fact]
    public void A_deleted_generated_name_is_replaced_and_the_former_one_is_reported()
    {
        var name = StartWithoutName();
        File.Delete(At("node-id"));

        Assert.NotEqual(name, StartWithoutName());
        Assert.EndsWith(name.ToString(), Warning, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_file_never_gets_the_name_of_another_process()
    {
        var first = StartWithoutName();
        using var running = NodeClaim.TakeGenerated(_directory, _log);
        File.WriteAllText(At("node-id-2"), "");

        Assert.NotEqual(first, StartWithoutName());
        Assert.Empty(_log.At(LogLevel.Warning));
    }

    [Fact]
    public void A_name_that_the_operator_wrote_is_kept()
    {
        StartWithoutName();
        File.WriteAllText(At("node-id"), "web-1\n");

        Assert.Equal("web-1", StartWithoutName().ToString());
    }

    [Fact]
    [NeedsLinux]
    public void A_wrong_bit_in_a_lock_file_does_not_prevent_the_start()
    {
        File.WriteAllText(At("lock-a"), "A");

        NodeClaim.Take(_directory, _self).Dispose();

        Assert.Equal("a", File.ReadAllText(At("lock-a")));
    }

    [Fact]
    public void The_intact_revocations_of_a_damaged_file_stay_in_force()
    {
        var authority = CreateAuthority();
        var list = new RevocationList(_directory, _self, "prod", authority.Trusted, _log);
        list.Add([list.Sign(authority, "node/b", DateTimeOffset.UtcNow), list.Sign(authority, "node/d", DateTimeOffset.UtcNow)], authority.Trusted);
        Replace("revoked-a", "node/b", "node/c");

        list = new RevocationList(_directory, _self, "prod", authority.Trusted, _log);
        list.RetrySave();

        Assert.Equal(["d"], list.Nodes.Keys);
        Assert.Equal(FileState.Intact, NodeFile.Revocations.Read(_directory, _self).State);
        Assert.Contains("node/c", File.ReadAllText(At("revoked-a.damaged")), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(SmallFileDamage.Kinds), MemberType = typeof(SmallFileDamage))]
    public void Damage_does_not_make_a_used_invitation_valid_again(string kind)
    {
        var (invitation, uses) = (InvitationForOne(), new InvitationUses(_directory, _self));
        Assert.True(uses.TryAdd(invitation, "first", DateTimeOffset.UtcNow));

        SmallFileDamage.Apply(At("invitations-a"), kind);

        Assert.Throws<IOException>(() => uses.TryAdd(invitation, "second", DateTimeOffset.UtcNow));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_granted_use_of_an_invitation_survives_any_fault_also_if_the_request_was_repeated(bool cutsPower)
    {
        var invitation = InvitationForOne();
        return DiskTrial.RepeatAsync(
            async trial =>
            {
                var isGranted = false;
                bool Use(string key) => new InvitationUses(trial.Root, _self).TryAdd(invitation, key, DateTimeOffset.UtcNow);
                await trial.RunAsync(() =>
                {
                    _ = Record.Exception(() => isGranted = Use("first"));
                    isGranted = Use("first");
                });
                await trial.VerifyAsync(() => Assert.False(Use("second") && isGranted));
            },
            cutsPower);
    }

    private string At(string name) => Path.Combine(_directory, name);

    private void Replace(string name, string from, string to) => File.WriteAllText(At(name), File.ReadAllText(At(name)).Replace(from, to, StringComparison.Ordinal));

    private MemberId StartWithoutName()
    {
        using var claim = NodeClaim.TakeGenerated(_directory, _log);
        NodeIdentity.Next(_directory, claim.Self, DateTimeOffset.UtcNow);
        return claim.Self;
    }

    private SigningAuthority CreateAuthority()
    {
        AuthorityStore.At(_directory);
        return SigningAuthority.Load(At("ca.key"), At("ca.crt"));
    }

    private Invitation InvitationForOne()
    {
        var text = InvitationLine.Create(CreateAuthority(), "prod", ["*"], null, 1, "a", ["127.0.0.1:9"], DateTimeOffset.UtcNow).Line;
        Assert.True(InvitationLine.TryParse(text, out var line));
        return line.Terms;
    }
}
