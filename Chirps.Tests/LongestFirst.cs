using Chirps.Tests.Cluster;
using Chirps.Tests.Hosting;
using Chirps.Tests.Released;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("Chirps.Tests.LongestFirst", "Chirps.Tests")]

namespace Chirps.Tests;

/// <summary>Runs the slowest test classes first. At the end of a run, they would keep only one core busy.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] _longest =
    [
        PackedTests.Name, nameof(ReleasedNodeTests), nameof(DurableFaultTests), nameof(Silo.MeshCommandTests), nameof(Streams.MeshHttpTests), nameof(Streams.MeshStreamTests),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections)
        => testCollections.OrderByDescending(static collection => Array.Exists(_longest, name => collection.DisplayName.EndsWith(name, StringComparison.Ordinal)));
}
