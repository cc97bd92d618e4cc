using System.Runtime.CompilerServices;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Client;

/// <summary>Maintains one connection to a server: connects, logs in, rejoins consumer groups, sends pings, and reconnects after a loss.</summary>
internal sealed partial class ClientCore : IAsyncDisposable
{
    private const int PooledRequests = 4096;

    /// <summary>Limit of outstanding requests to servers 0.9, which omit responses when more than 512 are outstanding.</summary>
    private const int UnansweredMax = 256;

    /// <summary>The longest wait that .NET timers support.</summary>
    private static readonly TimeSpan _waitMax = TimeSpan.FromMilliseconds(int.MaxValue);

    private readonly Lock _gate = new();
    private readonly ILogger _logger;
    private readonly SemaphoreSlim _slots;
    private readonly SemaphoreSlim _unanswered = new(UnansweredMax);
    private readonly PendingPool _pool = new(PooledRequests);
    private readonly CancellationTokenSource _stop = new();

    // The server binds memberships to a connection. The client rejoins these groups on each new connection before it publishes it to callers.
    private readonly List<GroupTarget> _groups = [];

    // What callers await while there is no connection. Replaced after each lost connection and each rejected login.
    private TaskCompletionSource<IggyConnection> _ready = NewReady();

    private volatile IggyConnection? _current;
    private volatile Exception? _lastFailure;
    private Task? _supervising;

    // The dialect of the last login, to avoid detecting it again. Cleared after a failure, because another server version may have started.
    private IIggyDialect? _known;

    private long _logins;
    private bool _isClosed;

    /// <summary>Creates a client that connects on the first call.</summary>
    public ClientCore(IggyClientOptions options)
    {
        Options = options;
        _logger = options.Logger;
        _slots = new SemaphoreSlim(options.OutstandingMax);
    }

    /// <summary>The settings.</summary>
    public IggyClientOptions Options { get; }

    /// <summary>Held during a send if only one may be outstanding, see <see cref="Protocol.Dialects.IMessageCodec.SendsInTurn"/>.</summary>
    public SemaphoreSlim SendTurn { get; } = new(1);

    /// <summary>The current connection, or <see langword="null"/>.</summary>
    public IggyConnection? Current => _current;

    /// <summary>The reason for the last failed or lost connection.</summary>
    public Exception? LastFailure => _lastFailure;

    /// <summary>Number of successful logins.</summary>
    public long Logins => Volatile.Read(ref _logins);

    /// <summary>Returns the deadline of a call that starts now, in clock ticks. Timeouts are capped at what .NET timers support (24 days).</summary>
    public long DeadlineIn(TimeSpan timeout) => Options.Time.GetTimestamp() + (long)(Math.Min(timeout.TotalSeconds, _waitMax.TotalSeconds) * Options.Time.TimestampFrequency);

    /// <summary>Returns the current connection, or waits for the next one.</summary>
    /// <exception cref="IggyException">There was no connection by the deadline, or the server rejected the login.</exception>
    public ValueTask<IggyConnection> ConnectionAsync(long deadline, CancellationToken cancellationToken)
        => _current is { } current ? new ValueTask<IggyConnection>(current) : WaitReadyAsync(deadline, cancellationToken);

