using System.Formats.Tar;
using System.Text;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Hosting.Core;
using Chirps.Node;

namespace Chirps.Iggy.Hosting;

/// <summary>Transfers the files of a store from its host to another node, so that offsets and progress stay the same.</summary>
/// <remarks>
/// The host names the target in its key-values, and the target opens a stream to it. The host writes an archive: most messages while it still serves, the rest after its server has stopped. The
/// target confirms that it has the store. The host gives the store up and writes a last entry, and the target installs the store and confirms again. So only one of them serves it.
/// </remarks>
internal sealed class StoreMove : IAsyncDisposable
{
    public const string Service = "chirps.store";

    /// <summary>The key with the name of the target, followed by a text that differs for each request.</summary>
    private const string Key = "chirps/iggy/move";

    private const string AutomaticSuffix = " automatic";
    private const string CommitName = "commit";

    private static readonly TimeSpan _answerTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan _checkPause = TimeSpan.FromMilliseconds(100);

    private readonly Stream _stream;
    private readonly ArchiveWriter _archive;
    private readonly string _directory;

    public StoreMove(Stream stream, string directory) => (_stream, _directory, _archive) = (stream, directory, new ArchiveWriter(new TarWriter(stream, leaveOpen: true), directory));

    /// <summary>On the host: asks a node to take the store, and waits for its stream.</summary>
    /// <exception cref="IOException">It did not answer.</exception>
    public static async Task<StoreMove> RequestAsync(INodeContext node, MemberId target, bool isAutomatic, string directory, CancellationToken cancellationToken)
    {
        var opened = new TaskCompletionSource<Stream>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listener = node.Listen(Service, stream => stream.Peer == target && opened.TrySetResult(stream));
        var suffix = isAutomatic ? AutomaticSuffix : "";
        await node.SetReservedAsync(Key, Encoding.UTF8.GetBytes($"{target} {Guid.NewGuid():N}{suffix}"), cancellationToken).ConfigureAwait(false);
        for (var waited = TimeSpan.Zero; waited < _answerTimeout && !opened.Task.IsCompleted && Stays(node, target); waited += _checkPause)
        {
            await ((Task)opened.Task).WaitAsync(_checkPause, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var isLate = opened.TrySetCanceled(CancellationToken.None);
        await node.DeleteReservedAsync(Key, cancellationToken).ConfigureAwait(false);
        if (!isLate)
        {
            return new StoreMove(await opened.Task.ConfigureAwait(false), directory);
        }

        throw new IOException(Stays(node, target)
            ? $"it did not answer within {_answerTimeout.TotalSeconds} s. It needs version 0.4 or later, no Backends:Iggy:Url, and Backends:Iggy:Host = true"
            : "it is stopping, or has stopped");
    }

    /// <summary>Returns the request of a host to this node; <see langword="null"/> if there is none.</summary>
    public static MoveRequest? FindRequest(INodeContext node, MemberId host)
    {
        var entry = node.LiveStates().FirstOrDefault(state => state.Owner == host)?.Find(Key);
        var request = entry is { } found ? Encoding.UTF8.GetString(found.Value.Span) : "";
        return request.StartsWith($"{node.Self} ", StringComparison.Ordinal) ? new MoveRequest(host, request, request.EndsWith(AutomaticSuffix, StringComparison.Ordinal)) : null;
    }

    /// <summary>On the target: receives the store and installs it.</summary>
    /// <exception cref="IOException">The transfer failed, or the host has kept its store.</exception>
    /// <exception cref="InvalidDataException">The store is incomplete, or of a newer version.</exception>
    public static async Task ReceiveAsync(Stream stream, string directory, CancellationToken cancellationToken)
    {
        await using var closed = stream.ConfigureAwait(false);
        using var tar = new TarReader(stream, leaveOpen: true);
        try
        {
            await StoreFiles.ExtractAsync(tar, directory, ConfirmAsync, cancellationToken).ConfigureAwait(false);
            await ConfirmAsync().ConfigureAwait(false);
            if (await tar.GetNextEntryAsync(copyData: false, cancellationToken).ConfigureAwait(false) is not { Name: CommitName })
            {
                throw new IOException("The host has kept its store.");
            }

            StoreFiles.Install(directory);
        }
        finally
        {
            StoreFiles.DeleteExtracted(directory);
        }

        try
        {
            await ConfirmAsync().ConfigureAwait(false);
        }
        catch (IOException)
        {
            // The host has given the store up, and sees that this node serves it.
        }

        Task ConfirmAsync() => stream.WriteAsync(new byte[1], cancellationToken).AsTask();
    }

    /// <summary>Sends the messages that are stored so far, and waits until the target has them on disk. The server may run.</summary>
    public async Task SendMessagesAsync(Storage store, CancellationToken cancellationToken)
    {
        await _archive.WriteMessagesAsync(store.State, cancellationToken).ConfigureAwait(false);
        await _archive.WriteAsync(StoreFiles.CheckpointName, [], cancellationToken).ConfigureAwait(false);
        await ConfirmedAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Sends the rest, and waits until the target has all of it on disk. The server must have stopped.</summary>
    public async Task SendRestAsync(Storage store, CancellationToken cancellationToken)
    {
        await _archive.WriteStoreAsync(store, cancellationToken).ConfigureAwait(false);
        await ConfirmedAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Gives the store up, tells the target to serve it, and waits until that has installed it.</summary>
    /// <param name="moved">The record that names the target. Once it is written, this node serves the store again only if the target is alive and does not.</param>
    /// <param name="withdraw">Withdraws the announcement of this node's server.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The folder in which this node keeps its copy.</returns>
    public async Task<string> CommitAsync(HostingRecord moved, Func<Task> withdraw, CancellationToken cancellationToken)
    {
        moved.Write(_directory);
        await withdraw().ConfigureAwait(false);
        await _archive.WriteAsync(CommitName, [], cancellationToken).ConfigureAwait(false);
        await ConfirmedAsync(cancellationToken).ConfigureAwait(false);
        return StoreFiles.Retire(_directory)!;
    }

    public ValueTask DisposeAsync() => _stream.DisposeAsync();

    private static bool Stays(INodeContext node, MemberId member)
        => node.Membership.TryGet(member, out var known) && known.IsPresent && HostCandidate.Read(node.ClusterState.Of(member))?.IsStopping != true;

    private async Task ConfirmedAsync(CancellationToken cancellationToken)
    {
        if (await _stream.ReadAsync(new byte[1], cancellationToken).ConfigureAwait(false) == 0)
        {
            throw new IOException("that node has ended the transfer, and its log says why");
        }
    }
}
