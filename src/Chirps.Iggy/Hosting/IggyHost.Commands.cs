using System.Formats.Tar;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Embedded;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Backend;

/// <content>The commands of operators: back the store up, move it to another node, and replace a lost host.</content>
internal sealed partial class IggyHost
{
    private static readonly TimeSpan _takeOverTimeout = TimeSpan.FromSeconds(30);

    private readonly Lock _commands = new();
    private volatile Storage? _served; // while this node's server runs
    private volatile bool _isAnnounced; // whether the other members use it
    private volatile MoveRequest? _move;
    private volatile bool _isDesignated; // whether an operator has chosen this node as the host
    private volatile bool _isReceiving;
    private string? _lastMoveRequest;

    /// <summary>Says that the store that this node serves has lost files; <see langword="null"/> if that is not known.</summary>
    public string? Loss => _served?.Loss;

    /// <summary>Returns a function that writes a backup of the store.</summary>
    /// <exception cref="ChannelException">This node is not the host, or its store has lost files.</exception>
    public Func<Stream, CancellationToken, Task> PrepareBackup()
    {
        var store = _served ?? throw NotHost();
        if (store.FindLoss() is { } loss)
        {
            throw Refused(loss);
        }

        return async (output, cancellationToken) =>
        {
            var tar = new TarWriter(output, leaveOpen: true);
            await using var closed = tar.ConfigureAwait(false);
            await new ArchiveWriter(tar, _options.DataDirectory).WriteStoreAsync(store, cancellationToken).ConfigureAwait(false);
        };
    }

    /// <summary>Moves the store to another node, which becomes the host.</summary>
    /// <param name="target">The node.</param>
    /// <param name="cancellationToken">Stops waiting. The move continues.</param>
    /// <returns>The folder in which this node keeps its copy.</returns>
    /// <exception cref="ChannelException">This node is not the host, or the move failed.</exception>
    public Task<string> MoveAsync(MemberId target, CancellationToken cancellationToken)
    {
        if (target == _node.Self || StatusOf(target) != MemberStatus.Alive)
        {
            throw Refused($"{target} is not another live member");
        }

        var move = new MoveRequest(target, IsAutomatic: false);
        lock (_commands)
        {
            if (!_isAnnounced)
            {
                throw NotHost();
            }

            _move = _move is null ? move : throw Refused($"the store is already moving to {_move.Target}");
        }

        _link.Announced.Raise();
        return move.Result.Task.WaitAsync(cancellationToken);
    }

