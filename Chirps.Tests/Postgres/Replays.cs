using Chirps.Tests.Node;

namespace Chirps.Tests.Postgres;

internal static class Replays
{
    /// <summary>Waits for the first messages of a channel. Those of a transaction arrive after its commit.</summary>
    public static async Task<List<MeshMessage<T>>> FirstStoredAsync<T>(this IMesh mesh, string channel, int count)
    {
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        return await mesh.ReplayAsync<T>(channel, new ReplayOptions { Follow = true, Limit = count }, timeout.Token).ToListAsync(timeout.Token);
    }
}
