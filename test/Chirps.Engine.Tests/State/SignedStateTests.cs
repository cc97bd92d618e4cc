using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Simulation;

namespace Chirps.Tests.State;

/// <summary>State that is signed by its owner, forwarded by other nodes, and checked by a new node.</summary>
public sealed class SignedStateTests
{
    private static readonly StateSettings _short = new() { KeyGrace = TimeSpan.FromSeconds(10) };

    private readonly SimSigner _signer = new(MemberId.Parse("owner"));

    [Fact]
    public void Nothing_leaves_a_node_before_it_is_signed()
    {
        var (owner, reader) = (Owner(), Reader());
        owner.Set("position", "1");

        Assert.Empty(owner.Piece(reader.Held));
        owner.Store.Share(Copies.Start);
        owner.Set("position", "2");
        owner.Set("later", "3");
        Assert.Equal(StateMerge.Applied, reader.Pull(owner));

        Assert.Equal(("position=1", "position=2 later=3"), (reader.Keys, owner.Keys));
    }

    [Fact]
    public void A_complete_copy_matches_the_signature_regardless_of_splits_and_later_writes()
    {
        var (owner, relay) = (Owner(), Reader());
        for (var write = 0; write < 200; write++)
        {
            owner.Set($"key{write % 30}", $"{write}");
            if (write % 17 == 0)
            {
                owner.Store.Share(Copies.Start);
            }

            relay.Pull(owner, 200);
        }

        while (relay.Pull(owner, 200) == StateMerge.Applied)
        {
        }

        var joiner = Reader();
        Assert.Equal(StateMerge.Applied, joiner.Merge(relay.Piece(joiner.Held), isFromOwner: false));
        Assert.Equal((relay.Keys, true), (joiner.Keys, joiner.Held.ToView().IsOwnWord));
    }

    [Theory]
    [InlineData(150)]
    [InlineData(300)]
    public void Parts_forwarded_separately_are_proven_by_the_last_one(int bytes)
    {
        // Nodes of version 0.1.0, which do not support signatures, do the same.
        var (owner, relay, joiner) = (Owner(), new Copies(), Reader());
        Enumerable.Range(0, 20).ToList().ForEach(key => owner.Set($"key{key}", new string('x', 20)));
        owner.Set("chirps/quic", "somewhere");
        owner.Store.Share(Copies.Start);
        relay.Pull(owner);

        while (joiner.Held.MaxVersion < relay.Held.MaxVersion)
        {
            Assert.False(joiner.Held.ToView() is { MaxVersion: > 0, IsOwnWord: true });
            Assert.Equal(StateMerge.Applied, joiner.Merge(relay.Piece(joiner.Held, bytes), isFromOwner: false));
        }

        Assert.True(joiner.Held.ToView().IsOwnWord);
        Assert.Equal(20, joiner.Held.ToView().Entries.Count);
        Assert.DoesNotContain(joiner.Changes(), change => change.Key.StartsWith("chirps/", StringComparison.Ordinal));
    }

    [Fact]
    public void The_first_pieces_of_a_run_are_not_relayed_although_they_have_no_signature()
    {
        var (owner, relay) = (Owner(), Reader());
        owner.Set("first", "1");
        owner.Store.Share(Copies.Start);
        owner.Set("second", "2");
        owner.Set("large", new string('x', 500));
        owner.Store.Share(Copies.Start);

        relay.Pull(owner, 300);
        Assert.Equal(("first=1 second=2", false), (relay.Keys, relay.Held.CanBePassedOn));

        relay.Pull(owner);
        Assert.True(relay.Held.CanBePassedOn);
    }

    [Fact]
    public void A_node_with_the_first_pieces_of_a_later_run_asks_a_relay_for_everything()
    {
        var (owner, relay, reader) = (Owner(), Reader(), Reader());
        owner.Set("position", "1");
        owner.Store.Share(Copies.Start);
        reader.Pull(owner);
        owner.Set("position", "2");
        owner.Set("role", "leader");
        owner.Store.Share(Copies.Start);
        relay.Pull(owner);
        owner.Set("position", new string('3', 500));
        owner.Store.Share(Copies.Start);
        reader.Pull(owner, 300);

        Assert.Equal(StateMerge.Gap, reader.Merge(relay.Piece(reader.Held), isFromOwner: false));
        Assert.Equal(("position=1 role=leader", true), (reader.Keys, reader.Held.NeedsAll));

        Assert.Equal(StateMerge.Applied, reader.Merge(relay.Piece(new Copies().Held), isFromOwner: false));
        Assert.Equal(("position=2 role=leader", false), (reader.Keys, reader.Held.NeedsAll));
    }

    [Fact]
    public void Unsigned_state_is_ignored_once_the_owner_is_known_to_sign()
    {
        var (owner, reader, liar) = (Owner(), Reader(), new Copies(isOwner: true));
        owner.Set("position", "1");
        owner.Store.Share(Copies.Start);
        reader.Pull(owner);
        Enumerable.Range(0, 9).ToList().ForEach(write => liar.Set("position", $"false {write}"));

        Assert.Equal(StateMerge.Unproven, reader.Merge(liar.Piece(new Copies().Held), isFromOwner: false));

        Assert.Equal("position=1", reader.Keys);
    }

    [Fact]
    public void A_signature_of_another_node_is_invalid()
    {
        var joiner = Reader();
        var liar = new Copies(isOwner: true, signer: new SimSigner(MemberId.Parse("liar")));
        liar.Set("position", "false");
        liar.Store.Share(Copies.Start);

        Assert.Equal(StateMerge.Unproven, joiner.Merge(liar.Piece(joiner.Held), isFromOwner: false));

        Assert.Equal(0UL, joiner.Held.MaxVersion);
    }

