using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Hosting;
using Chirps.Node.Raft;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Documents;

// <sample>
public sealed class Tally : IReplicatedState<Tally>
{
    public long Sum { get; private set; }

    public int Count => 1;

    public long Bytes => sizeof(long);

    public CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        if (command.Length != sizeof(long))
        {
            return new CommandResult(Code: 1); // an exception would stop every replica
        }

        Sum += BitConverter.ToInt64(command.Span);
        return new CommandResult(Code: 0, Number: Sum);
    }

    // For snapshots
    public Tally Copy() => new() { Sum = Sum };

    public void Write(Action<ReadOnlyMemory<byte>> part) => part(BitConverter.GetBytes(Sum));

    public static Tally? Read(ReadOnlyMemory<byte> bytes) => bytes.Length == sizeof(long) ? new Tally { Sum = BitConverter.ToInt64(bytes.Span) } : null;
}
// </sample>

/// <summary>The example of docs/reference/raft.md, "The Raft of Chirps".</summary>
public sealed class ReplicatedExample
{
    [Fact]
    public async Task The_example_of_a_replicated_state_runs()
    {
        var directory = Directory.CreateTempSubdirectory("chirps-sample-").FullName;
        string[] args = ["--Chirps:Mesh:NodeId=a", "--Chirps:Mesh:ListenAddress=127.0.0.1:0", $"--Chirps:Mesh:DataDirectory={directory}"];
        var builder = Host.CreateApplicationBuilder(args);
        builder.Services.AddChirps(builder.Configuration);
        using var host = builder.Build();
        await host.StartAsync();

        await using (var raft = Start(
            host.Services.GetRequiredService<IRaftTransport>(),
            Path.Combine(directory, "tally"),
            [VoterId.Parse("a")],
            host.Services.GetRequiredService<ILogger<RaftNode<Tally>>>()))
        {
            await MeshFixture.Eventually("the node leads the group and applies a command", async () => await AddAsync(raft) is { Kind: AnswerKind.Applied, Result.Number: > 0 });
            Assert.Equal(new Answer(AnswerKind.Applied, new CommandResult(Code: 1)), await raft.ProposeAsync(group: 1, "short"u8.ToArray()));
        }

        await host.StopAsync();
        Directory.Delete(directory, recursive: true);
    }

    private static RaftNode<Tally> Start(IRaftTransport transport, string directory, VoterId[] voters, ILogger logger)
    {
        // <sample>
        var raft = new RaftNode<Tally>(transport, new RaftNodeOptions { DataDirectory = directory, Voters = voters }, logger);
        // </sample>
        return raft;
    }

    private static async Task<Answer> AddAsync(RaftNode<Tally> raft)
    {
        // <sample>
        var answer = await raft.ProposeAsync(group: 1, BitConverter.GetBytes(5L));
        // </sample>
        return answer;
    }
}
