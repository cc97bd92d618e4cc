using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Node;

namespace Chirps.Tests.DamagedFiles;

/// <summary>The files of an installation that has used every feature with a disk and was stopped gracefully, and what it had confirmed.</summary>
/// <param name="Topology">Its nodes.</param>
/// <param name="Image">The files of all nodes.</param>
/// <param name="Files">The files of the first node.</param>
/// <param name="Fence">The last fence of the lease.</param>
internal sealed record ConfirmedData(Topology Topology, DiskImage Image, DiskImage Files, long Fence)
{
    public const string Channel = "orders";
    public const string Group = "billing";
    public const string LeaseName = "leader";
    public const string ValueName = "setting";
    public const string RevokedNode = "stolen";

    /// <summary>The unread messages then fill one segment, and begin a second one.</summary>
    private const int UnreadBytes = 100_000;

    /// <summary>Five such values cause a snapshot.</summary>
    private const int LargeValueBytes = 900_000;

    /// <summary>Messages that have passed through the outbox, and that the group has handled.</summary>
    public static int[] Handled { get; } = [1, 2];

    /// <summary>Stored messages that the group has not read.</summary>
    public static int[] Unread { get; } = [.. Enumerable.Range(10, 15)];

    /// <summary>Messages in the outbox.</summary>
    public static int[] Queued { get; } = [.. Enumerable.Range(30, 15)];

    public static byte[] Value { get; } = "confirmed"u8.ToArray();

    public static async Task<ConfirmedData> CreateAsync(Topology topology)
    {
        await using var installation = new Installation(topology);
        if (topology == Topology.VoterOfThree)
        {
            await installation.CreateAuthorityAsync();
        }

        await QueueAsync(installation, Handled);
        await installation.StopAsync();

        await installation.StartAsync();
        await StoreAsync(installation);
        if (topology == Topology.VoterOfThree)
        {
            var certificates = installation.Get<MeshNode>().Certificates;
            await certificates.RevokeAsync(certificates.SignRevocation(MemberId.Parse(RevokedNode)));
        }

        await installation.StopAsync();

        await QueueAsync(installation, Queued);
        var fence = await AgreeAsync(installation).WaitAsync(MeshFixture.WaitTimeout);
        await installation.StopAsync();
        return new ConfirmedData(topology, DiskImage.Of(installation.Root), DiskImage.Of(installation.DataDirectory), fence);
    }

    /// <summary>Publishes a message whose bytes are its number. All have one key, and so keep their order.</summary>
    public static async Task<SendOutcome> PublishAsync(IMesh mesh, int number, int bytes = 100)
        => (await mesh.PublishAsync(Channel, Enumerable.Repeat((byte)number, bytes).ToArray(), new SendOptions(OrderingKey: "key"))).Outcome;

    /// <summary>Returns the number of a message, which must be unchanged.</summary>
    public static int NumberOf(byte[] message)
    {
        Assert.False(message.AsSpan().ContainsAnyExcept(message[0]), "A damaged message was delivered.");
        return message[0];
    }

    /// <summary>Returns the messages that the group gets up to the given one.</summary>
    public static async Task<int[]> ConsumeAsync(IMesh mesh, int last)
    {
        var handled = new ConcurrentQueue<byte[]>();
        await using var consumer = mesh.Consume<byte[]>(Channel, Group, (message, _, _) =>
        {
            handled.Enqueue(message);
            return ValueTask.CompletedTask;
        });
        await MeshFixture.Eventually($"the group gets message {last}", () => handled.Any(message => message[0] == last));
        return [.. handled.Select(NumberOf)];
    }

    /// <summary>Waits until all nodes vote, and the first one has no uncommitted entry.</summary>
    public static Task VotesAsync(Installation installation)
    {
        var group = installation.Get<KnownGroup>();
        return MeshFixture.Eventually("all nodes vote", () => group is { IsVoter: true, Status: { } status } && status.Commit == status.Last && group.Voters.Count == installation.Nodes);
    }

    /// <summary>Returns a path with a name for the folder of its partition, whose number differs between runs: <c>channel</c>, <c>group-log</c> or <c>empty</c>.</summary>
    public string WithPartitionName(string path)
    {
        var folder = Path.GetDirectoryName(path);
        var segments = Files.Entries.Count(entry => Path.GetDirectoryName(entry.Path) == folder && Path.GetExtension(entry.Path) == ".log" && entry.Bytes is not []);
        var name = segments switch
        {
            0 => "empty",
            1 => "group-log",
            _ => "channel",
        };
        return Regex.Replace(path, @"/topics/\d+/\d+/", $"/topics/{name}/");
    }

    /// <summary>Starts the nodes with a server that does not run.</summary>
    private static async Task QueueAsync(Installation installation, int[] numbers)
    {
        var url = $"iggy://iggy:iggy@{MeshFixture.ReservedAddress()}";
        await installation.StartAsync(options => options.Backends.Iggy.Url = url);
        foreach (var number in numbers)
        {
            Assert.Equal(SendOutcome.Queued, await PublishAsync(installation.Get<IMesh>(), number));
        }
    }

    private static async Task StoreAsync(Installation installation)
    {
        var mesh = installation.Get<IMesh>();
        await ConsumeAsync(mesh, Handled[^1]);
        await MeshFixture.Eventually("the outbox is empty", () => installation.Get<IDurableChannels>().Status.Outbox.Messages == 0);
        foreach (var number in Unread)
        {
            Assert.Equal(SendOutcome.Persisted, await PublishAsync(mesh, number, UnreadBytes));
        }
    }

    private static async Task<long> AgreeAsync(Installation installation)
    {
        var values = installation.Get<IAgreedValues>();
        await values.ReadAsync(ValueName);
        await VotesAsync(installation);
        var large = Enumerable.Repeat((byte)1, LargeValueBytes).ToArray();
        for (var count = 0; count < 5; count++)
        {
            await values.WriteAsync(ValueName, large);
        }

        await MeshFixture.Eventually("all have a snapshot", () => Directory.GetFiles(installation.Root, "*.snapshot", SearchOption.AllDirectories).Length >= installation.Nodes);
        await values.WriteAsync(ValueName, Value);
        await using var lease = await installation.Get<ILeases>().AcquireAsync(LeaseName);
        return lease.Fence;
    }
}
