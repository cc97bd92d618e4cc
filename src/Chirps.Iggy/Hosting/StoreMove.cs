using System.Formats.Tar;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded;
using Chirps.Node;

namespace Chirps.Iggy.Backend;

/// <summary>Transfers the files of a store from its host to another node, so that offsets and progress stay the same.</summary>
/// <remarks>
/// The host names the target in its key-values, and the target opens a stream to it. The host writes an archive: most messages while it still serves, the rest after its server has stopped. The
/// target confirms that it has the store. The host gives the store up and writes a last entry, and the target installs the store and confirms again. So only one of them serves it.
/// </remarks>
internal sealed class StoreMove : IAsyncDisposable
{
    /// <summary>The key with the name of the target, followed by a text that differs for each request.</summary>
    private const string Key = "chirps/iggy/move";

    private const string Service = "chirps.store";
    private const string CommitName = "commit";

    private static readonly TimeSpan _answerTimeout = TimeSpan.FromSeconds(15);

    private readonly Stream _stream;
    private readonly ArchiveWriter _archive;

    private StoreMove(Stream stream, string directory) => (_stream, _archive) = (stream, new ArchiveWriter(new TarWriter(stream, leaveOpen: true), directory));

    /// <summary>On the host: asks a node to take the store, and waits for its stream.</summary>
    /// <exception cref="IOException">It did not answer.</exception>
    public static async Task<StoreMove> RequestAsync(INodeContext node, MemberId target, string directory, CancellationToken cancellationToken)
    {
        var opened = new TaskCompletionSource<Stream>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listener = node.Listen(Service, stream => stream.Peer == target && opened.TrySetResult(stream));
        await node.SetReservedAsync(Key, Encoding.UTF8.GetBytes($"{target} {Guid.NewGuid():N}"), cancellationToken).ConfigureAwait(false);
        await ((Task)opened.Task).WaitAsync(_answerTimeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var isLate = opened.TrySetCanceled(CancellationToken.None);
        await node.DeleteReservedAsync(Key, cancellationToken).ConfigureAwait(false);
        return isLate
            ? throw new IOException($"it did not answer within {_answerTimeout.TotalSeconds} s. It needs version 0.4 or later, no Backends:Iggy:Url, and Backends:Iggy:Host = true")
            : new StoreMove(await opened.Task.ConfigureAwait(false), directory);
    }

    /// <summary>Returns the request of a host to this node; <see langword="null"/> if there is none.</summary>
    public static string? FindRequest(INodeContext node, MemberId host)
    {
        var entry = MeshHosting.StatesOf(node).FirstOrDefault(state => state.Owner == host)?.Find(Key);
        var request = entry is { } found ? Encoding.UTF8.GetString(found.Value.Span) : "";
        return request.StartsWith($"{node.Self} ", StringComparison.Ordinal) ? request : null;
    }

    /// <summary>On the target: receives the store and installs it.</summary>
    /// <exception cref="IOException">The transfer failed, or the host has kept its store.</exception>
    /// <exception cref="InvalidDataException">The store is incomplete, or of a newer version.</exception>
    public static async Task ReceiveAsync(INodeContext node, MemberId host, string directory, CancellationToken cancellationToken)
    {
        var stream = await node.OpenStreamAsync(host, Service, isAnswer: false, cancellationToken).ConfigureAwait(false);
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

    /// <summary>Tells the target to serve the store, and waits until it has installed it.</summary>
    public async Task CommitAsync(CancellationToken cancellationToken)
    {
        await _archive.WriteAsync(CommitName, [], cancellationToken).ConfigureAwait(false);
        await ConfirmedAsync(cancellationToken).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => _stream.DisposeAsync();

    private async Task ConfirmedAsync(CancellationToken cancellationToken)
    {
        if (await _stream.ReadAsync(new byte[1], cancellationToken).ConfigureAwait(false) == 0)
        {
            throw new IOException("that node has ended the transfer, and its log says why");
        }
    }
}
