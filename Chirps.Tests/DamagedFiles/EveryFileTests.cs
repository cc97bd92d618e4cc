using System.Collections.Concurrent;

namespace Chirps.Tests.DamagedFiles;

/// <summary>Damages each file of a real data directory, and starts the node. Runs beside no other test, because it keeps all cores busy.</summary>
[NeedsLinux]
[Trait("Group", "faults")]
[Collection(nameof(EveryFileTests))]
[CollectionDefinition(nameof(EveryFileTests), DisableParallelization = true)]
public sealed class EveryFileTests
{
    /// <summary>A start spends most of its time waiting for an election.</summary>
    private static readonly ParallelOptions _parallel = new() { MaxDegreeOfParallelism = 10 };

    [Theory]
    [InlineData(Topology.SingleNode)]
    [InlineData(Topology.VoterOfThree)]
    public async Task Damage_to_any_file_has_the_expected_result_and_the_check_predicts_it(Topology topology)
    {
        var data = await ConfirmedData.CreateAsync(topology);
        var damages = data.Files.Entries.Where(static entry => entry.Bytes is not null).SelectMany(static file => Damage.AllOf(file.Path, file.Bytes!));
        var failures = new ConcurrentBag<string>();

        await Parallel.ForEachAsync(damages, _parallel, async (damage, _) =>
        {
            if (await TryAsync(data, damage) is { } failure)
            {
                failures.Add($"{damage}: {failure}");
            }
        });

        Assert.True(failures.IsEmpty, string.Join('\n', failures.Order(StringComparer.Ordinal)));
    }

    /// <returns>What went wrong; <see langword="null"/> if nothing did.</returns>
    private static async Task<string?> TryAsync(ConfirmedData data, Damage damage)
    {
        if (Expectation.For(data.Topology, data.WithPartitionName(damage.Path), damage.Kind) is not { } expectation)
        {
            return $"this file has no row in {nameof(Expectation)}.cs";
        }

        await using var installation = new Installation(data.Topology);
        data.Image.WriteTo(installation.Root);
        damage.Apply(installation.DataDirectory);
        try
        {
            var start = await DamagedStart.RunAsync(data, installation);
            return expectation.Compare(start) is { } difference ? $"{difference}: {start}{Log()}" : null;
        }
        catch (Exception exception)
        {
            return $"{exception}{Log()}";
        }

        string Log() => string.Concat(installation.Warnings.DistinctBy(static warning => warning.Id).Select(static warning => $"\n    {warning.Id} {warning.Text}"));
    }
}
