using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Engine.Membership;
using Chirps.Node.Raft;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Kv;

namespace Chirps.Tests.Raft;

public sealed class RaftNodeTests : IAsyncLifetime
{
    private readonly MeshFixture _mesh = new();
    private readonly Dictionary<string, RaftNode<KvState>> _nodes = [];
    private readonly List<RaftTransport> _transports = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var node in _nodes.Values)
        {
            await node.DisposeAsync();
        }

        foreach (var transport in _transports)
        {
            await transport.DisposeAsync();
        }

        await _mesh.DisposeAsync();
    }

    [Fact]
    public async Task A_node_reports_its_failed_disk_and_the_others_continue()
    {
        await StartAsync(["a", "b", "c"], ["a", "b", "c"]);
        var (name, node) = await LeaderAsync();

        File.WriteAllText(Path.Combine(DirectoryOf(name), "log", "000000000002.log"), "in the way of the next file");
        while (!node.Failure.IsCompleted)
        {
            await AskAsync(one => one.ProposeAsync(1, Put(1000)));
        }

        Assert.IsAssignableFrom<IOException>(await node.Failure);
        Assert.NotEqual(AnswerKind.Applied, (await node.ProposeAsync(1, Put(1))).Kind);
        _nodes.Remove(name);
        await using var failed = node;
        Assert.Equal(AnswerKind.Applied, await AskAsync(one => one.ProposeAsync(1, Put(1))));
    }

    [Fact]
    public async Task A_command_that_is_too_long_for_a_message_is_refused_and_the_group_continues()
    {
        await StartAsync(["a", "b", "c"], ["a", "b", "c"]);
        var bytesMax = _nodes["a"].CommandBytesMax - Put(0).Length;

        var tooLarge = await AskAsync(node => node.ProposeAsync(1, Put(bytesMax + 1)));
        var largest = await AskAsync(node => node.ProposeAsync(1, Put(bytesMax)));

        Assert.Equal((AnswerKind.TooLarge, AnswerKind.Applied), (tooLarge, largest));
        Assert.InRange(bytesMax, 4_000_000, 4 * 1024 * 1024);
    }

    [Fact]
    public async Task The_caller_may_reuse_the_buffer_of_a_command()
    {
        await StartAsync(["a"], ["a"]);
        var (_, node) = await LeaderAsync();
        using var hold = new ThreadHold();
        node.Post(1, (_, _, _) => hold.Hold());
        var buffer = new KvCommand(Guid.Empty, 0, KvOperation.Put, "key", new byte[] { 7 }).Encode();

        var proposing = node.ProposeAsync(1, buffer);
        Put(1).CopyTo(buffer, 0);
        hold.Release();

        Assert.Equal(AnswerKind.Applied, (await proposing).Kind);
        await node.ReadAsync(1, state => buffer = state.Get("key").ToArray());
        Assert.Equal([7], buffer);
    }

    [Fact]
    public async Task A_node_can_be_disposed_twice()
    {
        await StartAsync(["a"], ["a"]);
        await _nodes["a"].DisposeAsync();

        Assert.Null(await Record.ExceptionAsync(() => _nodes["a"].DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task A_voter_beyond_the_limit_is_refused_and_the_node_continues()
    {
        await StartAsync(["a", "b", "c", "d", "e"], ["a", "b", "c", "d", "e", "f", "g", "h", "i"]);

        var tenth = await AskAsync(node => node.ChangeAsync(1, MemberId.Parse("j"), joins: true));

        Assert.Equal((AnswerKind.Refused, AnswerKind.Applied), (tenth, await AskAsync(node => node.ProposeAsync(1, Put(1)))));
    }

    [Fact]
    public async Task The_last_voter_cannot_be_removed()
    {
        await StartAsync(["a"], ["a"]);

        var removed = await AskAsync(node => node.ChangeAsync(1, MemberId.Parse("a"), joins: false));

        Assert.Equal((AnswerKind.Refused, AnswerKind.Applied), (removed, await AskAsync(node => node.ProposeAsync(1, Put(1)))));
    }

    [Fact]
    public async Task A_quiet_group_stores_a_snapshot_after_some_time_although_its_commands_are_small()
    {
        await StartAsync(["a"], ["a"], snapshotInterval: TimeSpan.Zero);

        await Task.WhenAll(Enumerable.Range(0, 300).Select(_ => AskAsync(node => node.ProposeAsync(1, Put(1)))));

        await MeshFixture.Eventually("the log is compacted", () => _nodes["a"].Status[0].Snapshot > 256);
    }

    [Fact]
    public async Task An_unexpected_error_on_the_thread_stops_the_voter_and_not_the_process()
    {
        await StartAsync(["a"], ["a"]);

        _nodes["a"].Post(1, static (_, _, _) => throw new ObjectDisposedException("the transport"));

        Assert.IsType<ObjectDisposedException>(await _nodes["a"].Failure.WaitAsync(MeshFixture.WaitTimeout));
        await MeshFixture.Eventually("it takes no more input", () => !_nodes["a"].Post(1, static (_, _, _) => { }));
    }

    [Fact]
    public async Task Input_that_was_accepted_just_before_the_stop_does_not_fail_its_caller()
    {
        await StartAsync(["a"], ["a"]);
        _nodes.Remove("a", out var node);
        await node!.DisposeAsync();
        PrivateField.Set(node, "_ended", false); // what a caller has read if it was preempted before it could wake the thread

        Assert.Null(Record.Exception(() => node.Campaign(1)));
    }

    private static byte[] Put(int bytes) => new KvCommand(Guid.Empty, 0, KvOperation.Put, "key", new byte[bytes]).Encode();

    private string DirectoryOf(string name) => Path.Combine(_mesh.Directory, "raft", name);

    private async Task StartAsync(string[] names, string[] voters, TimeSpan? snapshotInterval = null)
    {
        foreach (var node in await _mesh.StartAsync(names))
        {
            var name = node.Membership.Self.Id.ToString();
            var transport = new RaftTransport(node);
            _transports.Add(transport);
            var options = new RaftNodeOptions
            {
                DataDirectory = DirectoryOf(name),
                Voters = [.. voters.Select(VoterId.Parse)],
                Groups = 1,
                LogFileBytes = 16 * 1024,
                SnapshotInterval = snapshotInterval ?? TimeSpan.FromHours(1),
            };
            _nodes[name] = new RaftNode<KvState>(transport, options, NullLogger.Instance);
        }
    }

    /// <summary>Sends a request to the leader, and retries if the leader has changed meanwhile.</summary>
    private async Task<AnswerKind> AskAsync(Func<RaftNode<KvState>, Task<Answer>> ask)
    {
        while (true)
        {
            var answer = await ask((await LeaderAsync()).Value);
            if (answer.Kind is not (AnswerKind.NotLeader or AnswerKind.Unknown or AnswerKind.Busy))
            {
                return answer.Kind;
            }
        }
    }

    private async Task<KeyValuePair<string, RaftNode<KvState>>> LeaderAsync()
    {
        KeyValuePair<string, RaftNode<KvState>>? found = null;
        await MeshFixture.Eventually("there is a leader", () =>
        {
            found = _nodes.Where(pair => pair.Value.Status.Any(status => status.Role == RaftRole.Leader && status.Commit > 0))
                .Select(pair => (KeyValuePair<string, RaftNode<KvState>>?)pair)
                .FirstOrDefault();
            return found is not null;
        });
        return found!.Value;
    }
}
