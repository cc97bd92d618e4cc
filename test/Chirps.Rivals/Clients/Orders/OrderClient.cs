using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Clients;

/// <summary>A shop. Worker 0 commits each order with its message, and worker 1 handles that in another transaction. The variant is the name of the database.</summary>
internal abstract class OrderClient(WorkerSettings settings) : IDurableClient
{
    /// <summary>The number of publishers under load, and that of handlers.</summary>
    public const int Concurrency = 8;

    protected const string Channel = "orders";

    /// <summary>Gets the payload of each message, in the transaction of its handler.</summary>
    public static Action<byte[]> Handled { get; private set; } = static _ => { };

    protected WorkerSettings Settings => settings;

    protected string Database { get; } = $"{settings.Database};Database={settings.Variant}";

    protected bool Handles => settings.Index == 1;

    public abstract Task StartAsync();

    public Task<int> CreateAsync(string channel) => Task.FromResult(0);

    public ValueTask PublishAsync(string channel, byte[] payload) => new(PlaceAsync(new OrderPlaced(Guid.CreateVersion7(), payload)));

    public Task<Func<Task>> ConsumeAsync(string channel, string group, Action<byte[]> handler)
    {
        Handled = handler;
        return Task.FromResult<Func<Task>>(static () => Task.CompletedTask);
    }

    protected abstract Task PlaceAsync(OrderPlaced placed);
}
