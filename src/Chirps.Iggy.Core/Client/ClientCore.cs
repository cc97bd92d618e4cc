using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Client;

/// <summary>
/// Sends each request to the server that is responsible for it: the primary of its partition, the leader, or any. Repeats it as
/// <see cref="RetryPolicy"/> decides. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The owner disposes the servers, and a semaphore has nothing to release unless its wait handle is used.")]
internal sealed partial class ClientCore
{
    /// <summary>How long a call that does not wait for absent servers is repeated while it has had no effect. The planned move of a primary takes less.</summary>
    private static readonly TimeSpan _moveTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan _limitWarningInterval = TimeSpan.FromMinutes(1);

    private readonly RouteTable _routes;
    private readonly SearchOffset _search;

    // Since 0.9, Iggy accepts one metadata change of a session at a time, and none with a lower number than the last.
    private readonly SemaphoreSlim _changeLock = new(1);

    private long _nextLimitWarning = long.MinValue;

    /// <summary>Creates a client that connects on the first call.</summary>
    public ClientCore(IggyClientOptions options)
    {
        Options = options;
        Servers = new ServerSet(options);
        _search = new SearchOffset(this);
        _routes = new RouteTable(Servers, _search, options.Time);
    }

    /// <summary>The settings.</summary>
    public IggyClientOptions Options { get; }

    /// <summary>The servers and their connections.</summary>
    public ServerSet Servers { get; }

