using System.CommandLine;
using System.Text.Json;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Keys;

namespace Chirps.Tests.Silo;

/// <summary>The command <c>chirps keys</c>: output and exit code.</summary>
public sealed class KeysCommandTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-keys-").FullName;

    private string KeyPath => Path.Combine(_directory, "keys");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void A_key_can_be_created_used_and_removed()
    {
        Assert.Equal(0, Run("new").Code);
        Assert.Contains("chirps keys use 2", Run("new").Output, StringComparison.Ordinal);
        Assert.Equal(["in use", "accepted"], States());

        Assert.Contains("chirps keys remove 1", Run("use", "2").Output, StringComparison.Ordinal);
        Assert.Equal(["accepted", "in use"], States());

        Assert.Equal(0, Run("remove", "1").Code);
        Assert.Equal(["in use"], States());
    }

    [Fact]
    [NeedsLinux]
    public void Only_the_owner_can_read_the_key_file()
    {
        Run("new");
        Run("new");

        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(KeyPath));
    }

    [Fact]
    public void The_list_does_not_reveal_keys()
    {
        Run("new");
        var secret = File.ReadAllLines(KeyPath)[1].Split(' ')[1];

        var listed = Run("list");

        Assert.Equal(64, secret.Length);
        Assert.DoesNotContain(secret[..16], listed.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Keys_of_another_file_are_added_but_not_used_yet()
    {
        Run("new");
        var other = Path.Combine(_directory, "other");
        File.Copy(KeyPath, other);
        Run("new", "--file", other);

        Assert.Contains("added key 2", Run("add", other).Output, StringComparison.Ordinal);
        Assert.Equal(["in use", "accepted"], States());
        Assert.Contains("has all of them", Run("add", other).Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_different_key_with_the_same_number_is_refused()
    {
        Run("new");
        var other = Path.Combine(_directory, "other");
        Run("new", "--file", other);

        var refused = Run("add", other);

        Assert.Equal(1, refused.Code);
        Assert.Contains("Key 1 is another one here", refused.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_rotation_of_the_whole_mesh_does_not_accept_a_file()
    {
        foreach (var words in new[] { new[] { "rotate", "--file", "x" }, ["--file", "x", "rotate"] })
        {
            var parsed = KeysCommand.Make(new NodeAccess()).Parse(words);

            Assert.Contains("each node changes its own", Assert.Single(parsed.Errors).Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("remove", "1")]
    [InlineData("remove", "9")]
    [InlineData("use", "9")]
    [InlineData("use", "0")]
    [InlineData("use", "256")]
    [InlineData("use")]
    [InlineData("add", "nowhere")]
    public void Invalid_arguments_are_refused_and_change_nothing(params string[] arguments)
    {
        Run("new");
        var before = File.ReadAllText(KeyPath);

        Assert.Equal(1, Run(arguments).Code);

        Assert.Equal(before, File.ReadAllText(KeyPath));
    }

    [Fact]
    public void Every_command_writes_the_same_JSON_fields_without_keys()
    {
        var other = Path.Combine(_directory, "other");

        Run("new");
        File.Copy(KeyPath, other);
        Run("new", "--file", other);
        JsonElement[] answers = [Json("add", other), Json("new"), Json("use", "2"), Json("use", "2"), Json("remove", "1"), Json("list")];

        Assert.Equal(["2", "3", "2", "", "1", ""], answers.Select(one => string.Join(',', one.GetProperty("changed").EnumerateArray())));
        Assert.Equal([1, 1, 2, 2, 2, 2], answers.Select(one => one.GetProperty("current").GetInt32()));
        var left = answers[^1].GetProperty("keys");
        Assert.Equal([(2, true), (3, false)], left.EnumerateArray().Select(one => (one.GetProperty("key").GetInt32(), one.GetProperty("inUse").GetBoolean())));
        Assert.Equal(["key", "fingerprint", "made", "inUse"], left[0].EnumerateObject().Select(one => one.Name));
        Assert.DoesNotContain(File.ReadAllLines(KeyPath)[1].Split(' ')[1][..16], left.ToString(), StringComparison.Ordinal);

        JsonElement Json(params string[] arguments) => JsonElement.Parse(Assert.Single(Run([.. arguments, "--json"]).Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
    }

    [Fact]
    public void Without_a_key_file_the_error_says_how_to_create_one()
    {
        var refused = Run("list");

        Assert.Equal(1, refused.Code);
        Assert.Contains("chirps keys new", refused.Error, StringComparison.Ordinal);
    }

    private IEnumerable<string> States() => Run("list").Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split("  ")[^1].Trim());

    private (int Code, string Output, string Error) Run(params string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        string[] all = arguments.Contains("--file") ? arguments : [.. arguments, "--file", KeyPath];
        var code = KeysCommand.Make(new NodeAccess()).Parse(all).Invoke(new InvocationConfiguration { Output = output, Error = error });
        return (code, output.ToString(), error.ToString());
    }
}
