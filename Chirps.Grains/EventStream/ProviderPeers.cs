using System.Globalization;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Requests;

namespace Chirps.Grains.EventStream;

/// <summary>The running silos of all clusters that share a provider's channel, as the mesh knows them, and the requests between them. Thread-safe.</summary>
internal sealed class ProviderPeers(DeliveryServices services)
{
    private const int PollMilliseconds = 50;

    private static readonly TimeSpan _gossipTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _syncTimeout = TimeSpan.FromSeconds(30);

    private readonly string _topic = $"chirps.streams/{DerivedId.Of(services.Channel):N}";
    private readonly string _key = $"{ReservedKeys.StreamProviders}{DerivedId.Of(services.Channel):N}";
    private readonly Lock _gate = new();
    private volatile View _view = new([], [], long.MinValue);
    private volatile bool _isWithdrawn;
    private long _announcedRun;

    public View Current => Environment.TickCount64 < _view.Until ? _view : Read();

    /// <summary>Whether this silo does the work that one is enough for.</summary>
    public bool IsFirst => Array.TrueForAll(Current.Silos, silo => string.CompareOrdinal(silo.Node.ToString(), services.Node.Self.ToString()) > 0);

    /// <summary>Announces this silo, and waits for a moment until the announcements of the others have arrived.</summary>
    public async Task JoinAsync(CancellationToken cancellationToken)
    {
        var node = services.Node;
        await AnnounceAsync(cancellationToken);
        await UntilAsync(() => node.Joined.IsCompleted && node.Membership.Members.All(member => !member.IsPresent || node.ClusterState.Of(member.Id) is not null), cancellationToken);
        _ = Read();
    }

    /// <summary>Announces this silo unless that is up to date. The run of its cluster falls when it learns of a silo that has started earlier.</summary>
    public async Task AnnounceAsync(CancellationToken cancellationToken)
    {
        var run = services.Table.Run;
        if (run != _announcedRun && !_isWithdrawn)
        {
            await services.Node.SetReservedAsync(_key, Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{run} {services.Cluster}")), cancellationToken);
            _announcedRun = run;
        }
    }

    public void Listen() => services.Node.Requests.Respond(_topic, Take, isAnnounced: false);

    public void Withdraw()
    {
        _isWithdrawn = true;
        Task.Run(() => services.Node.DeleteReservedAsync(_key, CancellationToken.None)).Ignore();
    }

    /// <summary>Makes the other silos notice this one, read the log, and store what it lacks. One that does not answer does all that by itself later.</summary>
    public Task SyncOthersAsync(CancellationToken cancellationToken)
        => Task.WhenAll(Current.Silos.Select(async silo => (await services.Node.Requests.AskAsync(silo.Node, _topic, default, _syncTimeout, cancellationToken)).Dispose()));

    /// <summary>Lets a silo of another cluster make a call, and returns or throws its result.</summary>
    public async Task<object?> ForwardAsync(string cluster, ForwardedCall call, CancellationToken cancellationToken)
    {
        var silos = Array.FindAll(Current.Silos, silo => silo.Cluster == cluster);
        var target = silos.Length > 0 ? silos[Random.Shared.Next(silos.Length)].Node : throw new SiloUnavailableException($"Cluster '{cluster}' has stopped.");
        var timeout = TimeSpan.FromSeconds(Math.Clamp(services.Messaging.ResponseTimeout.TotalSeconds + 5, 5, TimeSpan.SecondsPerDay));
        using var answer = await services.Node.Requests.AskAsync(target, _topic, services.Serializer.SerializeToArray(call), timeout, cancellationToken);
        if (answer.Outcome != RequestOutcome.Answered)
        {
            var text = $"Node {target} of cluster '{cluster}' did not confirm the call to the subscriber: {answer.Outcome}.";
            throw answer.Outcome == RequestOutcome.DeadlinePassed ? new TimeoutException(text) : new SiloUnavailableException(text);
        }

        var result = services.Serializer.Deserialize<object?>(answer.Body);
        return result is Exception failure ? throw failure : result;
    }

    private static async Task UntilAsync(Func<bool> isKnown, CancellationToken cancellationToken)
    {
        for (var waited = 0; waited < _gossipTimeout.TotalMilliseconds && !isKnown(); waited += PollMilliseconds)
        {
            await Task.Delay(PollMilliseconds, cancellationToken);
        }
    }

    private bool Take(InboundRequest request)
    {
        if (_isWithdrawn)
        {
            request.RefuseLater();
            return true;
        }

        Task.Run(async () => request.Answer(RequestKind.Answer, Serialize(await AnswerAsync(request)))).Ignore();
        return true;
    }

    private byte[] Serialize(object? result)
    {
        try
        {
            return services.Serializer.SerializeToArray(result);
        }
        catch (Exception exception)
        {
            var failure = result as Exception ?? exception;
            return services.Serializer.SerializeToArray<object>(new InvalidOperationException($"{failure.GetType()}: {failure.Readable().Message}"));
        }
    }

    private async Task<object?> AnswerAsync(InboundRequest request)
    {
        try
        {
            if (!request.Body.IsEmpty)
            {
                return await services.Calls.RunAsync(services.Serializer.Deserialize<ForwardedCall>(request.Body), request.Abandoned).WaitAsync(services.Stopping);
            }

            await UntilAsync(() => Array.Exists(Read().Silos, silo => silo.Node == request.Message.From), request.Abandoned);
            await services.Registry.WriteAsync([], request.Abandoned);
            return null;
        }
        catch (Exception exception)
        {
            return _isWithdrawn ? new SiloUnavailableException($"Node {services.Node.Self} is stopping.") : exception;
        }
    }

    private View Read()
    {
        lock (_gate)
        {
            var (node, silos) = (services.Node, new List<Silo>());
            foreach (var state in node.ClusterState.Where(state => state.Owner != node.Self && node.Membership.TryGet(state.Owner, out var member) && member.IsPresent))
            {
                if (state.Find(_key) is { } entry && Encoding.UTF8.GetString(entry.Value.Span).Split(' ', 2) is [var text, var cluster] && long.TryParse(text, out var run))
                {
                    silos.Add(new Silo(state.Owner, cluster, run));
                }
            }

            ClusterRun[] others = [.. silos.OrderBy(static silo => silo.Run).ExceptBy([services.Cluster], static silo => silo.Cluster).Select(static silo => new ClusterRun(silo.Cluster, silo.Run))];
            return _view = new View([.. silos], others.SequenceEqual(_view.OtherClusters) ? _view.OtherClusters : others, Environment.TickCount64 + PollMilliseconds);
        }
    }

    internal sealed record Silo(MemberId Node, string Cluster, long Run);

    /// <param name="Silos">The other silos.</param>
    /// <param name="OtherClusters">The other clusters with their runs, oldest first. It is the same object until they change.</param>
    /// <param name="Until">When it must be read again.</param>
    internal sealed record View(Silo[] Silos, ClusterRun[] OtherClusters, long Until);
}
