using Chirps.DistributedLock;
using Chirps.SignalR;
using Chirps.Testing;
using Chirps.Tests.Fakes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Adapters;

/// <summary>Three web applications with two hubs, whose warnings are watched.</summary>
public class WebMesh : IAsyncLifetime, IAsyncDisposable
{
    private readonly WarningWatch _watch = new();
    private readonly RecordingLogger[] _logs = [new(), new(), new()];

    public TestMesh Nodes { get; private set; } = null!;

    /// <summary>Otherwise no node is declared dead, however busy the machine is.</summary>
    internal bool DetectsFailures { get; init; }

    internal Action<IServiceCollection, int>? Configure { get; init; }

    public static async Task<WebMesh> StartAsync(bool detectsFailures = false, Action<IServiceCollection, int>? configure = null)
    {
        var mesh = new WebMesh { DetectsFailures = detectsFailures, Configure = configure };
        await mesh.InitializeAsync();
        return mesh;
    }

    public T Get<T>(int node)
        where T : notnull => Nodes.Services(node).GetRequiredService<T>();

    public IHubContext<RoomHub> Hub(int node) => Get<IHubContext<RoomHub>>(node);

    public int CountLogged(int node, string text) => _logs[node].At(LogLevel.Information).Concat(_logs[node].At(LogLevel.Warning)).Count(line => line.Contains(text, StringComparison.Ordinal));

    public SubscriptionStatus HubSubscription(int node) => Nodes[node].Status.Subscriptions.Single(static one => one.Topic.StartsWith("signalr.RoomHub", StringComparison.Ordinal));

    public async Task InitializeAsync()
    {
        Nodes = await TestMesh.StartWebAsync(3, AddServices, MapHubs, options =>
        {
            if (!DetectsFailures)
            {
                options.Swim.SuspicionMin = TimeSpan.FromMinutes(5);
            }
        });
        await Task.WhenAll(Enumerable.Range(0, Nodes.Count).Select(node => Nodes[node].Joined));
    }

    public async Task DisposeAsync()
    {
        _watch.BeginTeardown();
        await Nodes.DisposeAsync();
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await DisposeAsync();
        GC.SuppressFinalize(this);
    }

    private static void MapHubs(WebApplication application, int node)
    {
        application.MapHub<RoomHub>("/room");
        application.MapHub<OtherHub>("/other");
    }

    private void AddServices(WebApplicationBuilder builder, int node)
    {
        _watch.Watch(builder.Services);
        builder.Logging.AddProvider(new SingleLoggerProvider(_logs[node]));
        builder.Services.AddSingleton<IUserIdProvider, UserFromQuery>().AddSignalR().AddMessagePackProtocol().AddChirps();
        Configure?.Invoke(builder.Services, node);
    }

    /// <summary>The same with locks.</summary>
    public sealed class WithLocks : WebMesh
    {
        public WithLocks() => Configure = static (services, _) => services.AddChirpsDistributedLocks();
    }

    private sealed class UserFromQuery : IUserIdProvider
    {
        public string? GetUserId(HubConnectionContext connection) => connection.GetHttpContext()?.Request.Query["user"];
    }
}

public class RoomHub : Hub
{
    public string Id() => Context.ConnectionId;
}

public sealed class OtherHub : RoomHub;
