using Chirps.Consensus;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Consensus.Voting;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;

namespace Chirps.Tests.Consensus;

/// <summary>The requests and replies of the lease protocol, compared with bytes that the code of 0.3.0 wrote.</summary>
public sealed class LeaseProtocolTests
{
    private static readonly Guid _session = Guid.Parse("00112233-4455-4677-8899-aabbccddeeff");
    private static readonly Guid _other = Guid.Parse("ffeeddcc-bbaa-4988-b766-554433221100");
    private static readonly AcquireRequest _acquire = new(new AcquireCommand("jöb", _session, 7), TimeSpan.FromSeconds(10));
    private static readonly ChangeRequest _put = new(new PutCommand(_other, "key", 41, "red"u8.ToArray()));

    private static readonly Dictionary<string, VoterRequest> _requests = new()
    {
        ["renew"] = new RenewRequest(_session),
        ["raise"] = new ChangeRequest(new RaiseCommand(1000)),
        ["open"] = new ChangeRequest(new OpenCommand(_session, _other, "a")),
        ["end"] = new ChangeRequest(new EndCommand(_session)),
        ["release"] = new ChangeRequest(new ReleaseCommand("jöb", _session, 7)),
        ["revoke"] = new ChangeRequest(new RevokeCommand("jöb", 42)),
        ["put"] = _put,
        ["acquire"] = _acquire,
        ["read"] = new ReadRequest("key"),
        ["list"] = new ListRequest(),
        ["watch lease"] = new WatchLeaseRequest("jöb", WatchRequest.NothingKnown),
        ["watch value"] = new WatchValueRequest("key", 41),
        ["is blank"] = new IsBlankRequest(),
        ["join"] = new JoinRequest(new Origin(0xab, 0xcd)),
    };

    private static readonly Dictionary<string, (VoterRequest Request, Reply Reply)> _replies = new()
    {
        ["renewed"] = (_requests["renew"], new RenewReply(true, [42, 43])),
        ["session ended"] = (_requests["renew"], new RenewReply(false, [])),
        ["done"] = (_requests["end"], new CommandReply(StateCode.Done)),
        ["other version"] = (_put, new WriteReply(StateCode.OtherVersion, 42)),
        ["granted"] = (_acquire, new AttemptReply(StateCode.Granted, 42)),
        ["value"] = (_requests["read"], new ValueReply("red"u8.ToArray(), 42)),
        ["leases"] = (_requests["list"], new ListReply([new LeaseRow("jöb", 42, ["a", "b"])])),
        ["holder"] = (_requests["watch lease"], new HolderReply("a", 42)),
        ["accepted"] = (_requests["join"], new AcceptedReply()),
        ["not leader"] = (_put, new NotLeaderReply(MemberId.Parse("b"), 3)),
        ["no leader"] = (_put, new NotLeaderReply()),
        ["busy"] = (_put, DeclinedReply.Busy),
    };

    [Theory]
    [InlineData("renew", "0133221100554477468899AABBCCDDEEFF")]
    [InlineData("raise", "0201000000000000000000000000000000000000000000000000000000000000000000000000E80300000000000000000000")]
    [InlineData("open", "020233221100554477468899AABBCCDDEEFFCCDDEEFFAABB8849B7665544332211000100000061000000000000000000000000")]
    [InlineData("end", "020333221100554477468899AABBCCDDEEFF0000000000000000000000000000000000000000000000000000000000000000")]
    [InlineData("release", "020533221100554477468899AABBCCDDEEFF00000000000000000000000000000000040000006AC3B662070000000000000000000000")]
    [InlineData("revoke", "02060000000000000000000000000000000000000000000000000000000000000000040000006AC3B6622A0000000000000000000000")]
    [InlineData("put", "020700000000000000000000000000000000CCDDEEFFAABB8849B766554433221100030000006B6579290000000000000003000000726564")]
    [InlineData("acquire", "03102700000433221100554477468899AABBCCDDEEFF00000000000000000000000000000000040000006AC3B662070000000000000000000000")]
    [InlineData("read", "046B6579")]
    [InlineData("list", "05")]
    [InlineData("watch lease", "060001FFFFFFFFFFFFFFFF040000006AC3B66200000000")]
    [InlineData("watch value", "0601012900000000000000030000006B657900000000")]
    [InlineData("is blank", "07")]
    [InlineData("join", "0861622D6364")]
    public void A_request_has_the_released_bytes(string name, string hex)
    {
        var decoded = VoterRequest.Decode(Convert.FromHexString(hex));

        Assert.Equal(hex, Convert.ToHexString(_requests[name].Encode()));
        Assert.IsType(_requests[name].GetType(), decoded);
        Assert.Equal(hex, Convert.ToHexString(decoded.Encode()));
    }