    /// <summary>Sends a request on the current or the next connection. If it was certainly not sent, it is repeated on the following one.</summary>
    /// <param name="command">The command.</param>
    /// <param name="body">The payload.</param>
    /// <param name="deadline">The deadline, in clock ticks.</param>
    /// <param name="cancellationToken">Stops waiting for the response.</param>
    /// <param name="failsAtOnce">Whether to fail immediately if there is no connection.</param>
    /// <returns>A successful response, which the caller must return.</returns>
    /// <exception cref="IggyException">The server rejected the request or did not respond.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ResponseLease> CallAsync<TBody>(IggyCommand command, TBody body, long deadline, CancellationToken cancellationToken, bool failsAtOnce = false)
        where TBody : struct, IRequestBody
    {
        if (!_slots.Wait(0, CancellationToken.None) && !await _slots.WaitAsync(TimeLeft(deadline), cancellationToken).ConfigureAwait(false))
        {
            throw IggyException.Late(command, written: false);
        }

        ResponseLease response;
        try
        {
            response = await CallOnceAsync(command, body, deadline, failsAtOnce, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _slots.Release();
        }

        if (command == IggyCommand.SendMessages && response.Status == IggyStatus.Ok && _obstacle is not null)
        {
            _obstacle = null;
        }

        if (response.Status != IggyStatus.Ok)
        {
            if (response.Status == IggyStatus.TransientNotAccepted)
            {
                SeekLeader();
            }

            response.Return();
            throw IggyException.Refused(command, response.Status);
        }

        return response;
    }

    /// <summary>Returns the exception for a call that does not wait for a connection.</summary>
    public IggyException NotConnected() => IggyException.NotConnected($"Not connected to {At}.", _lastFailure);

    /// <summary>Returns the time until a deadline; zero if it has passed.</summary>
    public TimeSpan TimeLeft(long deadline)
    {
        var left = Options.Time.GetElapsedTime(Options.Time.GetTimestamp(), deadline);
        return left < TimeSpan.Zero ? TimeSpan.Zero : left;
    }

    /// <summary>Adds a group to rejoin after each login.</summary>
    public void Remember(GroupTarget group)
    {
        lock (_gate)
        {
            if (!_groups.Contains(group))
            {
                _groups.Add(group);
            }
        }
    }

    /// <summary>Whether this client has joined a group and not left it.</summary>
    public bool Remembers(GroupTarget group)
    {
        lock (_gate)
        {
            return _groups.Contains(group);
        }
    }

    /// <summary>Removes a group from those to rejoin.</summary>
    public void Forget(GroupTarget group)
    {
        lock (_gate)
        {
            _groups.Remove(group);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Task? supervising;
        lock (_gate)
        {
            supervising = _supervising;
            _isClosed = true;
            _ready.TrySetException(IggyException.NotConnected("The client is closed."));
            _ = _ready.Task.Exception;
        }

        await _stop.CancelAsync().ConfigureAwait(false);
        if (supervising is not null)
        {
            await supervising.ConfigureAwait(false);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ResponseLease> CallOnceAsync<TBody>(IggyCommand command, TBody body, long deadline, bool failsAtOnce, CancellationToken cancellationToken)
        where TBody : struct, IRequestBody
    {
        while (true)
        {
            if (failsAtOnce && _current is null)
            {
                throw NotConnected();
            }

            var connection = await ConnectionAsync(deadline, cancellationToken).ConfigureAwait(false);
            if (connection.IsFull)
            {
                await RoomAsync(connection, command, deadline, cancellationToken).ConfigureAwait(false);
                continue;
            }

            var isCounted = connection.Dialect.Messages.SendsInTurn;
            if (isCounted && !await _unanswered.WaitAsync(TimeLeft(deadline), cancellationToken).ConfigureAwait(false))
            {
                throw IggyException.Late(command, written: false);
            }

            try
            {
                return await connection.CallAsync(command, body, deadline, cancellationToken).ConfigureAwait(false);
            }
            catch (IggyException failure) when (failure is { Failure: IggyFailure.ConnectionLost, MayHaveTakenEffect: false })
            {
                Withdraw(connection);
            }
            finally
            {
                _ = isCounted ? _unanswered.Release() : 0;
            }
        }
    }

    private async ValueTask RoomAsync(IggyConnection connection, IggyCommand command, long deadline, CancellationToken cancellationToken)
    {
        try
        {
            await connection.RoomAsync().WaitAsync(TimeLeft(deadline), Options.Time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw IggyException.Late(command, written: false);
        }
    }

    private async ValueTask<IggyConnection> WaitReadyAsync(long deadline, CancellationToken cancellationToken)
    {
        Task<IggyConnection> ready;
        lock (_gate)
        {
            if (_isClosed)
            {
                throw IggyException.NotConnected("The client is closed.");
            }

            _supervising ??= Task.Run(() => LoopGuard.RunAsync("The connection to the Iggy server", _ => SuperviseAsync(), _logger, Options.Time, _stop.Token), CancellationToken.None);
            ready = _ready.Task;
        }

        try
        {
            return await ready.WaitAsync(TimeLeft(deadline), Options.Time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw IggyException.NotConnected($"Could not connect to {At} in time: {_lastFailure?.Message ?? "the attempt is still in progress"}", _lastFailure);
        }
        catch (IggyException refused)
        {
            // Each waiting call gets its own exception object.
            throw new IggyException(refused.Failure, refused.Status, mayHaveTakenEffect: false, refused.Message, refused);
        }
    }

    private static TaskCompletionSource<IggyConnection> NewReady() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
