using System.Collections.Concurrent;
using System.Text;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Storage;
using Chirps.Node;
using Chirps.Node.Raft;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Raft;

/// <summary>A replicated state that throws stops its replica, and nothing else. The logger of the replicas throws too.</summary>
public sealed class ThrowingStateTests : IAsyncLifetime
{
    private readonly MeshFixture _mesh = new();
    private readonly RecordingLogger _log = new();
    private readonly Dictionary<string, (MeshNode Node, RaftTransport Transport)> _members = [];
    private readonly Dictionary<string, RaftNode<FragileState>> _nodes = [];

    public Task InitializeAsync()
    {
        FragileState.Bugs.Clear();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        foreach (var node in _nodes.Values)
        {
            await node.DisposeAsync();
        }

        foreach (var (_, transport) in _members.Values)
        {
            await transport.DisposeAsync();
        }

        await _mesh.DisposeAsync();
    }

    [Theory]
    [InlineData(".part")]
    [InlineData(".log")]
    [InlineData(null)] // the directory of the log
    [Trait("Group", "waits")]
    public async Task A_brief_lack_of_file_descriptors_stops_nothing(string? refused)
    {
        await StartAsync("a");
        var files = new ScarceDescriptors(refused ?? StoredLog.DirectoryIn(DirectoryOf("a")));
        FileSystem.Mount(DirectoryOf("a"), files);
        try
        {
            await MeshFixture.Eventually("the file is opened", async () =>
            {
                await _nodes["a"].ProposeAsync(1, Encoding.UTF8.GetBytes(new string('x', 8000)));
                return files.HasPassed || _nodes["a"].Failure.IsCompleted;
            });

            Assert.False(_nodes["a"].Failure.IsCompleted);
            Assert.Equal(AnswerKind.Applied, (await ProposeAsync(1, "later")).Kind);
        }
        finally
        {
            FileSystem.Unmount(DirectoryOf("a"));
        }
    }