    [Theory]
    [InlineData("renewed", "0101000000000000000000000000070000005B34322C34335D")]
    [InlineData("session ended", "0104000000000000000000000000020000005B5D")]
    [InlineData("done", "000100000000000000000000000000000000")]
    [InlineData("other version", "00052A000000000000000000000000000000")]
    [InlineData("granted", "00022A000000000000000000000000000000")]
    [InlineData("value", "01012A000000000000000000000003000000726564")]
    [InlineData("leases", "0100000000000000000000000000320000005B7B224E616D65223A226A5C753030463662222C2246656E6365223A34322C224E6F646573223A5B2261222C2262225D7D5D")]
    [InlineData("holder", "00012A00000000000000010000006100000000")]
    [InlineData("accepted", "000000000000000000000000000000000000")]
    [InlineData("not leader", "02000300000000000000010000006200000000")]
    [InlineData("no leader", "020000000000000000000000000000000000")]
    [InlineData("busy", "030000000000000000000000000000000000")]
    public void A_reply_has_the_released_bytes(string name, string hex)
    {
        var (request, reply) = _replies[name];

        var decoded = request.DecodeReply(Convert.FromHexString(hex));

        Assert.Equal(hex, Convert.ToHexString(reply.Encode()));
        Assert.IsType(reply.GetType(), decoded);
        Assert.Equal(hex, Convert.ToHexString(decoded.Encode()));
    }

    [Fact]
    public void A_request_that_is_cut_short_or_of_an_unknown_kind_is_not_decoded()
    {
        var bytes = _acquire.Encode();

        Assert.All(Enumerable.Range(0, bytes.Length), length => Assert.Null(VoterRequest.Decode(bytes.AsMemory(0, length))));
        Assert.Null(VoterRequest.Decode(new byte[] { 200 }));
    }

    [Fact]
    public void A_leader_of_the_first_version_promises_no_longer_lease_time()
    {
        var released = new RenewReply(true, [42]);
        var current = released with { KeepsSessionTime = true, RevokedAttempts = [7] };

        var (first, second) = ((RenewReply)_requests["renew"].DecodeReply(released.Encode()), (RenewReply)_requests["renew"].DecodeReply(current.Encode()));

        Assert.Equal((false, null), (first.KeepsSessionTime, first.RevokedAttempts));
        Assert.Equal((true, 7), (second.KeepsSessionTime, Assert.Single(second.RevokedAttempts!)));
        Assert.Equal(released.Encode(), current.Encode()[..released.Encode().Length]);
    }

    [Fact]
    public void A_refusal_is_busy_for_a_node_of_the_first_version()
    {
        var refusal = new LimitReply(Limit.Leases, 100);

        Assert.Equal(AnswerKind.Busy, ReplyFrame.Decode(refusal.Encode())!.Kind);
        Assert.Equal(refusal, new ForwardRequest(_acquire, TimeSpan.Zero).DecodeReply(refusal.Encode()));
    }

    [Fact]
    public void A_request_is_forwarded_only_once()
    {
        var forward = new ForwardRequest(_acquire, TimeSpan.FromSeconds(11));

        Assert.Equal(forward, VoterRequest.Decode(forward.Encode()));
        Assert.Null(VoterRequest.Decode((forward with { Request = forward }).Encode()));
    }

    [Fact]
    public void A_damaged_reply_leaves_the_outcome_unknown()
    {
        var notJson = new ValueReply("red"u8.ToArray(), 42).Encode();

        Assert.Equal(DeclinedReply.Unknown, _requests["list"].DecodeReply(notJson));
        Assert.Equal(DeclinedReply.Unknown, _put.DecodeReply(notJson.AsMemory(0, 5)));
    }

    [Fact]
    public void A_node_that_publishes_no_protocol_version_speaks_the_first()
    {
        var released = VoterView.Decode("a#00000001 ab-cd 5 a#00000001 ")!;

        Assert.Equal(1, released.Protocol);
        Assert.Equal(2, VoterView.Decode((released with { Protocol = 2 }).Encode())!.Protocol);
    }
}
