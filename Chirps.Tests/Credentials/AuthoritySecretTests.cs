using System.Text;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Credentials;

/// <summary>The authority as a setting: <c>Chirps:Tls:CaSecret</c>.</summary>
public sealed class AuthoritySecretTests : IAsyncLifetime
{
    private static readonly TransportIdentity _identity = new("chirps", "a");

    private readonly MeshHosts _hosts = new();
    private readonly string _secret = Secrets.Create();

    /// <summary>The part of the line that is the private key, without its constant beginning.</summary>
    private string KeyPart => _secret.Split('.')[1][50..90];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task A_node_with_the_exported_line_joins_a_node_that_signs_with_the_files()
    {
        var directory = Path.Combine(_hosts.DataDirectory, "authority");
        await TypeAsync("certs", "init", "--directory", directory);
        var exported = await TypeAsync("certs", "export", "--directory", directory);
        await _hosts.StartHostAsync("a", configure: options => options.Tls.CaKeyPath = Path.Combine(directory, "ca.key"));

        var joining = await StartAsync("b", Assert.Single(exported.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)));

        await joining.Joined.WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(2, joining.Membership.Members.Count);
        Assert.Throws<AuthorityException>(() => joining.Certificates.Invite(["*"], null, null, []));
    }

    [Fact]
    public async Task Nothing_is_exported_or_created_without_an_authority()
    {
        var directory = Path.Combine(_hosts.DataDirectory, "authority");

        var exported = await TypeAsync("certs", "export", "--directory", directory);

        Assert.Equal((1, "", false), (exported.Code, exported.Output, Directory.Exists(directory)));
        Assert.Contains("chirps certs init", exported.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("old", "old new")]
    [InlineData("old new", "new old")]
    [InlineData("new old", "new")]
    public async Task The_nodes_before_and_after_each_of_three_rollouts_form_one_mesh(string before, string after)
    {
        var secrets = new Dictionary<string, string> { ["old"] = _secret, ["new"] = Secrets.Create() };
        await StartAsync("a", [.. before.Split(' ').Select(name => secrets[name])]);

        var joining = await StartAsync("b", [.. after.Split(' ').Select(name => secrets[name])]);

        await joining.Joined.WaitAsync(MeshFixture.WaitTimeout);
        var first = AuthoritySecret.Parse(secrets[after.Split(' ')[0]])!;
        Assert.True(CertificateText.IsIssuedBy(joining.Certificates.Material.CertificatePem, first.Issuing.CertificatePem));
        Assert.Equal(after.Split(' ').Length, CertificateText.Split(joining.Certificates.Material.AuthorityPem).Count);
    }

    [Fact]
    public void Each_start_has_a_new_key_and_a_certificate_is_replaced_when_a_third_of_its_time_is_left()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var tls = new TlsOptions { CaSecret = [_secret] };
        var source = new SecretCredentials(tls, _identity, clock);
        var first = source.Material;
        Assert.NotEqual(first.KeyPem, new SecretCredentials(tls, _identity, clock).Material.KeyPem);

        clock.Advance(TimeSpan.FromDays(19));
        Assert.Same(first, source.Snapshot().Load());

        clock.Advance(TimeSpan.FromDays(2));
        Assert.True(source.Snapshot().Load().IsTrustedAt(clock.GetUtcNow().AddDays(29)));
    }

    [Fact]
    public void An_expired_authority_signs_nothing()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow.AddYears(11));

        var refusal = Assert.Throws<AuthorityException>(() => new SecretCredentials(new TlsOptions { CaSecret = [_secret] }, _identity, clock));

        Assert.Contains("expired", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_line_that_was_cut_anywhere_is_not_accepted()
        => Assert.DoesNotContain(Enumerable.Range(0, _secret.Length), length => AuthoritySecret.Parse(_secret[..length]) is not null);

    [Theory]
    [InlineData("Chirps:Tls:CaSecret", "!", "entry 1 is not a complete line")]
    [InlineData("Chirps:Tls:CaSecret:0", "\ufffd", "save the file as UTF-8")]
    [InlineData("Chirps:CaSecret", "", "Did you mean Chirps:Tls:CaSecret?")]
    [InlineData("Chirps:Tls:CaKeyPath", "", "belongs in Chirps:Tls:CaSecret")]
    [InlineData("Chirps:Mesh:Seeds:From", "", "belongs in Chirps:Tls:CaSecret")]
    [InlineData("Chirps:Mesh:Seeds:Nodes:0", "", "***")]
    public void An_error_does_not_quote_the_secret(string key, string damage, string problem)
    {
        var refusal = Assert.Throws<MeshConfigurationException>(() => Read($"{key}={_secret}{damage}"));

        Assert.Contains(problem, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(KeyPart, refusal.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CaKeyPath")]
    [InlineData("CaPath")]
    [InlineData("InvitationPath")]
    public void A_second_source_of_certificates_stops_the_start(string option)
    {
        var refusal = Assert.Throws<MeshConfigurationException>(() => Read($"Chirps:Tls:CaSecret={_secret}", $"Chirps:Tls:{option}=file"));

        Assert.Contains("use one of them", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--Chirps:Tls:CaSecret")]
    [InlineData("--Chirps:Tls:CaSecret:0")]
    public async Task The_command_config_shows_stars(string option)
    {
        var shown = await TypeAsync("config", "show", $"{option}={_secret}");

        Assert.Matches(@"CaSecret:0 .*\*\*\*", shown.Output);
        Assert.DoesNotContain(KeyPart, shown.Output + shown.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("show", "--Chirps:Tls:CaSecret=OLD")]
    [InlineData("check", "--Chirps:Tls:CaKeyPath")]
    [InlineData("check", "--Chirps:Mesh:Seeds:Nodes:0")]
    public async Task The_command_config_does_not_print_a_misplaced_secret(string command, string before)
    {
        var typed = await TypeAsync("config", command, before, _secret);

        Assert.Matches(@"\*\*\*|belongs in Chirps:Tls:CaSecret", typed.Output + typed.Error);
        Assert.DoesNotContain(KeyPart, typed.Output + typed.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_variable_is_not_appended_to_the_list_of_a_file_whose_secret_would_still_sign()
    {
        var refusal = Assert.Throws<MeshConfigurationException>(() => Read($"Chirps:Tls:CaSecret:0={_secret}", $"Chirps:Tls:CaSecret={Secrets.Create()}"));

        Assert.Contains("both as a list and as text", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_secret_is_in_no_log_line_key_value_or_file()
    {
        var log = new RecordingLogger();
        var host = await _hosts.StartHostAsync(
            "a",
            services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)),
            options => options.Tls.CaSecret = [_secret]);
        var node = host.Services.GetRequiredService<MeshNode>();
        node.Apply(Read($"Chirps:Tls:CaSecret={Secrets.Create()},{_secret}"));
        var keys = node.ClusterState.SelectMany(static state => state.Entries).Select(static entry => Encoding.UTF8.GetString(entry.Value.Span)).ToList();
        await host.StopAsync();
        await node.DisposeAsync();

        var files = Directory.EnumerateFiles(_hosts.DataDirectory, "*", SearchOption.AllDirectories).Select(File.ReadAllText);
        var all = string.Join('\n', [.. Enum.GetValues<LogLevel>().SelectMany(log.At), .. keys, .. files]);

        Assert.Contains("listens on", all, StringComparison.Ordinal);
        Assert.DoesNotContain(KeyPart, all, StringComparison.Ordinal);
        Assert.DoesNotContain("PRIVATE KEY", all, StringComparison.Ordinal);
    }

    private static MeshOptions Read(params string[] settings) => OptionsReader.Read(new ConfigurationBuilder().AddCommandLine(settings).Build());

    private static Task<Typed> TypeAsync(params string[] arguments) => RunningSilo.TypeAsync(CancellationToken.None, arguments);

    private async Task<MeshNode> StartAsync(string name, params string[] secrets)
    {
        var host = await _hosts.StartHostAsync(name, configure: options => options.Tls.CaSecret = secrets);
        return host.Services.GetRequiredService<MeshNode>();
    }
}
