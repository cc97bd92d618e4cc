using System.Globalization;
using Chirps.Grains;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Testing;

/// <summary>Keeps the node of a test silo in step with it: connects the node when it listens, disconnects it when the silo is killed, and frees its place at the end.</summary>
internal sealed class TestSiloNode(IServiceProvider services, TestMesh mesh, int index) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private bool _hasEnded;

    /// <param name="silo">The silo.</param>
    /// <param name="mesh">The mesh.</param>
    /// <param name="name">The name that Orleans has given it: <c>Primary</c>, or one that ends with its number, such as <c>Silo_2</c>.</param>
    /// <param name="initialSilos">The number of silos with which the cluster starts.</param>
    public static void AddTo(ISiloBuilder silo, TestMesh mesh, string name, int initialSilos)
    {
        var number = int.TryParse(name.AsSpan(name.LastIndexOf('_') + 1), CultureInfo.InvariantCulture, out var suffix) ? suffix : 0;
        var (index, options) = mesh.ForSilo(name, number < initialSilos ? number : null);
        silo.AddChirps(options);
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services => new TestSiloNode(services, mesh, index));
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe(nameof(TestSiloNode), ServiceLifecycleStage.ApplicationServices, Connect);
        lifecycle.Subscribe(nameof(TestSiloNode), ServiceLifecycleStage.Last, static _ => Task.CompletedTask, DisconnectIfKilled); // this stage stops first
        services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(Dispose);
    }

    public void Dispose()
    {
        // Only once, because the next silo may have the place by then.
        if (!Interlocked.Exchange(ref _hasEnded, true))
        {
            mesh.SiloEnded(index);
        }
    }

    private Task Connect(CancellationToken cancellationToken)
    {
        mesh.Started(index, services.GetRequiredService<MeshNode>(), services.GetRequiredService<IMesh>());
        return Task.CompletedTask;
    }

    /// <summary>Orleans kills a silo by stopping it with a canceled token. Its node must not announce a graceful leave then.</summary>
    private Task DisconnectIfKilled(CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            mesh.Kill(index);
        }

        return Task.CompletedTask;
    }
}
