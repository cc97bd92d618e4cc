using System.Text.Json;
using Chirps.Iggy.Durable;
using Chirps.Silo.Commands;
using Chirps.Silo.Commands.Display;
using Chirps.Tests.Node;
using Chirps.Tests.Operations;
using Chirps.Tests.Silo;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Released;

/// <summary>Commands in existing scripts still work, and their JSON output still has all fields.</summary>
public sealed class ReleasedCommandTests
{
    private const string File = "cli.txt";
    private const string ExitCodes = "exit codes";

    /// <summary>Marks a line with a command.</summary>
    private const string Prompt = "$ ";

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void Every_command_accepts_the_same_arguments(string version)
    {
        var today = CommandText.All(CommandTree.Make()).SelectMany(one => CommandText.Lines(one.Command).Select(line => $"{one.Path} {line}").Prepend(one.Path));
        var promised = Released(version)
            .Where(one => one.Title.StartsWith("chirps", StringComparison.Ordinal))
            .SelectMany(one => one.Below.Where(line => !IsTyped(line)).Select(line => $"{one.Title} {line}").Prepend(one.Title));

        ReleasedVersion.Of(version).AssertKept(promised, today);
    }

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void Every_example_of_the_help_is_still_understood(string version)
        => Assert.All(
            Released(version).SelectMany(one => one.Below).Where(IsTyped),
            line => Assert.Empty(CommandTree.Make().Parse(line[$"{Prompt}chirps ".Length..].Replace('\'', '"')).Errors));

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void Every_exit_code_means_what_it_meant(string version)
        => ReleasedVersion.Of(version).AssertKept(Released(version).Single(one => one.Title == ExitCodes).Below, Codes());

    [Fact]
    [NeedsLinux]
    [Expects(LogEvent.RevocationApplied, LogEvent.ProgressNotStored, LogEvent.LeaseLost)]
    [Trait("Group", "releases")]
    public async Task Every_command_has_the_same_exit_code_and_all_fields_of_its_JSON()
    {
        await using var silos = new Silos();
        await RecordedSilos.StartAsync(silos);
        var directory = Directory.CreateDirectory(Path.Combine(silos.Directory, "commands")).FullName;
        var problems = ReleasedVersion.All.ToDictionary(version => version, _ => new List<string>());
        var recorded = new List<TextBlock>();

        // A command that several versions recorded runs once. Some commands occur repeatedly and their order matters, so the order of the newest version is used.
        foreach (var typed in ReleasedVersion.All.SelectMany(Typed).GroupBy(one => (one.Command.Title, one.Repetition)))
        {
            if (typed.Key.Title.StartsWith($"{Prompt}chirps lag orders ", StringComparison.Ordinal))
            {
                await ReadersAreListedAsync(silos);
            }

            var (code, output) = await TypeAsync([.. typed.Key.Title[Prompt.Length..].Split(" & ").Select(Words)]);
            string[] lines = [.. output.Split('\n').Where(line => line.StartsWith('{') || line.StartsWith('['))];
            recorded.Add(new TextBlock(typed.Key.Title, [$"exit {code}", .. lines.Select(line => line.Replace(directory, "DIR", StringComparison.Ordinal))]));
            foreach (var (version, command, _) in typed.Where(one => !one.Version.IsRecording))
            {
                var missing = JsonShape.Missing(Json(command.Below.Skip(1)), Json(lines));
                problems[version].AddRange((command.Below[0] == $"exit {code}" ? missing : missing.Prepend($"was {command.Below[0]}, and is {code}")).Select(problem => $"{command.Title}: {problem}"));
            }
        }

        Assert.All(ReleasedVersion.All.Where(version => version.IsRecording), version => version.Write(File, Today().Concat(recorded)));
        Assert.All(problems, one => one.Key.AssertNone(one.Value));

        string[] Words(string typed)
            => [.. typed.Split(' ').Skip(1).Select(word => word switch { "A" => silos.Addresses[0], "B" => silos.Addresses[1], _ => word.Replace("DIR", directory, StringComparison.Ordinal) })];
    }

    private static IEnumerable<TextBlock> Released(string version)
    {
        var released = ReleasedVersion.Of(version);
        return released.Blocks(File, () => Today().Concat(Typed(released).Select(one => one.Command)));
    }

    private static IEnumerable<(ReleasedVersion Version, TextBlock Command, int Repetition)> Typed(ReleasedVersion version)
    {
        TextBlock[] typed = [.. version.Blocks(File).Where(static one => IsTyped(one.Title))];
        return typed.Select((one, at) => (version, one, typed.Take(at).Count(former => former.Title == one.Title)));
    }

    private static bool IsTyped(string line) => line.StartsWith(Prompt, StringComparison.Ordinal);

    private static IEnumerable<TextBlock> Today()
        => CommandText.All(CommandTree.Make())
            .Select(
                one => new TextBlock(
                    one.Path,
                    [
                        .. CommandText.Lines(one.Command),
                        .. CommandExamples.Of(one.Path).Where(static line => line.StartsWith("chirps", StringComparison.Ordinal)).Select(static line => Prompt + line.Split(" | ")[0].Split(" > ")[0]),
                    ]))
            .Prepend(new TextBlock(ExitCodes, [.. Codes()]));

    private static IEnumerable<string> Codes() => typeof(ExitCode).GetFields().Select(code => $"{code.Name} = {code.GetRawConstantValue()}");

    /// <summary>The recorded lag lists the silos, which appear when they have stored their progress: some time after the publisher has its receipt.</summary>
    private static Task ReadersAreListedAsync(Silos silos)
        => MeshFixture.Eventually("a silo has stored its progress", async () => (await silos.Services[0].GetRequiredService<IDurableChannels>().LagAsync("orders")).Count > 0);

    /// <summary>Runs a command. If there are two, the first follows a stream, and the second one ends it.</summary>
    private static async Task<(int Code, string Output)> TypeAsync(string[][] typed)
    {
        if (typed is not [var follows, var ends])
        {
            var one = await RunningSilo.TypeAsync(CancellationToken.None, typed[0]);
            return (one.Code, one.Output);
        }

        var following = new Following(follows);
        await following.Begun;
        await RunningSilo.TypeAsync(CancellationToken.None, ends);
        return (await following.Ended, following.Output);
    }

    private static JsonElement Json(IEnumerable<string> lines) => JsonElement.Parse($"[{string.Join(',', lines)}]");
}
