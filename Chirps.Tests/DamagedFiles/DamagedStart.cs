using System.Text.Json;
using Chirps.Consensus.Voting;
using Chirps.Node;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;

namespace Chirps.Tests.DamagedFiles;

/// <summary>What happened to a copy of an installation with one damaged file.</summary>
/// <param name="Predicted">The worst verdict of <c>chirps data check</c> before the start.</param>
/// <param name="Effects">What the application noticed.</param>
/// <param name="Reports">The warnings and errors that name a path in the data directory.</param>
/// <param name="Afterward">The worst verdict after the node has run.</param>
internal sealed record DamagedStart(FileVerdict Predicted, Effects Effects, int[] Reports, FileVerdict Afterward)
{
    /// <summary>The number of the message that follows all confirmed ones.</summary>
    private const int Last = 255;

    /// <summary>Event 2013, which names the folder of the development authority at every start.</summary>
    private const int DevelopmentAuthority = 2013;

    /// <summary>Asserts what holds for all damage: the check changes nothing, the application starts, its parts work or name their command, and no fence goes back.</summary>
    public static async Task<DamagedStart> RunAsync(ConfirmedData data, Installation installation)
    {
        var before = DiskImage.Of(installation.DataDirectory).ToString();
        var predicted = await CheckAsync(installation.DataDirectory);
        Assert.Equal(before, DiskImage.Of(installation.DataDirectory).ToString());

        await installation.StartAsync();
        var effects = await Task.WhenAll(UseChannelAsync(installation.Get<IMesh>()), UseVotersAsync(installation, data.Fence));
        if (data.Topology == Topology.VoterOfThree)
        {
            await MeshFixture.Eventually("the revocation is known", () => installation.Get<MeshNode>().Certificates.Material.Revoked.ContainsKey(ConfirmedData.RevokedNode));

            // A node writes this file at most every two seconds.
            var self = installation.Get<MeshNode>().Membership.Self.Id;
            await MeshFixture.Eventually("the members are stored", () => !NodeFile.Members.Read(installation.DataDirectory, self).IsDamaged);
        }

        await MeshFixture.Eventually("the node is ready", () => installation.Get<MeshNode>().Health().IsReady);
        var reports = installation.Warnings.Where(warning => warning.Id != DevelopmentAuthority && warning.Text.Contains(installation.DataDirectory, StringComparison.Ordinal)).ToArray();
        await installation.CloseAsync();
        return new DamagedStart(predicted, effects[0] | effects[1], [.. reports.Select(static report => report.Id).Distinct()], await CheckAsync(installation.DataDirectory));
    }

    public override string ToString() => $"predicted {Predicted}; effects {Effects}; events [{string.Join(' ', Reports)}]; afterward {Afterward}";

    private static async Task<FileVerdict> CheckAsync(string directory)
    {
        var check = await RunningSilo.TypeAsync(CancellationToken.None, "data", "check", directory, "--json");
        Assert.Equal("", check.Error);
        var worst = check.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => JsonElement.Parse(line).GetProperty("verdict").GetString()!)
            .Where(static verdict => verdict != "Skipped")
            .Max(static verdict => Enum.Parse<FileVerdict>(verdict));
        Assert.Equal(worst == FileVerdict.Intact ? 0 : 1, check.Code);
        return worst;
    }

    private static async Task<Effects> UseChannelAsync(IMesh mesh)
    {
        Assert.Contains(await ConfirmedData.PublishAsync(mesh, Last), (SendOutcome[])[SendOutcome.Persisted, SendOutcome.Queued]);
        var handled = await ConfirmedData.ConsumeAsync(mesh, Last);
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var stored = new List<int>();
        await foreach (var message in mesh.ReplayAsync<byte[]>(ConfirmedData.Channel, cancellationToken: timeout.Token))
        {
            stored.Add(ConfirmedData.NumberOf(message.Value));
        }

        // What is left is stored once and in order, and the group skips none of it.
        Assert.Equal(stored.Distinct().Order(), stored);
        Assert.Equal(stored.Except(ConfirmedData.Handled), handled.Except(ConfirmedData.Handled));
        return When(ConfirmedData.Handled.Concat(ConfirmedData.Unread).Except(stored).Any(), Effects.LosesStored)
            | When(ConfirmedData.Queued.Except(stored).Any(), Effects.LosesQueued)
            | When(ConfirmedData.Handled.Intersect(handled).Any(), Effects.Repeats);
    }

    private static async Task<Effects> UseVotersAsync(Installation installation, long fence)
    {
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var reading = installation.Get<IAgreedValues>().ReadAsync(ConfirmedData.ValueName, timeout.Token);
        await MeshFixture.Eventually("the value is read, or the node names its command", () => reading.IsCompleted || AsksForRecovery(installation));
        var needsRecovery = !reading.IsCompleted;
        if (needsRecovery)
        {
            Assert.Null(await installation.Get<VoterNode>().RecoverAsync(timeout.Token));
        }

        var value = await reading;
        await ConfirmedData.VotesAsync(installation);
        await using var lease = await installation.Get<ILeases>().AcquireAsync(ConfirmedData.LeaseName, timeout.Token);
        Assert.True(lease.Fence > fence, $"The fence went back from {fence} to {lease.Fence}.");
        return When(needsRecovery, Effects.NeedsRecovery) | When(!value.Value.Span.SequenceEqual(ConfirmedData.Value), Effects.LosesValue);
    }

    /// <summary>One voter of three must heal without the command, although it names it until it has met the others.</summary>
    private static bool AsksForRecovery(Installation installation)
        => installation.Nodes == 1 && installation.Get<MeshNode>().Health().Checks.Any(check
            => check.Text.Contains(installation.DataDirectory, StringComparison.Ordinal) && check.Text.Contains("chirps leases recover", StringComparison.Ordinal));

    private static Effects When(bool condition, Effects effect) => condition ? effect : Effects.None;
}
