namespace Chirps.Rivals.Clients;

/// <summary>A client of a system that stores messages.</summary>
internal interface IDurableClient : IClient
{
    /// <summary>Creates a channel if it is missing, and returns the number of the process that stores it.</summary>
    Task<int> CreateAsync(string channel);

    /// <summary>Returns when the store has confirmed the message, and throws otherwise.</summary>
    ValueTask PublishAsync(string channel, byte[] payload);

    /// <summary>Publishes in a transaction of the application, and commits it.</summary>
    ValueTask CommitAsync(string channel, byte[] payload) => throw new NotSupportedException();

    /// <summary>Reads a channel as a group, and returns the function that stops it.</summary>
    Task<Func<Task>> ConsumeAsync(string channel, string group, Action<byte[]> handler);
}
