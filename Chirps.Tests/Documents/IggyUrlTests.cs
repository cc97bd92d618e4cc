using System.Collections;
using System.Text.RegularExpressions;
using Chirps.Iggy.Client;
using Chirps.Node;
using Chirps.Silo.Configuration;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Documents;

/// <summary>The addresses of Iggy servers in the manual.</summary>
public sealed partial class IggyUrlTests : IDisposable
{
    private readonly string _authority = Path.GetTempFileName();

    public static TheoryData<string> Urls =>
    [
        .. ManualPage.All.SelectMany(static page => Url().Matches(page.Text)).Select(static url => url.Value).Distinct(),
    ];

    public void Dispose() => File.Delete(_authority);

    [Theory]
    [MemberData(nameof(Urls))]
    public void Every_address_is_a_valid_setting(string url)
    {
        File.WriteAllText(_authority, TestPki.Authority.CertificatePem);
        var setting = $"--Chirps:Backends:Iggy:Url={url.Replace("/etc/iggy/ca.pem", Uri.EscapeDataString(_authority), StringComparison.Ordinal)}";

        Assert.Empty(NodeSettings.Read(new ConfigurationLayers([setting], new Hashtable())).Problems);
    }

    [Fact]
    public async Task A_malformed_server_stops_the_start_with_the_name_of_the_key()
    {
        await using var mesh = new DurableMesh();
        var options = mesh.Options("a");
        options.Backends.Iggy.Url = "iggy://127.0.0.1:1,127.0.0.1:port";

        var error = await Assert.ThrowsAsync<MeshConfigurationException>(() => mesh.StartAsync(options));

        Assert.Contains("Chirps:Backends:Iggy:Url", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_client_says_why_it_refuses_QUIC()
        => Assert.Matches(@"no ALPN.*iggy\+tls://", Assert.Throws<FormatException>(static () => IggyClientOptions.FromUrl("iggy+quic://user:p@ss@host:8080")).Message);

    [GeneratedRegex(@"iggy(\+tls)?://\w[^\s`""|)]*(?<!:)")]
    private static partial Regex Url();
}
