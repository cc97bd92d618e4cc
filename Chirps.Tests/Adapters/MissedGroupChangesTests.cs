using Chirps.SignalR;
using Chirps.SignalR.Remote;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Adapters;

/// <summary>Changes of SignalR groups while an instance was taken for dead.</summary>
public sealed class MissedGroupChangesTests
{
    private static readonly MemberInfo _dead = new(new NodeId("b"), MemberState.Dead, 1, 0, "", default);

    private readonly RecordingLogger _log = new();
    private readonly Dictionary<string, Func<bool>> _sent = [];
    private readonly MissedGroupChanges _missed;

    public MissedGroupChangesTests() => _missed = new MissedGroupChanges(new BackplaneLog(_log));

    [Fact]
    public void A_removal_is_not_repeated_after_a_later_addition()
    {
        _missed.Add(Change(FrameKind.Leave, "ann"), [_dead]);
        _missed.Add(Change(FrameKind.Leave, "bob"), [_dead]);
        ComeBack();

        _missed.Forget(Change(FrameKind.Join, "ann"));

        Assert.Equal((false, true), (_sent["ann"](), _sent["bob"]()));
    }

    [Theory]
    [InlineData(1000, 0)]
    [InlineData(1001, 1)]
    public void Removals_beyond_the_limit_are_reported(int removals, int warnings)
    {
        for (var number = 0; number < removals; number++)
        {
            _missed.Add(Change(FrameKind.Leave, $"{number}"), [_dead]);
        }

        ComeBack();

        Assert.Equal((1000, warnings), (_sent.Count, _log.At(LogLevel.Warning).Count));
    }

    private static Frame Change(FrameKind kind, string connection) => new(kind, connection) { Text = "room" };

    /// <summary>The instance is alive again, but accepts nothing yet.</summary>
    private void ComeBack() => _missed.SendDue([_dead with { State = MemberState.Alive }], (_, removal, isWanted) =>
    {
        _sent[removal.Target] = isWanted;
        return new TaskCompletionSource().Task;
    });
}