    [Theory]
    [InlineData("position", "2")]
    [InlineData("chirps/quic", "2")]
    public void A_key_that_is_changed_added_or_left_out_breaks_the_signature(string key, string value)
    {
        var (owner, relay) = (Owner(), new Copies());
        owner.Set("position", "1");
        owner.Store.Share(Copies.Start);
        relay.Pull(owner);
        var signature = relay.Held.Find(SignedState.SignatureKey)!;

        // The same state with an additional write before the signature.
        var forged = new Copies(isOwner: true);
        forged.Set("position", "1");
        forged.Set(key, value);
        forged.Held.Put(new StateSlot(SignedState.CertificateKey, "chirps/certificate"u8.ToArray(), relay.Held.Find(SignedState.CertificateKey)!.Value, 3, StateKeyStatus.Set, default));
        forged.Held.Put(new StateSlot(SignedState.SignatureKey, "chirps/signature"u8.ToArray(), signature.Value, 4, StateKeyStatus.Set, default));
        var joiner = Reader();

        Assert.Equal(StateMerge.Unproven, joiner.Merge(forged.Piece(joiner.Held), isFromOwner: false));
    }

    [Fact]
    public void An_older_signed_state_replaces_no_newer_one_and_a_newer_one_replaces_it()
    {
        var (owner, first, second, joiner) = (Owner(), Reader(), Reader(), Reader());
        owner.Set("gone", "1");
        owner.Set("position", "1");
        owner.Store.Share(Copies.Start);
        first.Pull(owner);
        owner.Delete("gone");
        owner.Set("position", "2");
        owner.Store.Share(Copies.Start);
        second.Pull(owner);

        joiner.Merge(first.Piece(joiner.Held), isFromOwner: false);
        Assert.Equal("gone=1 position=1", joiner.Keys);
        Assert.Equal(StateMerge.Applied, joiner.Merge(second.Piece(joiner.Held), isFromOwner: false));
        Assert.Equal(StateMerge.Stale, joiner.Merge(first.Piece(Reader().Held), isFromOwner: false));

        Assert.Equal(("position=2", true), (joiner.Keys, joiner.Held.ToView().IsOwnWord));
        Assert.Equal(
            ["Set gone", "Set position", "Deleted gone", "Set position"],
            joiner.Changes().Select(change => $"{change.Kind} {change.Key}"));
    }

    [Fact]
    public void Proven_key_values_replace_unproven_ones_of_any_version()
    {
        var (owner, relay, joiner, liar) = (Owner(), new Copies(), Reader(), new Copies(isOwner: true));
        owner.Set("position", "1");
        owner.Store.Share(Copies.Start);
        relay.Pull(owner);
        Enumerable.Range(0, 90).ToList().ForEach(write => liar.Set("position", $"false {write}"));

        joiner.Merge(liar.Piece(joiner.Held), isFromOwner: false);
        Assert.Equal(("position=false 89", false), (joiner.Keys, joiner.Held.ToView().IsOwnWord));
        joiner.Merge(relay.Piece(Reader().Held), isFromOwner: false);

        Assert.Equal(("position=1", true), (joiner.Keys, joiner.Held.ToView().IsOwnWord));
    }

    [Fact]
    public void Keys_that_expire_by_the_clock_of_each_node_do_not_invalidate_the_signature()
    {
        var (owner, relay, early, late) = (Owner(), new Copies(_short), Reader(), Reader());
        owner.Set("going", "1");
        owner.Set("kept", "2");
        owner.Store.Write(Copies.Start, "going", owner.Held.Find("going")!.Value, StateKeyStatus.DeleteAfterTtl);
        owner.Store.Share(Copies.Start);
        relay.Pull(owner);

        early.Merge(relay.Piece(early.Held), isFromOwner: false);
        relay.Store.Collect(Copies.Start + TimeSpan.FromSeconds(11));
        late.Merge(relay.Piece(late.Held), isFromOwner: false);

        Assert.Equal(("kept=2 going=1", "kept=2"), (early.Keys, late.Keys));
        Assert.All([early, late], reader => Assert.True(reader.Held.ToView().IsOwnWord));
    }

    [Fact]
    public void A_node_that_writes_nothing_for_users_signs_nothing()
    {
        var owner = Owner();
        owner.Set("chirps/quic", "somewhere");
        owner.Set("chirps.answers/orders", string.Empty);
        owner.Store.Share(Copies.Start);

        Assert.Equal((0, 2UL), (_signer.Signatures, owner.Held.SharedVersion));
    }

    [Fact]
    public void Certificate_and_signature_do_not_count_for_the_quota_and_are_hidden_from_readers()
    {
        var reader = new Copies(new StateSettings { NodeBytesMax = 1_024, ValueBytesMax = 10 }, signer: _signer);
        var owner = Owner();
        owner.Set("key", "value");
        owner.Store.Share(Copies.Start);

        Assert.Equal(StateMerge.Applied, reader.Pull(owner));

        Assert.Equal(("key=value", StateSettings.KeyOverheadBytes + 8L), (reader.Keys, reader.Store.Bytes));
        Assert.Equal(["key"], reader.Changes().Select(change => change.Key));
    }

    private static Copies Reader() => new(signer: new SimSigner(MemberId.Parse("reader")));

    private Copies Owner() => new(isOwner: true, signer: _signer);
}
