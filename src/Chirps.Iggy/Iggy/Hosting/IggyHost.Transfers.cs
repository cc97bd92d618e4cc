using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Hosting.Core;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Hosting;

/// <content>The steps in which the files or the messages of a store go to another node.</content>
internal sealed partial class IggyHost
{
    private string? _handoverProblem; // the last one that was logged

    private async Task ReceiveAsync(MemberId host)
    {
        try
        {
            var stream = await _node.OpenStreamAsync(host, StoreMove.Service, isAnswer: false, _stopping.Token).ConfigureAwait(false);
            await StoreMove.ReceiveAsync(stream, _options.DataDirectory, _stopping.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            LogMoveFailed(_log, _node.Self.ToString(), exception.Message);
            Tell(static core => core.EndReceiving(isInstalled: false));
            return;
        }

        LogStoreMoved(_log, host.ToString(), _node.Self.ToString());
        Tell(static core => core.EndReceiving(isInstalled: true));
    }

    private async Task SendAsync(HostStep.Send send)
    {
        var (directory, stopping, served) = (_options.DataDirectory, _stopping.Token, _server!.Storage);
        var consequence = "This node remains the host";
        try
        {
            var move = await StoreMove.RequestAsync(_node, send.Target, send.IsAutomatic, directory, stopping).ConfigureAwait(false);
            await using var closed = move.ConfigureAwait(false);
            await move.SendMessagesAsync(served, stopping).ConfigureAwait(false);

            // An automatic move saves the rest from a disk that is about to go.
            if (!send.IsAutomatic && served.FindLoss() is { } loss)
            {
                throw new IOException(loss);
            }

            await StopServingAsync().ConfigureAwait(false);
            var store = await Storage.OpenAsync(_options, new ServerDisk(directory), _metrics.Value.Log, _time, _log).ConfigureAwait(false);
            await using (store.ConfigureAwait(false))
            {
                await move.SendRestAsync(store, stopping).ConfigureAwait(false);
            }

            var former = await move.CommitAsync(send.Record, GiveUpAsync, stopping).ConfigureAwait(false);
            LogStoreMoved(_log, _node.Self.ToString(), send.Target.ToString());
            EndTransfer(command => command.TrySetResult(former));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogMoveFailed(_log, send.Target.ToString(), exception.Message);
            EndTransfer(command => command.TrySetException(Refused($"the move to {send.Target} failed: {exception.Message.TrimEnd('.')}. {consequence}")));
        }

        Task GiveUpAsync()
        {
            consequence = "The messages are on both nodes, and 'chirps channels' shows which one serves them";
            Tell(static core => core.GiveUp());
            return PublishAsync();
        }
    }

    /// <summary>This node continues to serve until the history is copied. Messages that are sent after that wait in outboxes, and follow.</summary>
    private async Task YieldAsync(HostStep.Yield step)
    {
        var target = new CopyEndpoint(_link.ClientOptionsOf(step.Winner));
        await using var closed = target.ConfigureAwait(false);
        var handover = new StoreHandover(_node, _link.Stream, target, step.Winner, _log);
        try
        {
            await target.ConnectAsync(HostElection.Timeout, _stopping.Token).ConfigureAwait(false);
            LogYielded(_log, step.Winner.Host.ToString(), step.Why);
            var served = new CopyEndpoint(_link.ClientOptionsOf(step.Own), _server!.Storage);
            await using (served.ConfigureAwait(false))
            {
                await handover.CopyHistoryAsync(served, _stopping.Token).ConfigureAwait(false);
            }

            await StopServingAsync().ConfigureAwait(false);
            await CopyRestAsync(handover).ConfigureAwait(false);
            step.Record.Write(_options.DataDirectory);
        }
        catch (Exception exception) when (exception is StoreException or ChannelException)
        {
            // All messages are still here. This node serves them, and tries again later.
            Report(exception);
            Tell(core => core.Unreached(step.Winner, Now));
        }

        var isStopped = _server is null;
        Tell(core => core.EndTransfer(isStopped));
        if (isStopped)
        {
            await CloseAsync().ConfigureAwait(false);
        }
    }

    private async Task CopyRestAsync(StoreHandover handover)
    {
        var stopped = await CopyEndpoint.ServeAsync(_options, _loggers).ConfigureAwait(false);
        await using var closed = stopped.ConfigureAwait(false);
        for (var began = Now; ;)
        {
            try
            {
                await handover.CopyRestAsync(stopped, _stopping.Token).ConfigureAwait(false);
                return;
            }
            catch (StoreException exception) when (Now - began < HostCore.LongPause)
            {
                Report(exception);
                await Task.Delay(HostCore.ShortPause, _time, _stopping.Token).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Nothing is stored from now on, so later messages cannot overtake moved ones. Other nodes hold theirs until this server is no longer announced.</summary>
    private async Task StopServingAsync()
    {
        _link.Hold();
        try
        {
            // The server handles requests in order. So when it answers this one, it has received all earlier sends of this node, and completes them before it stops.
            await (_link.Client?.WithTimeout(HostCore.ShortPause).PingAsync(_stopping.Token).AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        }
        catch (IggyException)
        {
            // Unanswered messages go to the outbox. The server detects duplicates by their ids.
        }

        await Interlocked.Exchange(ref _server, null)!.DisposeAsync().ConfigureAwait(false);
    }

    private void EndTransfer(Action<TaskCompletionSource<string>> answer) => Tell(core =>
    {
        core.EndTransfer(isStopped: _server is null);
        EndMove(answer);
    });

    private void Report(Exception exception)
    {
        if (_handoverProblem != exception.Message)
        {
            _handoverProblem = exception.Message;
            StoreHandover.LogNotMoved(_log, exception.Message);
        }
    }

    [LoggerMessage(3211, LogLevel.Warning, "{Host} hosts durable messages too, and the mesh uses its server: {Why}. This node hands over its stored messages")]
    private static partial void LogYielded(ILogger logger, string host, string why);

    [LoggerMessage(3217, LogLevel.Information, "The durable messages have moved from {Former} to {Host}")]
    private static partial void LogStoreMoved(ILogger logger, string former, string host);

    [LoggerMessage(3218, LogLevel.Warning, "Moving the durable messages to {Host} failed: {Why}")]
    private static partial void LogMoveFailed(ILogger logger, string host, string why);
}
