using System.Collections;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Silo.Commands;
using Chirps.Silo.Configuration;

namespace Chirps.Tests.Silo;

/// <summary>The command <c>chirps config</c>, and the precedence of the configuration sources.</summary>
public sealed class ConfigCommandTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-config-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void The_command_line_wins_over_the_environment_over_files_over_defaults()
    {
        var toml = Write("a.toml", "[mesh]\ncluster = \"file\"\nnode_id = \"file\"\nlisten_addr = \"127.0.0.1:1\"\n");
        var environment = new Hashtable { ["Chirps__Mesh__NodeId"] = "environment", ["Chirps__Mesh__ListenAddress"] = "127.0.0.1:2" };

        var mesh = NodeSettings.Read(new ConfigurationLayers(["--config", toml, "--listen", "127.0.0.1:3"], environment)).Mesh.Mesh;

        Assert.Equal(("file", "environment", "127.0.0.1:3", "run"), (mesh.Cluster, mesh.NodeId, mesh.ListenAddress, mesh.DataDirectory));
    }

    [Theory]
    [InlineData("a.toml", "# nothing yet\n[mesh]\n")]
    [InlineData("a.json", "{}")]
    public void A_file_without_any_setting_gets_a_warning(string name, string text)
    {
        var (empty, other) = (Write(name, text), Write("b.toml", "[mesh]\ncluster = \"file\"\n"));

        var read = NodeSettings.ReadValid(new ConfigurationLayers(["--config", empty, "--config", other], new Hashtable()));

        Assert.Equal([("--config", $"has no effect: {empty} has no setting")], read.Unused);
    }

    [Fact]
    public void A_later_file_wins_and_its_list_replaces_the_whole_list()
    {
        var first = Write("a.toml", "[mesh.seeds]\nnodes = [\"a:1\", \"b:1\", \"c:1\"]\n[limits]\ncontrol_bytes = \"1MiB\"");
        var second = Write("b.json", """{"Chirps":{"Mesh":{"Seeds":{"Nodes":["d:1"]}},"Routes":[{"Profile":"Control","Backend":"quic"}]}}""");

        var mesh = NodeSettings.ReadValid(new ConfigurationLayers(["--config", first, "--config", second], new Hashtable())).Mesh;

        Assert.Equal(["d:1"], mesh.Mesh.Seeds.Nodes);
        Assert.Equal(1 << 20, mesh.Limits.ControlBytes);
        Assert.Single(mesh.Routes);
    }

    [Fact]
    public void A_list_given_as_one_text_is_shown_with_its_origin()
    {
        var read = NodeSettings.ReadValid(new ConfigurationLayers([], new Hashtable { ["Chirps__Mesh__Seeds__Nodes"] = "a:1,b:2" }));

        Assert.Equal(
            [("Chirps:Mesh:Seeds:Nodes:0", "a:1", "environment Chirps__Mesh__Seeds__Nodes"), ("Chirps:Mesh:Seeds:Nodes:1", "b:2", "environment Chirps__Mesh__Seeds__Nodes")],
            EffectiveSetting.Of(read).Where(static one => one.Key.Contains(":Nodes", StringComparison.Ordinal)).Select(static one => (one.Key, one.Value, one.Origin)));
    }

    [Fact]
    public async Task All_errors_of_all_sources_are_reported_with_key_and_place()
    {
        var toml = Write("bad.toml", "[mesh]\nclustre = \"x\"\n[limits]\ncontrol_bytes = \"lots\"\nloop_inbox = 1\n");

        var typed = await Type("config", "check", "--config", toml, "--Chirps:Swim:Period=fast", "--Logging:LogLevel:Default=Loud");

        Assert.Equal((ExitCode.Usage, ""), (typed.Code, typed.Output));
        Assert.Equal(
            [
                "Chirps:Limits:ControlBytes: 'lots' cannot be read; it must be a whole number of bytes, 65536 or 64KiB for example (bad.toml, line 4)",
                "Chirps:Limits:LoopInbox: 1 is outside of 16 to 1048576 (bad.toml, line 5)",
                $"Chirps:Swim:Period: 'fast' cannot be read; it must be {Quantities.DurationExample} (command line)",
                "Logging:LogLevel:Default: 'Loud' is not a log level; use one of Trace, Debug, Information, Warning, Error, Critical, None (command line)",
                "bad.toml, line 2: mesh.clustre: there is no such key; did you mean mesh.cluster?",
            ],
            typed.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.TrimEnd()).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_valid_configuration_gives_exit_code_0_and_a_missing_file_is_an_error()
    {
        var good = await Type("config", "check", "--json", "--id", "a");
        var missing = await Type("config", "check", "--config", Path.Combine(_directory, "none.toml"));
        var broken = await Type("config", "check", "--config", Write("c.json", "{\n  \"Chirps\": {\n"));

        Assert.True(good.Json.GetProperty("ok").GetBoolean());
        Assert.Equal((0, ExitCode.Usage, ExitCode.Usage), (good.Code, missing.Code, broken.Code));
        Assert.Contains("none.toml: cannot be read", missing.Error, StringComparison.Ordinal);
        Assert.Contains("c.json, line ", broken.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_without_the_outer_section_is_accepted_with_a_warning_for_each_key()
    {
        var file = Write("bare.json", """{ "Mesh": { "NodeId": "a" } }""");

        var typed = await Type("config", "check", "--config", file);
        var json = await Type("config", "check", "--config", file, "--json");

        Assert.Equal((ExitCode.Ok, "Mesh:NodeId: has no effect: write Chirps:Mesh:NodeId (bare.json)"), (typed.Code, typed.Error.TrimEnd()));
        Assert.DoesNotContain("is valid", typed.Output, StringComparison.Ordinal);
        Assert.Equal("Mesh:NodeId", json.Json.GetProperty("warnings")[0].GetProperty("key").GetString());
        Assert.True(json.Json.GetProperty("ok").GetBoolean());
    }

    [Theory]
    [InlineData("latin.json", "{\n  \"Chirps\": { \"Mesh\": {\n    \"DataDirectory\": \"daten-Z\u00fcrich\" } } }", "latin.json, line 3: byte 0xfc is not UTF-8")]
    [InlineData("latin.toml", "[mesh]\ndata_directory = \"daten-Z\u00fcrich\"", "latin.toml, line 2: byte 0xfc is not UTF-8")]
    public async Task A_file_in_another_encoding_is_an_error_with_its_line(string name, string text, string problem)
    {
        var path = Path.Combine(_directory, name);
        File.WriteAllText(path, text, Encoding.Latin1);

        var typed = await Type("config", "check", "--config", path);

        Assert.Equal(ExitCode.Usage, typed.Code);
        Assert.Contains(problem, typed.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_may_be_UTF_16_with_a_byte_order_mark()
    {
        const string Text = """{ "Chirps": { "Mesh": { "DataDirectory": "daten-Z\u00fcrich" } } }""";
        var marked = Path.Combine(_directory, "marked.json");
        File.WriteAllText(marked, Text, Encoding.Unicode);
        var plain = Path.Combine(_directory, "plain.json");
        File.WriteAllBytes(plain, Encoding.Unicode.GetBytes(Text));

        Assert.Equal("daten-Z\u00fcrich", NodeSettings.ReadValid(new ConfigurationLayers(["--config", marked], new Hashtable())).Mesh.Mesh.DataDirectory);
        Assert.Contains("UTF-16 without", Assert.Single(NodeSettings.Read(new ConfigurationLayers(["--config", plain], new Hashtable())).Problems).Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Shown_values_have_their_source_and_no_secrets()
    {
        var toml = Write("a.toml", "[mesh.backends.iggy]\nurl = \"iggy://me:s3cret@h:8090\"\n[limits]\ncontrol_deadline = \"2s\"");

        var all = await Type("config", "show", "--config", toml);
        var changed = await Type("config", "show", "--changed", "--json", "--config", toml, "--id", "a");

        Assert.Equal(0, all.Code);
        Assert.DoesNotContain("s3cret", all.Output + changed.Output, StringComparison.Ordinal);
        Assert.Contains("iggy://me:***@h:8090", all.Output, StringComparison.Ordinal);
        Assert.All(ConfigurationLayers.Options.Where(option => !option.IsList), option => Assert.Contains($"\n{option.Key} ", all.Output, StringComparison.Ordinal));
        Assert.Equal(
            ["Chirps:Mesh:NodeId=a (command line)", "Chirps:Backends:Iggy:Url=iggy://me:***@h:8090 (a.toml, line 2)", "Chirps:Limits:ControlDeadline=2s (a.toml, line 4)"],
            changed.Json.EnumerateArray().Select(row => $"{row.GetProperty("key")}={row.GetProperty("value")} ({row.GetProperty("origin")})"));
    }

    [Fact]
    public async Task An_unchanged_configuration_is_reported_as_text() => Assert.Equal("All values are at their defaults.", (await Type("config", "show", "--changed")).Output.TrimEnd());

    [Fact]
    public async Task Values_of_the_profile_are_shown_for_options_that_are_not_set()
    {
        string[] wan = ["--Chirps:Swim:Profile=Wan", "--Chirps:Swim:GossipFanout=7"];

        var read = NodeSettings.ReadValid(new ConfigurationLayers(wan, new Hashtable()));
        var shown = (await Type(["config", "show", "--json", .. wan])).Json.EnumerateArray().ToDictionary(row => row.GetProperty("key").GetString()!, row => row.GetProperty("value").GetString());

        Assert.Equal(SwimSettings.Wan.Period, read.Mesh.Swim.ToSettings(read.Mesh.State).Period);
        Assert.Equal((Quantities.Format(SwimSettings.Wan.Period), "7"), (shown["Chirps:Swim:Period"], shown["Chirps:Swim:GossipFanout"]));
    }

    [Theory]
    [InlineData("""{"Chirps":{"Routes":[{"Profile":"Control","Backend":"quic"},{"Profile":"Ephemeral","Backend":"quic"},{"Profile":"Durable","Backend":"iggy"}]}}""", 0)]
    [InlineData("""{"Chirps":{"Routes":[{"Profile":"Control","Backend":"quic"}]}}""", 2)]
    [InlineData("""{"Chirps":{"Mesh":{"Seeds":{"Nodes":["10.0.0.7:42000"]}}}}""", 1)]
    public async Task A_list_counts_as_changed_if_it_differs_as_a_whole(string json, int rows)
    {
        var changed = await Type("config", "show", "--changed", "--json", "--config", Write("list.json", json));

        Assert.Equal(rows, changed.Json.GetArrayLength());
    }

    [Fact]
    public async Task A_key_is_explained_with_its_limits_and_whether_it_needs_a_restart()
    {
        var known = await Type("config", "explain", "ControlBytes");
        var unknown = await Type("config", "explain", "ControlByte");

        var json = (await Type("config", "explain", "ControlBytes", "--json")).Json;
        Assert.Equal(
            ("Chirps:Limits:ControlBytes", "4194304", "1 to 268435456"),
            (json.GetProperty("key").GetString(), json.GetProperty("default").GetString(), json.GetProperty("limits").GetString()));
        Assert.Contains("1 to 268435456", known.Output, StringComparison.Ordinal);
        Assert.Contains("restart: no, if it does not exceed the value at the start", known.Output, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Negative, unknown.Code);
        Assert.Contains("Did you mean 'ControlBytes'?", unknown.Error, StringComparison.Ordinal);
    }

    private static Task<Typed> Type(params string[] arguments) => RunningSilo.TypeAsync(CancellationToken.None, arguments);

    private string Write(string name, string text)
    {
        var path = Path.Combine(_directory, name);
        File.WriteAllText(path, text);
        return path;
    }
}
