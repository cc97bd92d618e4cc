using System.Diagnostics;
using System.Diagnostics.Metrics;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node;
using Chirps.Node.Links;
using Chirps.Quic;
using Chirps.Tests.Quic;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Node;

/// <summary>The sending side of a link, with a fake transport.</summary>
public sealed class LaneInterleavingTests : IDisposable
{
    private static readonly SendSettings _settings = new(TimeSpan.FromMinutes(5), Lane: 2);

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly LimitOptions _limits = new() { ControlWindow = 1 };
    private readonly PeerLink _link;

    public LaneInterleavingTests()
    {
        var metrics = MakeMetrics(_services.GetRequiredService<IMeterFactory>());
        _link = new PeerLink(MemberId.Parse("a"), MemberId.Parse("b"), 1, new LinkSettings(1, 4, _limits, metrics, static _ => { }));
    }

    public void Dispose() => _services.Dispose();

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_send_does_not_miss_space_that_is_freed_while_it_starts_to_wait()
    {
        var written = 0L;
        FakeStream? stream = null;
        var stop = false;
        var acknowledged = 0L;
        var connection = new FakeConnection();
        connection.Written = (kind, sequence, on) =>
        {
            if (kind == FrameKind.Message)
            {
                stream = on;
                Volatile.Write(ref written, (long)sequence);
            }
        };
        Admit(connection, 1);
        var acknowledger = new Thread(() =>
        {
            var bytes = new byte[FrameCodec.AcknowledgeBytesMax];
            var random = new Random(1);
            for (var last = 0L; !Volatile.Read(ref stop);)
            {
                var now = Volatile.Read(ref written);
                if (now != last)
                {
                    last = now;
                    Thread.SpinWait(random.Next(60));
                    ((OutStream)stream!.State!).Receive(FrameCodec.WriteAcknowledge(bytes, (ulong)now, default), out _);
                    Volatile.Write(ref acknowledged, now);
                }
            }
        });
        acknowledger.Start();
        var started = Stopwatch.GetTimestamp();
        var pairs = 0L;
        var stalled = false;
        while (!stalled && Stopwatch.GetElapsedTime(started) < TimeSpan.FromSeconds(2))
        {
            // Depending on when the first message is acknowledged, the second one finds the window full or not.
            var one = _link.Send(default, "t", _settings, CancellationToken.None);
            var two = _link.Send(default, "t", _settings, CancellationToken.None);
            stalled = !SpinWait.SpinUntil(() => one.IsCompleted && two.IsCompleted, TimeSpan.FromSeconds(10));
            if (!stalled)
            {
                _ = await one;
                _ = await two;
                pairs++;
            }
        }

        Volatile.Write(ref stop, true);
        acknowledger.Join();

        Assert.False(stalled, $"after {pairs} pairs {_link.Pending} sends wait beside an empty window; last written {written}, acknowledged {acknowledged}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)] // its hello comes before anything is written
    public async Task Messages_that_the_previous_process_may_have_received_are_never_sent_to_the_next_one(bool written)
    {
        var first = new FakeConnection();
        var before = Admit(first, 1);
        Acknowledge(first, _link.Send(default, "t", _settings, CancellationToken.None));
        var send = _link.Send(default, "t", new SendSettings(TimeSpan.FromMinutes(1), Lane: 2), CancellationToken.None).AsTask();
        Assert.Contains(first.Frames, frame => frame.Kind == FrameKind.Message);
        _link.Disconnected(before);

        // A connection resumed for the previous process reaches the new one, and closes before the new process can report that it has no state.
        var second = new FakeConnection { IsOpen = false };
        var early = new PeerSession(second, _link.Peer, _link, 1 << 20);
        _link.BeginEarly(early);
        if (written)
        {
            await MeshFixture.Eventually("it went again", () => second.Frames.Any(frame => frame.Kind == FrameKind.Message));
        }

        second.IsOpen = true;
        early.Confirm();
        early.Hello(new Frame { Generation = 2, FrameBytesMax = 1 << 20 });
        _link.Disconnected(early);

        var third = new FakeConnection();
        Admit(third, 2);
        await MeshFixture.Eventually("it is decided", () => send.IsCompleted || third.Frames.Any(frame => frame.Kind == FrameKind.Message));
        var opened = third.Frames.FirstOrDefault(frame => frame.Kind == FrameKind.Open).Opening;

        Assert.True(send.IsCompleted, $"sent to the next process: {opened}");
        Assert.Equal((Outcome.Unknown, FailureReason.PeerRestarted), ((await send).Outcome, (await send).Reason));
    }

    [Fact]
    public async Task A_lane_epoch_that_the_peer_may_not_know_waits_for_the_handshake()
    {
        var first = new FakeConnection();
        var before = Admit(first, 1);
        var send = _link.Send(default, "t", _settings, CancellationToken.None).AsTask();
        _link.Disconnected(before);

        var second = new FakeConnection { IsOpen = false };
        var early = new PeerSession(second, _link.Peer, _link, 1 << 20);
        _link.BeginEarly(early);
        var next = _link.Send(default, "t", _settings with { Lane = 3 }, CancellationToken.None).AsTask();
        Assert.DoesNotContain(second.Frames, frame => frame.Kind == FrameKind.Open);
        second.IsOpen = true;
        early.Confirm();
        early.Hello(new Frame { Generation = 1, FrameBytesMax = 1 << 20 });
        await MeshFixture.Eventually("both went", () => second.Frames.Count(frame => frame.Kind == FrameKind.Message) == 2);

        Assert.Equal(
            first.Frames.Single(frame => frame.Kind == FrameKind.Open).Opening.Epoch,
            second.Frames.Single(frame => frame.Kind == FrameKind.Open && frame.Opening.Lane == 2).Opening.Epoch);
        Assert.False(send.IsCompleted);
        Assert.False(next.IsCompleted);
    }

    [Fact]
    public async Task A_lane_continues_when_the_old_connection_acknowledges_while_the_new_one_opens()
    {
        var old = new FakeConnection();
        Admit(old, 1);
        var inFlight = _link.Send(default, "t", _settings, CancellationToken.None).AsTask();
        var oldStream = (OutStream)old.Frames.Last().Stream.State!;
        var written = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);
        var replacement = new FakeConnection
        {
            Written = (kind, sequence, _) =>
            {
                if (kind == FrameKind.Open)
                {
                    Assert.True(oldStream.Receive(FrameCodec.WriteAcknowledge(new byte[FrameCodec.AcknowledgeBytesMax], 1, default), out var _));
                }
                else if (kind == FrameKind.Message)
                {
                    written.SetResult(sequence);
                }
            },
        };
        Admit(replacement, 1);
        await inFlight.WaitAsync(Expect.WaitTimeout);

        _ = _link.Send(default, "t", _settings, CancellationToken.None).AsTask();

        Assert.Equal(2UL, await written.Task.WaitAsync(Expect.WaitTimeout));
    }

    [Fact]
    public async Task An_acknowledgment_does_not_wait_for_a_concurrent_cancellation()
    {
        _limits.ControlWindow = 16;
        using var isWriting = new ManualResetEventSlim();
        using var mayGoOn = new ManualResetEventSlim();
        FakeStream? stream = null;
        var connection = new FakeConnection
        {
            Written = (kind, sequence, on) =>
            {
                stream = on;
                if (kind == FrameKind.Message && sequence == 2)
                {
                    isWriting.Set();
                    mayGoOn.Wait();
                }
            },
        };
        Admit(connection, 1);
        using var cancellation = new CancellationTokenSource();
        var first = _link.Send(default, "t", _settings with { ContinuesInline = true }, cancellation.Token).AsTask();
        var isCancelling = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var registration = cancellation.Token.Register(isCancelling.SetResult); // runs just before the callback that the send has registered

        // The writer of the second message holds the lane's lock, so the cancellation of the first one starts but cannot complete.
        var writing = Task.Run(() => _link.Send(default, "t", _settings, CancellationToken.None).AsTask());
        isWriting.Wait();
        var canceling = cancellation.CancelAsync();
        await isCancelling.Task.WaitAsync(Expect.WaitTimeout);
        try
        {
            await Task.Run(() => ((OutStream)stream!.State!).Receive(FrameCodec.WriteAcknowledge(new byte[FrameCodec.AcknowledgeBytesMax], 1, default), out _)).WaitAsync(Expect.WaitTimeout);
        }
        finally
        {
            mayGoOn.Set();
        }

        await canceling.WaitAsync(Expect.WaitTimeout);
        Assert.Equal(Outcome.Delivered, (await first).Outcome);
        _ = writing;
    }

    [Fact]
    public async Task An_inline_continuation_can_wait_for_a_thread_that_uses_the_lane()
    {
        var connection = new FakeConnection();
        Admit(connection, 1);
        var send = _link.Send(default, "t", _settings with { ContinuesInline = true }, CancellationToken.None).AsTask();
        var asked = send.ContinueWith(
            _ =>
            {
                var other = new Thread(() => GC.KeepAlive(_link.LaneReports()));
                other.Start();
                return other.Join(TimeSpan.FromSeconds(10));
            },
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);

        var message = connection.Frames.Last(static frame => frame.Kind == FrameKind.Message);
        ((OutStream)message.Stream.State!).Receive(FrameCodec.WriteAcknowledge(new byte[FrameCodec.AcknowledgeBytesMax], message.Sequence, default), out _);

        Assert.True(await asked);
    }

    private static void Acknowledge(FakeConnection connection, ValueTask<SendResult> send)
    {
        var message = connection.Frames.Last(frame => frame.Kind == FrameKind.Message);
        ((OutStream)message.Stream.State!).Receive(FrameCodec.WriteAcknowledge(new byte[FrameCodec.AcknowledgeBytesMax], message.Sequence, default), out _);
        Assert.True(send.IsCompleted);
        _ = send.AsTask();
    }

    [Fact]
    public void A_connection_over_TCP_whose_hello_comes_late_does_not_replace_QUIC()
    {
        FakeConnection quic = new(), tcp = new() { Handshake = HandshakeKind.Tcp };
        var session = Admit(quic, generation: 1);
        typeof(PeerSession).GetProperty(nameof(session.ConfirmedAt))!.SetValue(session, Stopwatch.GetTimestamp() + (3600 * Stopwatch.Frequency)); // so that a stall does not make it old

        Admit(tcp, generation: 1);

        Assert.Equal((true, false), (quic.IsOpen, tcp.IsOpen));
    }

    private PeerSession Admit(FakeConnection connection, ulong generation)
    {
        var session = new PeerSession(connection, _link.Peer, _link, 1 << 20);
        session.Confirm();
        session.Hello(new Frame { Generation = generation, FrameBytesMax = 1 << 20 });
        return session;
    }

    private static MeshMetrics MakeMetrics(IMeterFactory factory) => new(factory);
}
