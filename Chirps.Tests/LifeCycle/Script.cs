using System.Collections.Concurrent;
using Chirps.Tests.Node;

namespace Chirps.Tests.LifeCycle;

/// <summary>The application's code on one node. A message says what it does: "throw" throws, and "wait" waits at the gate.</summary>
public sealed class Script(string name) : IMeshHandler<string>, IMeshResponder<string, string>
{
    public Gate Gate { get; } = new();

    public ConcurrentQueue<string> Finished { get; } = new();

    /// <summary>Runs after the gate.</summary>
    public Func<Task> AfterWait { get; set; } = static () => Task.CompletedTask;

    public Task FinishedAsync(string value) => MeshFixture.Eventually($"{name} has finished '{value}'", () => Finished.Contains(value));

    public async ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken)
    {
        if (value == "throw")
        {
            throw new InvalidOperationException("a bug");
        }

        if (value == "wait")
        {
            await Gate.PassAsync(cancellationToken);
            await AfterWait();
        }

        Finished.Enqueue(value);
    }

    public async ValueTask<string> RespondAsync(string request, MeshMessage<string> message, CancellationToken cancellationToken)
    {
        await HandleAsync(request, message, cancellationToken);
        return name;
    }
}
