using System.Net.Sockets;
using Chirps.Quic.SystemQuic;
using Chirps.Quic.Tcp;
using Chirps.Tests.Fakes;

namespace Chirps.Tests.Quic;

public sealed class LoopFailureTests
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(60);

    private readonly TaskCompletionSource<Exception> _reported = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public void Waking_a_socket_loop_that_has_just_ended_does_nothing()
    {
        using var loop = StartSocketLoop();
        loop.Post(loop.Stop);
        Assert.True(loop.Join(_timeout));
        PrivateField.Set(loop, "_asleep", 1); // what a caller has read if it was preempted before it could wake the thread

        Assert.Null(Record.Exception(() => loop.Post(loop.Stop)));
    }

    [Fact]
    public async Task A_socket_loop_that_cannot_wait_reports_that_and_still_runs_work()
    {
        using var loop = StartSocketLoop();
        loop.Post(PrivateField.Get<Socket>(loop, "_alarm").Dispose);

        await _reported.Task.WaitAsync(_timeout);
        loop.Post(loop.Stop);

        Assert.True(loop.Join(_timeout));
    }

    [Fact]
    public async Task An_event_loop_reports_a_failure_at_the_end_of_a_batch()
    {
        var loop = new EventLoop(static () => throw new ObjectDisposedException("the connection"), Report);
        loop.Start("test");

        loop.Post(loop.Stop);

        Assert.IsType<ObjectDisposedException>(await _reported.Task.WaitAsync(_timeout));
    }

    private SocketLoop StartSocketLoop()
    {
        var loop = new SocketLoop("test", TimeSpan.FromMilliseconds(50), static () => { }, static () => true, Report);
        loop.Start();
        return loop;
    }

    private void Report(Exception exception) => _reported.TrySetResult(exception);
}
