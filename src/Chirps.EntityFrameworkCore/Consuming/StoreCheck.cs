using Chirps.Postgres;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.EntityFrameworkCore;

/// <summary>Stops the start of a host whose transactional consumers would turn every message into a dead letter.</summary>
internal sealed class StoreCheck(IServiceProvider services) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        services.GetRequiredService<IMesh>().EnsurePostgres();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