    /// <summary>Makes this node the host without waiting for the former one. It serves its own store, or an empty one.</summary>
    /// <exception cref="ChannelException">A live member hosts, or the server did not start.</exception>
    public async Task TakeOverAsync(CancellationToken cancellationToken)
    {
        if (MeshHosting.Of(_node).Servers.FirstOrDefault(static server => server.IsAnnounced || server.Address.Length == 0) is { } present)
        {
            var advice = present.IsAnnounced ? "To move them, use: chirps iggy move" : "If its server cannot start, repair its store or stop that node";
            throw Refused($"{present.Host} is alive and hosts the durable messages. {advice}");
        }

        if (_isAnnounced)
        {
            return;
        }

        LogTakesOver(_log);
        _isDesignated = true;
        _link.Announced.Raise();
        var started = _time.GetTimestamp();
        for (var changed = _link.Announced.Next; !_isAnnounced; changed = _link.Announced.Next)
        {
            if (_time.GetElapsedTime(started) > _takeOverTimeout)
            {
                throw Refused($"the server has not started within {_takeOverTimeout.TotalSeconds} s. The node continues to try, and its log says why");
            }

            await Waits.ForAnyAsync([changed], _retryPause, _time, cancellationToken).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private static ChannelException Refused(string why) => new(ChannelFault.Refused, why);

    private ChannelException NotHost() => Refused(_link.Host.IsDefault || _link.Host == _node.Self
        ? "this node does not serve durable messages to the mesh"
        : $"{_link.Host} hosts the durable messages: select that node with --node");

    /// <summary>Refuses further commands after the server has stopped. An unfinished move fails.</summary>
    private void EndCommands()
    {
        lock (_commands)
        {
            _move?.Fail("the move was interrupted, because this node has stopped serving. 'chirps channels' shows the host");
            (_served, _isAnnounced, _move) = (null, false, null);
        }
    }

    /// <summary>Executes a move, and reports the result to its caller.</summary>
    /// <returns>Whether the server has stopped. It starts again if the move failed.</returns>
    private async Task<bool> SendStoreAsync(EmbeddedIggyServer server, AnnouncedServer own, MoveRequest request)
    {
        var (directory, stopping) = (_options.DataDirectory, _stopping.Token);
        var (isStopped, consequence) = (false, "This node remains the host");
        try
        {
            var move = await StoreMove.RequestAsync(_node, request.Target, request.IsAutomatic, directory, stopping).ConfigureAwait(false);
            await using var closed = move.ConfigureAwait(false);
            await move.SendMessagesAsync(server.Storage, stopping).ConfigureAwait(false);

            // An automatic move saves the rest from a disk that is about to go.
            if (!request.IsAutomatic && server.Storage.FindLoss() is { } loss)
            {
                throw new IOException(loss);
            }

            isStopped = true;
            var store = await StopServingAsync(server).ConfigureAwait(false);
            await using (store.ConfigureAwait(false))
            {
                await move.SendRestAsync(store, stopping).ConfigureAwait(false);
            }

            consequence = "The messages are on both nodes, and 'chirps channels' shows which one serves them";
            var former = await move.CommitAsync(new HostingRecord(own.Since!.Value + 1, request.Target, own.Store), WithdrawAsync, stopping).ConfigureAwait(false);
            LogStoreMoved(_log, _node.Self.ToString(), request.Target.ToString());
            _move = null;
            request.Result.TrySetResult(former);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogMoveFailed(_log, request.Target.ToString(), exception.Message);
            _move = null;
            request.Fail($"the move to {request.Target} failed: {exception.Message.TrimEnd('.')}. {consequence}");
        }

        return isStopped;
    }

    /// <summary>Receives the store if the host of this node asks it to.</summary>
    private async Task ReceiveStoreAsync()
    {
        var host = _link.Host;
        if (StoreMove.FindRequest(_node, host) is not { } request || request == _lastMoveRequest)
        {
            return;
        }

        // Set before the check, so that a stop either prevents the transfer or waits for it.
        (_lastMoveRequest, _isReceiving, _holdsStore) = (request, true, true);
        try
        {
            if (_candidacy.Current.IsStopping)
            {
                _holdsStore = false;
                return;
            }

            // The offer keeps other members from creating a store between the withdrawal of the host and the start of this server.
            await OfferAsync(new AnnouncedServer(_node.Self, "", 0)).ConfigureAwait(false);
            var stream = await _node.OpenStreamAsync(host, StoreMove.Service, isAnswer: false, _stopping.Token).ConfigureAwait(false);
            await StoreMove.ReceiveAsync(stream, _options.DataDirectory, _stopping.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            LogMoveFailed(_log, _node.Self.ToString(), exception.Message);
            _holdsStore = false;
            await WithdrawAsync().ConfigureAwait(false);
            return;
        }
        finally
        {
            _isReceiving = false;
        }

        LogStoreMoved(_log, host.ToString(), _node.Self.ToString());
        (_isDesignated, _isPinned) = (true, !StoreMove.IsAutomatic(request));

        // Until the withdrawal of the former host arrives, the election would hand the store back to it.
        for (var changed = _link.Announced.Next; MeshHosting.Of(_node).Servers.Any(server => server.Host == host); changed = _link.Announced.Next)
        {
            await PauseAsync(changed, _retryPause).ConfigureAwait(false);
        }
    }

    [LoggerMessage(3217, LogLevel.Information, "The durable messages have moved from {Former} to {Host}")]
    private static partial void LogStoreMoved(ILogger logger, string former, string host);

    [LoggerMessage(3218, LogLevel.Warning, "Moving the durable messages to {Host} failed: {Why}")]
    private static partial void LogMoveFailed(ILogger logger, string host, string why);

    [LoggerMessage(3219, LogLevel.Warning, "An operator has given up the former host of durable messages. This node hosts them from now on")]
    private static partial void LogTakesOver(ILogger logger);

    private sealed record MoveRequest(MemberId Target, bool IsAutomatic)
    {
        public TaskCompletionSource<string> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Fail(string why)
        {
            // No caller would observe the exception of an automatic move.
            if (!IsAutomatic)
            {
                Result.TrySetException(Refused(why));
            }
        }
    }
}