    /// <summary>Removes what the client has recorded at the servers, and closes its connections.</summary>
    public async ValueTask CloseAsync()
    {
        if (Servers.Current is not null)
        {
            await _search.RemoveRecordsAsync().ConfigureAwait(false);
        }

        await Servers.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Returns the primary in the last route of a partition.</summary>
    public ServerLink? LastPrimaryOf(RouteRequest partition) => _routes.Of(partition).Route?.Primary;

    /// <inheritdoc cref="Route.Doubt"/>
    public void DoubtPrimaryOf(RouteRequest partition) => _routes.Of(partition).Route?.Doubt();

    /// <summary>Sends a request.</summary>
    /// <returns>A successful response, which the caller must return.</returns>
    /// <exception cref="IggyException">The servers rejected the request or did not respond.</exception>
    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    public async ValueTask<ResponseLease> CallAsync<TBody>(IggyCall call, TBody body, CancellationToken cancellationToken)
        where TBody : struct, IRequestBody
    {
        var any = await Servers.ConnectionAsync(call.Deadline, call.FailsAtOnce, cancellationToken).ConfigureAwait(false);
        var (kind, traits, partition) = (call.Kind, Servers.TraitsOf(any), PartitionOf(call, any));
        var giveUpAt = call.FailsAtOnce && traits.IsReplicated ? Math.Min(call.Deadline, Options.Time.DeadlineIn(_moveTimeout)) : call.Deadline;
        var gate = LockOf(call, partition, traits);
        if (gate is not null)
        {
            await gate.EnterAsync(call.Command, Options.Time, giveUpAt, cancellationToken).ConfigureAwait(false);
        }

        // A write that may have taken effect. A refusal concerns only one attempt, so it stays open until a repeat succeeds.
        WriteId? open = null;
        var isOffsetOpen = false; // the same for an offset on Iggy 0.9, whose repeats have no identity
        try
        {
            var (server, isOutdated) = (Servers.Default, false);
            IggyException? refusal = null; // of the previous attempt
            for (var repeats = 0; ; repeats = Math.Min(repeats + 1, RetryPolicy.RepeatsCounted))
            {
                Route? route = null;
                WriteId? write = null;
                IggyException failure;
                try
                {
                    var deadline = open is null ? giveUpAt : call.Deadline;
                    if (partition is not null)
                    {
                        route = await _routes.FindAsync(partition, server, mayGuess: kind == RequestEffect.PartitionWrite, deadline, cancellationToken).ConfigureAwait(false);
                        server = route.Primary;
                    }
                    else if (traits.IsCluster && NeedsLeader(call, any))
                    {
                        server = await FindLeaderAsync(server, isOutdated, deadline, cancellationToken).ConfigureAwait(false);
                    }

                    var connection = server.Connection();
                    write = IdOf(call.Command, kind, traits, connection, open);
                    var context = route is null || call.Command == IggyCommand.GetTopic ? default : route.Answer.Context;
                    var response = server.CallAsync(connection, call.Command, new RoutedBody<TBody>(body, context), write?.Number ?? 0, call.Deadline, cancellationToken);
                    if (!traits.IsReplicated)
                    {
                        // These servers execute overlapping writes in order.
                        gate?.Release();
                        gate = null;
                    }

                    var answer = await response.ConfigureAwait(false);
                    if (traits.IsIggy09 && kind is RequestEffect.PartitionWrite or RequestEffect.OffsetWrite)
                    {
                        route?.Confirm(Options.Time);
                    }

                    return answer;
                }
                catch (IggyException late) when (late is { Failure: IggyFailure.DeadlinePassed, MayHaveTakenEffect: false } && refusal is not null)
                {
                    // The time has ended before the repeat was sent, as in the search for a primary. That must not hide the cause.
                    route?.Fail();
                    throw GiveUp(call, refusal, RetryStep.Fail);
                }
                catch (IggyException thrown)
                {
                    failure = thrown;
                }

                route?.Fail();
                refusal = failure.Status == IggyStatus.TransientNotAccepted ? failure : null;
                var step = RetryPolicy.Decide(failure, kind, traits, Servers.IsLeader(server), isDeletion: call.Command == IggyCommand.DeleteConsumerOffset);
                if (write is not null && (failure.MayHaveTakenEffect || step == RetryStep.StartAgain))
                {
                    open = failure.MayHaveTakenEffect ? write : null;
                }

                isOffsetOpen |= write is null && kind == RequestEffect.OffsetWrite && failure.MayHaveTakenEffect;
                var pause = RetryPolicy.Pause(repeats);
                var failsAtOnce = call.FailsAtOnce && open is null;
                var isInactive = failure.Failure == IggyFailure.NotConnected && server.HasFailed;
                isOutdated = isInactive || failure.Failure != IggyFailure.NotConnected; // otherwise, the first connection to the server is being opened
                if (step == RetryStep.Fail || (failsAtOnce && isInactive) || Options.Time.TimeLeft(open is null ? giveUpAt : call.Deadline) <= pause)
                {
                    throw GiveUp(call, failure, step);
                }

                await Task.Delay(pause, Options.Time, cancellationToken).ConfigureAwait(false);

                // Another version may have replaced the server.
                any = await Servers.ConnectionAsync(call.Deadline, failsAtOnce, cancellationToken).ConfigureAwait(false);
                (traits, partition, server) = (Servers.TraitsOf(any), PartitionOf(call, any), ServerToAsk(step, server));
            }
        }
        catch (IggyException failure) when ((open is not null || isOffsetOpen) && !failure.MayHaveTakenEffect)
        {
            throw failure.WithEffect(true);
        }
        finally
        {
            gate?.Release();
        }
    }

    /// <summary>Returns the identity of a write, with which the server recognizes a repeat; <see langword="null"/> if it cannot.</summary>
    /// <exception cref="IggyException">The session of the open write has ended, so a repeat might be executed twice.</exception>
    private static WriteId? IdOf(IggyCommand command, RequestEffect kind, ServerTraits traits, IggyConnection connection, WriteId? open)
    {
        if (open is { } earlier)
        {
            return earlier.Session == connection.Session ? earlier : throw IggyException.SessionEnded(command);
        }

        var isRecognized = kind switch
        {
            RequestEffect.MetadataChange => traits.KeepsSessions || traits.IsIggy09,
            RequestEffect.PartitionWrite or RequestEffect.OffsetWrite => traits.KeepsSessions,
            _ => false,
        };
        return isRecognized ? new WriteId(connection.Session, connection.Session.TakeRequestNumber()) : null;
    }

    /// <summary>Whether a request without a route must go to the leader. Classic servers do not replicate, so all requests go to the same one.</summary>
    private static bool NeedsLeader(in IggyCall call, IggyConnection connection)
        => call.Kind == RequestEffect.MetadataChange || call.IsOfMember || connection.Dialect.Kind == IggyDialect.Classic;

    /// <summary>Returns the partition of a request if it needs a route. On servers 0.9, a member is known only on its connection to the leader.</summary>
    private PartitionEntry? PartitionOf(in IggyCall call, IggyConnection connection)
    {
        var needsRoute = connection.Dialect.Messages.HasContext || (Servers.View.IsCluster && connection.Dialect.Kind == IggyDialect.Vsr && !call.IsOfMember);
        return needsRoute && call.Partition is { } target ? _routes.Of(target) : null;
    }

    /// <summary>Returns the lock that keeps later writes from passing one that is repeated.</summary>
    private SemaphoreSlim? LockOf(in IggyCall call, PartitionEntry? partition, ServerTraits traits) => call.Kind switch
    {
        RequestEffect.PartitionWrite or RequestEffect.OffsetWrite when traits.IsIggy09 && call.Partition is { } target => _routes.Of(target).WriteLock,
        RequestEffect.PartitionWrite or RequestEffect.OffsetWrite => partition?.WriteLock,
        RequestEffect.MetadataChange when traits.IsReplicated => _changeLock,
        _ => null,
    };

    private async ValueTask<ServerLink> FindLeaderAsync(ServerLink source, bool isOutdated, long deadline, CancellationToken cancellationToken)
    {
        if (isOutdated || Servers.View.Leader is null)
        {
            await Servers.RefreshAsync(source.Connection(), deadline, cancellationToken).ConfigureAwait(false);
        }

        return Servers.View.Leader ?? throw IggyException.NotConnected($"The cluster of {source.Options} has no leader.");
    }

    private ServerLink ServerToAsk(RetryStep step, ServerLink failed) => step switch
    {
        RetryStep.AskLeader => Servers.Default,
        RetryStep.AskSameServer or RetryStep.StartAgain when failed.Current is not null => failed,
        _ => Servers.After(failed),
    };

    /// <summary>Returns the error for the caller.</summary>
    private IggyException GiveUp(in IggyCall call, IggyException failure, RetryStep step)
    {
        if (step == RetryStep.AskLeader)
        {
            // Callers create what is missing, or start without an offset. They must not do so on the word of a server that may be behind.
            return IggyException.NotConnected($"The leader of the cluster did not confirm the answer of another server: {failure.Message}", failure);
        }

        if (RetryPolicy.IsMissing(failure.Status) && call.Partition is { } missing)
        {
            _routes.Remove(missing);
            _search.Forget(missing);
        }

        if (failure.Status is IggyStatus.TooManyTopics or IggyStatus.PartitionLimitReached or IggyStatus.TooManyOffsets && Options.Time.GetTimestamp() >= Volatile.Read(ref _nextLimitWarning))
        {
            Volatile.Write(ref _nextLimitWarning, Options.Time.DeadlineIn(_limitWarningInterval));
            LogLimit(Options.Logger, failure.Message);
        }

        // A single server answers like this when its disk is full, and a cluster also during every election.
        var isElection = failure is { Status: IggyStatus.TransientNotAccepted, MayHaveTakenEffect: false } && call.Command == IggyCommand.SendMessages && Servers.View.IsCluster;
        return isElection ? IggyException.Refused(call.Command, failure.Status, "The servers may be electing a primary. If this lasts, see their logs.") : failure;
    }

    [LoggerMessage(3006, LogLevel.Warning, "A limit of the Iggy server is reached, so new channels or the progress of new readers cannot be stored. Delete unused ones. {Reason}")]
    private static partial void LogLimit(ILogger logger, string reason);

    private readonly record struct WriteId(WireSession Session, ulong Number);
}
