using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.LifeCycle;

public enum Form
{
    Class,
    Delegate,
}

/// <summary>The table in docs/reference/life-cycle.md: a derived class for each row, and tests for each cell.</summary>
public abstract class LifeCycleSuite : IAsyncLifetime
{
    public static TheoryData<Form> Forms => [Form.Class, Form.Delegate];

    public static TheoryData<Form, HostKind> FormsAndHosts => new()
    {
        { Form.Class, HostKind.Plain },
        { Form.Class, HostKind.Web },
        { Form.Class, HostKind.Silo },
        { Form.Delegate, HostKind.Plain },
    };

    protected MeshHosts Hosts { get; } = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Hosts.DisposeAsync().AsTask();

    /// <summary>Adds a hosted service that passes a delegate when it starts, and never disposes of the subscription.</summary>
    protected static Action<IServiceCollection> WithDelegate(Action<IMesh, Script> subscribe) => services => services.AddSingleton<IHostedService>(provider => new App.Service(start: _ =>
    {
        subscribe(provider.GetRequiredService<IMesh>(), provider.GetRequiredService<Script>());
        return Task.CompletedTask;
    }));

    /// <summary>Returns an application that is in its migration, and has joined the mesh.</summary>
    protected async Task<App> BeginStartAsync(string name, Action<IServiceCollection>? add = null, HostKind kind = HostKind.Plain)
    {
        var app = new App(Hosts, name, kind, services => add?.Invoke(services));
        await app.BeginStartAsync();
        await app.Mesh.Joined.WaitAsync(MeshFixture.WaitTimeout);
        return app;
    }

    protected async Task<App> StartAsync(string name, Action<IServiceCollection>? add = null, HostKind kind = HostKind.Plain)
    {
        var app = await BeginStartAsync(name, add, kind);
        await app.StartAsync();
        return app;
    }

    /// <summary>Waits until an observer knows what an application has announced so far. Key-values arrive in the order of their writes.</summary>
    protected static async Task SyncAsync(App observer, App app)
    {
        var mark = Guid.NewGuid().ToString();
        await app.Mesh.SetStateAsync("mark", mark);
        await MeshFixture.Eventually($"{observer.Id} knows the state of {app.Id}", () => observer.Mesh.Members.Any(member => member.Id == app.Id && member.State == MemberState.Alive)
            && observer.Mesh.TryGetState<string>(app.Id, "mark", out var known) && known == mark);
    }
}
