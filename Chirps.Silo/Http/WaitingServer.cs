using Chirps.Hosting.Http;
using Chirps.Node;

namespace Chirps.Silo.Http;

/// <summary>Answers health checks while a node waits for its certificate, so that an orchestrator does not restart it. The real server needs the node.</summary>
internal static class WaitingServer
{
    /// <summary>A node that has its certificate, or gets it at once, starts within this time and needs no such server.</summary>
    private static readonly TimeSpan _delay = TimeSpan.FromSeconds(2);

    /// <summary>Serves at the node's HTTP address until the node has started or failed. The address is free again when this returns.</summary>
    /// <param name="starting">The start of the node.</param>
    /// <param name="services">The services of the node's application.</param>
    public static async Task RunAsync(Task starting, IServiceProvider services)
    {
        await starting.WaitAsync(_delay).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var tls = services.GetRequiredService<MeshOptions>().Tls;
        if (starting.IsCompleted || tls.Invitation.Length + tls.InvitationPath.Length == 0)
        {
            return;
        }

        var builder = BareServer.CreateBuilder(kestrel => kestrel.ListenForNode(services));
        builder.WebHost.UseKestrelHttpsConfiguration();
        await using var app = builder.Build();
        app.Use(services.GetRequiredService<ConnectionLimit>().InvokeAsync);

        // Needs no token, because it reveals no more than /readyz does.
        app.Run(static context => Probes.AnswerAsync(context, Probes.Waiting, withDetails: true));
        await app.StartAsync();
        await starting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await app.AbortAsync();
    }
}