    [Fact]
    public async Task The_caller_the_status_the_log_and_the_metric_report_the_entry()
    {
        await StartAsync("a");
        FragileState.Bugs.Add("Apply");

        var pending = await ProposeAsync(1, "bad");
        var later = await _nodes["a"].ProposeAsync(1, "good"u8.ToArray());
        var status = await StoppedAsync("a");

        const string Failure = "Apply threw EndOfStreamException at entry 2: a bug";
        Assert.Equal(new Answer(AnswerKind.Unknown) { Failure = Failure }, pending);
        Assert.Equal(new Answer(AnswerKind.NotLeader) { Failure = Failure }, later);
        Assert.Equal((Failure, RaftRole.Follower, "", 1UL), (status.Failure, status.Role, status.Leader, status.Applied));
        Assert.Equal(["Group 1: Apply of the replicated state threw at entry 2. This replica has stopped; other groups continue"], _log.At(LogLevel.Critical));
        Assert.Contains("\nchirps_raft_replicas_stopped_total 1\n", _members["a"].Node.Metrics.ToPrometheusText(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Apply")]
    [InlineData("Count")]
    [InlineData("Bytes")]
    [InlineData("Copy")]
    [InlineData("Write")]
    [InlineData("Read")]
    [Trait("Group", "waits")]
    public async Task Other_groups_continue_after_a_restart_too_and_corrected_code_loses_nothing(string member)
    {
        await StartAsync("a");
        FragileState.Bugs.Add(member);
        await ProposeAsync(1, "bad");
        _nodes["a"].StoreSnapshot(1);
        await MeshFixture.Eventually("the replica has stopped or stored a snapshot", () => _nodes["a"].Status[0] is { Failure: not null } or { Snapshot: > 0 });
        Assert.Equal(AnswerKind.Applied, (await ProposeAsync(2, "good")).Kind);

        await RestartAsync("a");
        await MeshFixture.Eventually("the replica stops again", () =>
        {
            _nodes["a"].StoreSnapshot(1);
            return _nodes["a"].Status is [{ Failure: not null }, _];
        });
        Assert.StartsWith($"{member} threw", _nodes["a"].Status[0].Failure, StringComparison.Ordinal);
        Assert.Equal(2, (await ProposeAsync(2, "good")).Result.Number);

        FragileState.Bugs.Clear();
        await RestartAsync("a");
        Assert.Equal(2, (await ProposeAsync(1, "good")).Result.Number);
    }

    [Fact]
    public async Task The_other_groups_of_three_voters_continue()
    {
        await StartAsync("a", "b", "c");
        FragileState.Bugs.Add("Apply");

        await ProposeAsync(1, "bad");

        await MeshFixture.Eventually("a majority has stopped", () => _nodes.Values.Count(node => node.Status[0].Failure is not null) >= 2);
        Assert.Equal(AnswerKind.Applied, (await ProposeAsync(2, "good")).Kind);
    }

    [Fact]
    public async Task A_replica_that_cannot_read_a_received_snapshot_stops_alone()
    {
        await StartAsync("a", "b", "c");
        await _nodes["c"].DisposeAsync();
        _nodes.Remove("c");
        await ProposeAsync(1, "bad");
        await MeshFixture.Eventually("both have only a snapshot of the command", () => _nodes.Values.All(node =>
        {
            node.StoreSnapshot(1);
            return node.Status is [{ Keys: > 0 } status, _] && status.Snapshot == status.Last;
        }));
        FragileState.Bugs.Add("Read");

        await RestartAsync("c");

        Assert.StartsWith("Read threw", (await StoppedAsync("c")).Failure, StringComparison.Ordinal);
        Assert.Equal(AnswerKind.Applied, (await ProposeAsync(1, "good")).Kind);
    }

    [Fact]
    public async Task A_stopped_replica_does_not_keep_old_files_of_the_log_and_keeps_its_entries()
    {
        await StartAsync("a");
        FragileState.Bugs.Add("Apply");
        await ProposeAsync(1, "good");
        await ProposeAsync(1, "bad");

        for (var file = 0; file < 12; file++)
        {
            await ProposeAsync(2, new string('x', 16 * 1024));
        }

        await MeshFixture.Eventually("old files are removed", () => Directory.GetFiles(Path.Combine(DirectoryOf("a"), "log"), "*.log").Length <= 4);
        FragileState.Bugs.Clear();
        await RestartAsync("a");
        Assert.Equal(3, (await ProposeAsync(1, "good")).Result.Number);
    }

    [Fact]
    public async Task A_read_that_throws_fails_only_its_caller()
    {
        await StartAsync("a");
        await ProposeAsync(1, "good");

        await Assert.ThrowsAsync<FormatException>(() => _nodes["a"].ReadAsync(1, _ => throw new FormatException()));

        Assert.Equal(AnswerKind.Value, (await _nodes["a"].ReadAsync(1, _ => { })).Kind);
    }

    [Fact]
    public async Task The_number_of_an_unknown_group_fails_only_its_caller()
    {
        await StartAsync("a");

        Assert.Throws<ArgumentOutOfRangeException>(() => _nodes["a"].Campaign(3));
        Assert.Throws<ArgumentOutOfRangeException>(() => _nodes["a"].StoreSnapshot(0));

        Assert.Equal(AnswerKind.Applied, (await ProposeAsync(1, "good")).Kind);
    }

    private string DirectoryOf(string name) => Path.Combine(_mesh.Directory, "raft", name);

    private async Task StartAsync(params string[] names)
    {
        foreach (var node in await _mesh.StartAsync(names))
        {
            _members[node.Membership.Self.Id.ToString()] = (node, new RaftTransport(node));
        }

        foreach (var name in names)
        {
            await RestartAsync(name);
        }
    }

    private async Task RestartAsync(string name)
    {
        if (_nodes.Remove(name, out var former))
        {
            await former.DisposeAsync();
        }

        var options = new RaftNodeOptions { DataDirectory = DirectoryOf(name), Voters = [.. _members.Keys.Select(VoterId.Parse)], Groups = 2, LogFileBytes = 16 * 1024, EntriesKept = 0 };
        _nodes[name] = new RaftNode<FragileState>(_members[name].Transport, options, new BrokenLogger(_log));
    }

    /// <summary>Proposes a command until it is applied, or a replica has stopped with it.</summary>
    private async Task<Answer> ProposeAsync(ulong group, string command)
    {
        Answer answer = default;
        await MeshFixture.Eventually("a leader takes the command", async () =>
        {
            foreach (var node in _nodes.Values)
            {
                answer = await node.ProposeAsync(group, Encoding.UTF8.GetBytes(command));
                if (answer is { Kind: AnswerKind.Applied } or { Kind: AnswerKind.Unknown, Failure: not null })
                {
                    return true;
                }
            }

            return false;
        });
        return answer;
    }

    private async Task<GroupStatus> StoppedAsync(string name)
    {
        await MeshFixture.Eventually("the replica has stopped", () => _nodes[name].Status is [{ Failure: not null }, _]);
        return _nodes[name].Status[0];
    }

    /// <summary>Counts commands. After the command "bad", the members in <see cref="Bugs"/> throw an exception that could be taken for a failed disk.</summary>
    private sealed class FragileState : IReplicatedState<FragileState>
    {
        private byte _commands;
        private bool _isBad;

        public static ConcurrentBag<string> Bugs { get; } = [];

        public int Count => Use(nameof(Count))._commands;

        public long Bytes => Use(nameof(Bytes))._commands;

        public static FragileState? Read(ReadOnlyMemory<byte> bytes) => new FragileState { _commands = bytes.Span[0], _isBad = bytes.Span[1] == 1 }.Use(nameof(Read));

        public CommandResult Apply(ReadOnlyMemory<byte> command)
        {
            _isBad |= command.Span.SequenceEqual("bad"u8);
            return new CommandResult(0, ++Use(nameof(Apply))._commands);
        }

        public FragileState Copy() => (FragileState)Use(nameof(Copy)).MemberwiseClone();

        public void Write(Action<ReadOnlyMemory<byte>> part) => part(new[] { Use(nameof(Write))._commands, Convert.ToByte(_isBad) });

        private FragileState Use(string member) => _isBad && Bugs.Contains(member) ? throw new EndOfStreamException("a bug") : this;
    }
}
