using Chirps.Tests.Node;

namespace Chirps.Tests.Silo;

/// <summary>A running command that follows a stream.</summary>
internal sealed class Following
{
    private readonly CancellationTokenSource _interrupt = new(MeshFixture.WaitTimeout);
    private readonly StringWriter _output = new();
    private readonly BegunWriter _error = new();

    public Following(string[] arguments)
        => Ended = Task.Run(() => RunningSilo.InvokeAsync(arguments, TextWriter.Synchronized(_output), _error, _interrupt.Token));

    public Task<int> Ended { get; }

    /// <summary>Completes when the subscription is active.</summary>
    public Task Begun => _error.Begun.Task.WaitAsync(MeshFixture.WaitTimeout);

    public string Output => _output.ToString();

    public string Error => _error.ToString();

    public void Interrupt() => _interrupt.Cancel();
}

/// <summary>Reports the first written line.</summary>
internal sealed class BegunWriter : StringWriter
{
    public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override void WriteLine(string? value)
    {
        base.WriteLine(value);
        Begun.TrySetResult();
    }
}
