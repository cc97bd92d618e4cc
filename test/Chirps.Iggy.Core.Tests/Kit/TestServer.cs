using Chirps.Iggy.Client;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy;

/// <summary>The server of the conformance tests: the one at the URL in <c>CHIRPS_TEST_IGGY</c>, or an embedded one. Each test has its own stream there.</summary>
internal sealed class TestServer : IAsyncDisposable
{
    /// <summary>The trait of test classes that use the server in the variable.</summary>
    public const string Trait = "Conformance";

    private readonly ServerKit? _embedded;

    private TestServer(string url, ServerKit? embedded) => (Url, _embedded, Client) = (url, embedded, new IggyClient(IggyClientOptions.FromUrl(url)));

    /// <summary>The URL in the variable; <see langword="null"/> if it is not set.</summary>
    public static string? ConfiguredUrl { get; } = Environment.GetEnvironmentVariable("CHIRPS_TEST_IGGY") is { Length: > 0 } url ? url : null;

    public string Url { get; }

    public string Stream { get; } = $"test-{Guid.NewGuid():N}";

    public IggyClient Client { get; }

    /// <summary>Returns the server in the variable; <see langword="null"/> if it is not set.</summary>
    public static TestServer? Configured() => ConfiguredUrl is { } url ? new TestServer(url, null) : null;

    public static async Task<TestServer> StartAsync()
    {
        if (Configured() is { } configured)
        {
            return configured;
        }

        var embedded = await ServerKit.StartAsync();
        return new TestServer(embedded.Url, embedded);
    }

    public async ValueTask DisposeAsync()
    {
        if (await Client.GetStreamAsync(Stream) is not null)
        {
            await Client.DeleteStreamAsync(Stream);
        }

        await Client.DisposeAsync();
        if (_embedded is not null)
        {
            await _embedded.DisposeAsync();
        }
    }
}
