using System.Formats.Tar;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Hosting.Core;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Hosting;

/// <content>What operators and the stop of the node ask of the host: back the store up, move it to another node, and replace a lost host.</content>
internal sealed partial class IggyHost
{
    private static readonly TimeSpan _takeOverTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The answer to the move of an operator. Guarded by the lock.</summary>
    private TaskCompletionSource<string>? _move;

    /// <summary>Says that the store that this node serves has lost files; <see langword="null"/> if that is not known.</summary>
    public string? Loss => _server?.Storage.Loss;

    /// <inheritdoc cref="HostCore.HasPendingMove"/>
    public bool HasPendingMove => Decide(core => core.HasPendingMove(_candidacy.Current, MeshHosting.Of(_node)));

    private bool IsAnnounced => Decide(static core => core.IsAnnounced);

    /// <summary>Returns a function that writes a backup of the store.</summary>
    /// <exception cref="ChannelException">This node is not the host, or its store has lost files.</exception>
    public Func<Stream, CancellationToken, Task> PrepareBackup()
    {
        var store = _server?.Storage ?? throw NotHost();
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
        if (target == _node.Self || Find(target)?.Status != MemberStatus.Alive)
        {
            throw Refused($"{target} is not another live member");
        }

        var move = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (!_core.IsAnnounced)
            {
                throw NotHost();
            }

            _move = _core.MoveTarget.IsDefault ? move : throw Refused($"the store is already moving to {_core.MoveTarget}");
            _core.Move(target);
        }

        _link.Announced.Raise();
        return move.Task.WaitAsync(cancellationToken);
    }

    /// <summary>Makes this node the host without waiting for the former one. It serves its own store, or an empty one.</summary>
    /// <exception cref="ChannelException">A live member hosts, or the server did not start.</exception>
    public async Task TakeOverAsync(CancellationToken cancellationToken)
    {
        if (MeshHosting.Of(_node).Servers.FirstOrDefault(static server => server.IsAnnounced || !server.IsOpen) is { } present)
        {
            var advice = present.IsAnnounced ? "To move them, use: chirps iggy move" : "If its server cannot start, repair its store or stop that node";
            throw Refused($"{present.Host} is alive and hosts the durable messages. {advice}");
        }

        if (IsAnnounced)
        {
            return;
        }

        if (ConfiguredMember.Find(_node) is { IsLive: true } && _link.Misconfiguration is { } misconfiguration)
        {
            throw Refused(misconfiguration);
        }

        LogTakesOver(_log);
        Tell(static core => core.TakeOver());
        _link.Announced.Raise();
        var started = _time.GetTimestamp();
        for (var changed = _link.Announced.Next; !IsAnnounced; changed = _link.Announced.Next)
        {
            if (_time.GetElapsedTime(started) > _takeOverTimeout)
            {
                throw Refused($"the server has not started within {_takeOverTimeout.TotalSeconds} s. The node continues to try, and its log says why");
            }

            await Waits.ForAnyAsync([changed], HostCore.ShortPause, _time, cancellationToken).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Warns if this node is about to stop with the store, and the members that stay cannot replace it.</summary>
    public void WarnIfAbandoning()
    {
        if (IsAnnounced && HostPlacement.Abandons(_candidacy.Current, MeshHosting.Of(_node)))
        {
            LogAbandons(_log);
        }
    }

    private static ChannelException Refused(string why) => new(ChannelFault.Refused, why);

    private ChannelException NotHost() => Refused(_link.Host.IsDefault || _link.Host == _node.Self
        ? "this node does not serve durable messages to the mesh"
        : $"{_link.Host} hosts the durable messages: select that node with --node");

    /// <summary>Answers the move of an operator, if there is one.</summary>
    private void EndMove(Action<TaskCompletionSource<string>> answer)
    {
        lock (_gate)
        {
            if (_move is { } move)
            {
                _move = null;
                answer(move);
            }
        }
    }

    [LoggerMessage(3219, LogLevel.Warning, "An operator has given up the former host of durable messages. This node hosts them from now on")]
    private static partial void LogTakesOver(ILogger logger);

    [LoggerMessage(
        3299,
        LogLevel.Warning,
        "This node stops with the store, and the other members have only temporary disks. Channels pause until it returns. To avoid that, run 'chirps iggy move NODE' before the stop")]
    private static partial void LogAbandons(ILogger logger);
}
