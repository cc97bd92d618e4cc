using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Client;

/// <summary>Maintains the connection to one server, and sends requests on it. Thread-safe.</summary>
/// <param name="servers">All servers of the client.</param>
/// <param name="options">The settings, with the address of this server.</param>
/// <param name="slots">Limits the outstanding requests to all servers.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore has nothing to release unless its wait handle is used.")]
internal sealed partial class ServerLink(ServerSet servers, IggyClientOptions options, SemaphoreSlim slots)
{
    /// <summary>Limit of outstanding requests to servers 0.9, which omit responses when more than 512 are outstanding.</summary>
    private const int UnansweredMax = 256;

    private readonly SemaphoreSlim _unanswered = new(UnansweredMax);
    private readonly SemaphoreSlim _sendLock = new(1);
    private volatile IggyConnection? _connection;
    private volatile Exception? _failure;

    /// <summary>The settings, with the address of this server.</summary>
    public IggyClientOptions Options => options;

    /// <summary>Whether the settings name this server. If not, the cluster has named it.</summary>
    public bool IsConfigured { get; init; }

    /// <summary>The connection; <see langword="null"/> while there is none.</summary>
    public IggyConnection? Current => _connection is { IsOpen: true } connection ? connection : null;

    /// <summary>Whether the last connection was lost, or the last attempt has failed.</summary>
    public bool HasFailed => _failure is not null;

    /// <summary>Whether there has ever been a connection.</summary>
    public bool WasConnected => _connection is not null;

    /// <summary>Replaces the connection.</summary>
    public void Use(IggyConnection connection) => (_failure, _connection) = (null, connection);

    /// <summary>Returns the connection.</summary>
    /// <exception cref="IggyException">There is none.</exception>
    public IggyConnection Connection() => Current ?? throw IggyException.NotConnected($"Not connected to {options}: {_failure?.Message ?? "the attempt is still in progress"}", _failure);

    /// <summary>Sends a request once.</summary>
    /// <param name="connection">The connection to this server.</param>
    /// <param name="command">The command.</param>
    /// <param name="body">The payload.</param>
    /// <param name="number">The request number; 0 for the next one.</param>
    /// <param name="deadline">The deadline, in clock ticks.</param>
    /// <param name="cancellationToken">Stops waiting for the response.</param>
    /// <returns>A successful response, which the caller must return.</returns>
    /// <exception cref="IggyException">The server rejected the request or did not respond.</exception>
    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    public async ValueTask<ResponseLease> CallAsync<TBody>(IggyConnection connection, IggyCommand command, TBody body, ulong number, long deadline, CancellationToken cancellationToken)
        where TBody : struct, IRequestBody
    {
        await slots.EnterAsync(command, options.Time, deadline, cancellationToken).ConfigureAwait(false);
        try
        {
            while (connection.IsFull)
            {
                await WaitForRoomAsync(connection, command, deadline, cancellationToken).ConfigureAwait(false);
            }

            var response = connection.Dialect.Messages.SendsOneAtATime
                ? await CallExclusivelyAsync(connection, command, body, number, deadline, cancellationToken).ConfigureAwait(false)
                : await connection.CallAsync(command, body, number, deadline, cancellationToken).ConfigureAwait(false);
            return response.OrThrow(command);
        }
        finally
        {
            slots.Release();
        }
    }

    /// <summary>
    /// Sends to servers 0.9, one send at a time. These servers omit responses to sends in quick succession and give all of them the
    /// same number: with two outstanding sends, the client could confirm the wrong one. If a response does not arrive, the
    /// connection is closed, so that a late response is not matched to the next send.
    /// </summary>
    private async ValueTask<ResponseLease> CallExclusivelyAsync<TBody>(IggyConnection connection, IggyCommand command, TBody body, ulong number, long deadline, CancellationToken cancellationToken)
        where TBody : struct, IRequestBody
    {
        var isSend = command == IggyCommand.SendMessages;
        var limit = isSend ? _sendLock : _unanswered;
        await limit.EnterAsync(command, options.Time, deadline, cancellationToken).ConfigureAwait(false);
        try
        {
            return await connection.CallAsync(command, body, number, deadline, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure) when (isSend && failure is OperationCanceledException or IggyException { Failure: IggyFailure.DeadlinePassed, MayHaveTakenEffect: true })
        {
            connection.Fail(new TimeoutException("A send was not answered, and a late response could be matched to the next send."));
            throw;
        }
        finally
        {
            limit.Release();
        }
    }

    private async ValueTask WaitForRoomAsync(IggyConnection connection, IggyCommand command, long deadline, CancellationToken cancellationToken)
    {
        try
        {
            await connection.RoomAsync().WaitAsync(options.Time.TimeLeft(deadline), options.Time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw IggyException.Late(command, written: false);
        }
    }
}
