using System.Collections;
using System.Text.RegularExpressions;
using Chirps.Hosting.Configuration;
using Chirps.Node.Credentials;
using Chirps.Silo.Configuration;
using Chirps.Tests.Architecture;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Operations;

/// <summary>A node can start with the settings in <c>deploy/</c>. They are read as a node reads them.</summary>
public sealed partial class DeploySettingsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-deploy-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Every_pod_starts_with_the_one_secret()
    {
        // The secret, created as described at the top of the file.
        var text = Read("kubernetes/chirps.yaml");
        var secret = Directory.CreateDirectory(Path.Combine(_directory, "secret")).FullName;
        AuthorityStore.Create(secret, "root", TimeSpan.FromDays(1), replace: false);
        var authority = SigningAuthority.Load(Path.Combine(secret, "ca.key"), Path.Combine(secret, "ca.crt"));
        var command = InviteCommandLine().Match(text);
        File.WriteAllText(
            Path.Combine(secret, "invitation"),
            InvitationLine.Create(authority, command.Groups[1].Value, [command.Groups[2].Value], null, null, "", [command.Groups[3].Value], DateTimeOffset.UtcNow).Line);
        File.WriteAllText(Path.Combine(secret, "token"), "0123456789abcdef0123456789abcdef");

        // Includes a pod number that does not occur in the file.
        foreach (var (pod, set) in new[] { ("chirps-0", "chirps"), ("chirps-41", "chirps"), ("authority-0", "authority") })
        {
            var document = text.Split("\n---\n").Single(part => part.Contains($"kind: StatefulSet\nmetadata:\n  name: {set}\n", StringComparison.Ordinal));
            var seen = Directory.CreateDirectory(Path.Combine(_directory, pod)).FullName;
            foreach (Match item in SecretItem().Matches(document))
            {
                File.Copy(Path.Combine(secret, item.Groups[1].Value), Path.Combine(seen, item.Groups[2].Value));
            }

            var read = Check(Environment(PodVariable().Matches(document), value => value.Replace("$(POD_NAME)", pod, StringComparison.Ordinal)
                .Replace("$(POD_IP)", "10.1.2.3", StringComparison.Ordinal)
                .Replace("/secret/", $"{seen}/", StringComparison.Ordinal)));

            Assert.Equal((pod, "10.1.2.3", true, true), (read.Mesh.Mesh.NodeId, read.Mesh.Mesh.AdvertiseAddress, read.Http.OpenMetrics, read.Mesh.Tls.IsIssued));
            Assert.Equal(set == "authority", File.Exists(Path.Combine(seen, "ca.key")));
            Assert.True(set == "authority"
                || (InvitationLine.TryParse(File.ReadAllText(read.Mesh.Tls.InvitationPath), out var line) && Invitation.TryVerify(line.Secret, authority.Trusted, out var invitation)
                && invitation.Covers(pod) && !invitation.Covers("authority-0") && invitation.Cluster == read.Mesh.Mesh.Cluster));
        }
    }

    [Theory]
    [InlineData("kubernetes/chirps.yaml", "terminationGracePeriodSeconds: ")]
    [InlineData("kubernetes/deployment/app.yaml", "terminationGracePeriodSeconds: ")]
    [InlineData("kubernetes/replaceable/app.yaml", "terminationGracePeriodSeconds: ")]
    [InlineData("kubernetes/statefulset/app.yaml", "terminationGracePeriodSeconds: ")]
    [InlineData("chirps.service", "TimeoutStopSec=")]
    public void A_node_is_not_killed_before_its_host_has_shut_down(string file, string setting)
    {
        var value = Read(file).Split(setting)[1].Split('\n')[0];

        Assert.True(TimeSpan.FromSeconds(int.Parse(value, System.Globalization.CultureInfo.InvariantCulture)) > new HostOptions().ShutdownTimeout);
    }

    [Theory]
    [InlineData("kubernetes/chirps.yaml", "docker build -f deploy/Dockerfile -t localhost/chirps:local .")]
    [InlineData("compose.yml", "build: { context: .., dockerfile: deploy/Dockerfile }")]
    public void The_image_is_built_once_and_its_name_is_not_one_of_Docker_Hub(string file, string build)
    {
        var text = Read(file);
        var images = text.Split('\n')
            .Select(static line => line.Trim())
            .Where(static line => line.StartsWith("image: ", StringComparison.Ordinal) && line.Contains("chirps", StringComparison.Ordinal));

        Assert.Equal(["image: localhost/chirps:local"], images.Distinct());
        Assert.Single(text.Split("\nservices:\n")[^1].Split('\n'), line => line.EndsWith(build, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("deployment")]
    [InlineData("statefulset")]
    public void A_users_program_accepts_the_settings_of_its_pod_and_serves_the_probed_port(string folder)
    {
        var text = Read($"kubernetes/{folder}/app.yaml").Replace("$(POD_NAME)", "app-7", StringComparison.Ordinal).Replace("$(POD_IP)", "10.1.2.3", StringComparison.Ordinal);
        var settings = PodVariable().Matches(text).Select(static one => $"{one.Groups[1].Value.Replace("__", ":", StringComparison.Ordinal)}={one.Groups[2].Value}");

        var options = new HostSettings(new ConfigurationBuilder().AddCommandLine([.. settings]).Build(), null).Read();

        Assert.Contains($"name: management, containerPort: {options.Mesh.ManagementAddress.Split(':')[1]} ", text, StringComparison.Ordinal);
        Assert.Contains($"mountPath: {options.Mesh.DataDirectory} ", text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_replaceable_pod_needs_only_its_settings_file_and_two_secrets()
    {
        var text = Read("kubernetes/replaceable/app.yaml");
        var configuration = new ConfigurationBuilder()
            .AddJsonFile(Path.Combine(Repository.Root, "deploy", "kubernetes", "replaceable", "appsettings.Production.json"))
            .AddCommandLine([$"Chirps:Tls:CaSecret={Credentials.Secrets.Create()}\n"]) // as the pipe into kubectl stores it
            .Build();

        var options = new HostSettings(configuration, null).Read();

        Assert.Equal(["ConnectionStrings__shop", "Chirps__Tls__CaSecret"], SecretVariable().Matches(text).Select(static one => one.Groups[1].Value));
        Assert.Contains($"name: management, containerPort: {options.Mesh.ManagementAddress.Split(':')[1]} ", text, StringComparison.Ordinal);
        Assert.Contains("{ name: Chirps__Mesh__Seeds__From, value: Store }", text, StringComparison.Ordinal);
        Assert.DoesNotContain("volumes:", text, StringComparison.Ordinal);
    }

    [Fact]
    [NeedsLinux]
    [Trait("Group", "processes")]
    public async Task The_health_check_of_the_image_follows_the_readiness_of_the_node()
    {
        await using var silo = new RunningSilo();
        await silo.StartAsync();
        string[] check = [$"CHIRPS_NODE={silo.Address}", "bash", Path.Combine(Repository.Root, "deploy", "image", "chirps-ready")];
        await MeshFixture.Eventually("it is healthy", async () => (await ExternalProgram.RunAsync("env", "", check)).Code == 0);

        await silo.RunAsync("leave");

        var (code, output) = await ExternalProgram.RunAsync("env", "", check);
        Assert.Equal((1, "not ready"), (code, output.Split('\n')[0]));
    }

    [Fact]
    public void The_nodes_of_compose_start_on_one_machine()
    {
        var nodes = Read("compose.yml").Split("\n  node-")[1..4].Select(service => Check(Environment(ComposeVariable().Matches(service)))).ToList();

        Assert.Equal(["node-1", "node-2", "node-3"], nodes.Select(node => node.Mesh.Mesh.NodeId));
        Assert.Equal(3, nodes.Select(node => node.Silo.HttpAddress).Distinct().Count());
        Assert.Equal(3, nodes.Select(node => node.Mesh.Mesh.ListenAddress).Distinct().Count());
        var targets = File.ReadAllText(DeployFiles.Configuration);
        Assert.All(nodes, node => Assert.Contains($"\"{node.Silo.HttpAddress}\"", targets, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("chirps.service")]
    [InlineData("Dockerfile")]
    public void The_service_and_the_image_start(string file) => Check(Environment(LineVariable().Matches(Read(file))));

    [Fact]
    public void The_publish_folder_of_the_service_does_not_collide_with_a_file_of_the_checkout()
    {
        var folder = PublishFolder().Match(Read("chirps.service")).Groups[1].Value;

        Assert.NotEmpty(folder);
        Assert.False(File.Exists(Path.Combine(Repository.Root, folder)));
    }

    [Theory]
    [InlineData("chirps.service")]
    [InlineData("Dockerfile")]
    [Trait("Group", "processes")]
    public async Task The_program_is_published_with_ReadyToRun_code(string file)
    {
        Assert.Contains(" --use-current-runtime ", PublishFolder().Match(Read(file)).Value, StringComparison.Ordinal);

        var (_, output) = await ExternalProgram.RunAsync(
            "dotnet",
            "",
            "msbuild",
            Path.Combine(Repository.Root, "Chirps.Silo"),
            "-p:UseCurrentRuntimeIdentifier=true",
            "-getProperty:PublishReadyToRun");

        Assert.Equal("true", output.Trim());
    }

    private static string Read(string name) => File.ReadAllText(Path.Combine(Repository.Root, "deploy", name));

    private static Hashtable Environment(MatchCollection variables, Func<string, string>? expand = null)
    {
        Assert.NotEmpty(variables);
        return new Hashtable(variables.ToDictionary(one => one.Groups[1].Value, one => expand is null ? one.Groups[2].Value : expand(one.Groups[2].Value)));
    }

    /// <summary>Fails with all errors that <c>chirps config check</c> reports.</summary>
    private static NodeSettings Check(Hashtable environment)
    {
        var read = NodeSettings.ReadValid(new ConfigurationLayers([], environment));
        Assert.Empty(read.MissingFiles());
        return read;
    }

    [GeneratedRegex(@"\{ name: (Chirps__\w+), value: ""?([^"" }]+)""? \}")]
    private static partial Regex PodVariable();

    [GeneratedRegex(@"\{ name: (\w+), valueFrom: \{ secretKeyRef: ")]
    private static partial Regex SecretVariable();

    [GeneratedRegex(@"\{ key: (\S+), path: (\S+) \}")]
    private static partial Regex SecretItem();

    [GeneratedRegex(@"certs invite .* --cluster (\S+) --names '(\S+)' --until-revoked --address (\S+) ")]
    private static partial Regex InviteCommandLine();

    [GeneratedRegex(@"^ +(Chirps__\w+): (\S+)$", RegexOptions.Multiline)]
    private static partial Regex ComposeVariable();

    [GeneratedRegex(@"dotnet publish .* -o (\S+)")]
    private static partial Regex PublishFolder();

    [GeneratedRegex(@"\b(Chirps__\w+)=(\S+)")]
    private static partial Regex LineVariable();
}
