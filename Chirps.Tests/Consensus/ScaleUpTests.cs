using Chirps.Tests.Node;

namespace Chirps.Tests.Consensus;

/// <summary>A single voter that gets other members.</summary>
[Trait("Group", "waits")]
public sealed class ScaleUpTests : IAsyncLifetime
{
    private readonly VoterMesh _mesh = new() { Seeds = "a" };
    private volatile bool _areSilent = true;

    public async Task InitializeAsync()
    {
        await _mesh.StartAsync("a");
        await _mesh.VoteAsync("a");
    }

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Theory]
    [InlineData("bc", "")]
    [InlineData("c", "b")]
    public async Task It_works_alone_until_two_members_have_copied_the_data(string slow, string quick)
    {
        await _mesh.StartAsync(quick);
        _mesh.ConfigureServices = services => FaultyTransport.AddTo(services, () => _areSilent);
        await _mesh.StartAsync(slow);

        await MeshFixture.Eventually("c is passed over", () => _mesh.Log.Any(static line => line.StartsWith("Chirps.Consensus[6028] c#", StringComparison.Ordinal)));
        await _mesh.WriteAsync('a', "kept");
        var votersMeanwhile = _mesh.VotersOf('a');
        _areSilent = false;
        await _mesh.VoteAsync("abc");

        Assert.Equal(("a", "kept"), (votersMeanwhile, await _mesh.ReadAsync('c')));
    }
}
