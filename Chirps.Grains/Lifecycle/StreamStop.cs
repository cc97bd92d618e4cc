using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Chirps.Grains;

/// <summary>
/// Stops the delivery of streams before the silo stops its grains and its node leaves the mesh. Earlier events may be delivered first, within the time for work.
/// </summary>
internal sealed class StreamStop(StopPlan stop) : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly List<Action> _stops = [];
    private readonly List<Func<CancellationToken, Task>> _before = [];
    private volatile bool _hasStopped;

    /// <summary>Whether the time for deliveries is over. Any thread.</summary>
    public bool HasStopped => _hasStopped;

    public void Participate(ISiloLifecycle lifecycle)
    {
        // Stages stop in reverse order, so this one stops before the grains.
        lifecycle.Subscribe<StreamStop>(ServiceLifecycleStage.Active + 1, static _ => Task.CompletedTask, StopAsync);

        // A silo whose startup task has failed has reached only this stage. Orleans stops the providers in it too, so there is no time for earlier events.
        lifecycle.Subscribe<StreamStop>(ServiceLifecycleStage.Active, static _ => Task.CompletedTask, _ => _hasStopped ? Task.CompletedTask : StopAsync(new CancellationToken(canceled: true)));
    }

    /// <summary>Adds work that must end before delivery stops. Its token limits the wait.</summary>
    public void AddBefore(Func<CancellationToken, Task> work) => _before.Add(work);

    /// <summary>Registers the service in a silo. Repeated calls have no effect.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<StopPlan>();
        services.TryAddSingleton<StreamStop>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, StreamStop>(static provider => provider.GetRequiredService<StreamStop>()));
    }

    /// <summary>Adds an action that stops delivery. Called while the silo is built.</summary>
    public void Add(Action action) => _stops.Add(action);

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        stop.Begin();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(stop.StepTime);
        foreach (var before in _before)
        {
            await before(limit.Token);
        }

        _hasStopped = true;
        _stops.ForEach(static action => action());
    }
}
