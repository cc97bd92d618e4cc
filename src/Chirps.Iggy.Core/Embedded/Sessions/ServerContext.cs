using System.Collections.Concurrent;
using System.Net;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>The state that all connections of a server share.</summary>
internal sealed class ServerContext
{
    public ServerContext(EmbeddedIggyOptions options, Storage storage, TimeProvider time)
    {
        Options = options;
        Storage = storage;
        Accounts = new Accounts(options, storage);
        Budget = new ByteBudget(MemoryShare.AtMost(options.MemoryBytesMax));
        StartMicroseconds = storage.Now();
        Time = time;
        Handler = new CommandHandler(this);
        Silent = new SilentMembers(this);
    }

    public EmbeddedIggyOptions Options { get; }

    public Storage Storage { get; }

    public Accounts Accounts { get; }

    public ByteBudget Budget { get; }

    public TimeProvider Time { get; }

    /// <summary>Called for clients with an unsupported protocol version.</summary>
    public Action<IPEndPoint, string>? VersionRefused { get; init; }

    public ulong StartMicroseconds { get; }

    /// <summary>Called when a node is denied access to the data of another one: node, owner, topic.</summary>
    public Action<string, string, string>? AccessRefused { get; init; }

    public CommandHandler Handler { get; }

    public SilentMembers Silent { get; }

    /// <summary>The connections by client id.</summary>
    public ConcurrentDictionary<uint, ClientSession> Clients { get; } = new();
}
