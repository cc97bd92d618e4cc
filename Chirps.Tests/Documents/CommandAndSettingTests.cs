using System.Collections;
using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using Chirps.Silo.Commands;
using Chirps.Silo.Configuration;

namespace Chirps.Tests.Documents;

/// <summary>Sends the commands and settings of the manual through the parsers of the program. <see cref="IggyUrlTests"/> does the same with URLs.</summary>
public sealed partial class CommandAndSettingTests : IDisposable
{
    private static readonly string[] _keys = [.. ConfigurationLayers.Options.Select(static option => $"{option.Key}:")];
    private static readonly string[] _sections = [.. _keys.Select(static key => key.Split(':')[1]).Distinct()];

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-manual-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(ManualPage.Names), MemberType = typeof(ManualPage))]
    public void The_commands_and_settings_of_a_page_are_accepted(string name)
    {
        var problems = ProblemsOf(new ManualPage(name)).ToList();

        Assert.True(problems.Count == 0, string.Join('\n', problems));
    }

    [Theory]
    [InlineData("```sh\nchirps memberz\n```", "memberz")]
    [InlineData("```sh\nchirps certs invite --name a > invitation   # a comment\n```", "--name")]
    [InlineData("```console\n$ chirps send\n```", "chirps send")]
    [InlineData("```sh\nkubectl exec chirps-1 -- chirps members --all-of-them\n```", "--all-of-them")]
    [InlineData("```sh\nchirps run --lisen 127.0.0.1:1\n```", "--lisen")]
    [InlineData("Run `chirps leases repair`.", "repair")]
    [InlineData("```sh\ndotnet run -- \\\n    --Chirps:Mesh:Node=a\n```", "Chirps:Mesh:Node")]
    [InlineData("Set `Chirps__Swim__Carrier=Pigeon`.", "Pigeon")]
    [InlineData("```yaml\n- { name: Chirps__Tls__CaFile, value: /ca.crt }\n```", "Chirps:Tls:CaFile")]
    [InlineData("```json\n{ \"Chirps\": { \"Limits\": { \"ControlBytes\": \"much\" } } }\n```", "much")]
    [InlineData("```toml\n[mesh]\nnode = \"a\"\n```", "node")]
    [InlineData("Raise `Consensus:LeaseDuration`.", "Consensus:LeaseDuration")]
    public void A_mistake_in_a_page_is_found(string text, string mistake)
    {
        var path = Path.Combine(_directory, "page.md");
        File.WriteAllText(path, text);

        Assert.Contains(ProblemsOf(new ManualPage(path)), problem => problem.Contains(mistake, StringComparison.Ordinal));
    }

    private IEnumerable<string> ProblemsOf(ManualPage page)
    {
        // The labels of signatures and keys also begin with "chirps".
        var inline = page.Name == "docs/contributors/wire-format.md" ? [] : page.InlineCode;
        return page.Blocks.SelectMany(BlockProblems).Concat(inline.SelectMany(InlineProblems));
    }

    private IEnumerable<string> BlockProblems(CodeBlock block)
    {
        if (block.Language == "toml" || (block.Language == "json" && block.Text.Contains("\"Chirps\":", StringComparison.Ordinal)))
        {
            return FileProblems(block);
        }

        if (block.Language == "yaml")
        {
            return SettingProblems(block.Text);
        }

        // In a block with prompts, the other lines are output.
        var lines = block.Text.Replace("\\\n", " ", StringComparison.Ordinal).Split('\n');
        var prompts = lines.Where(static line => line.StartsWith("$ ", StringComparison.Ordinal)).ToArray();
        var typed = prompts.Length > 0 ? prompts : lines;
        return block.Language is "csharp" or "mermaid" ? [] : typed.SelectMany(line => CommandProblems(line, isComplete: true).Concat(SettingProblems(line)));
    }

    private static IEnumerable<string> InlineProblems(string code)
    {
        var problems = CommandProblems(code, isComplete: false).Concat(SettingProblems(code));
        var key = Key().Match(code).Groups["key"].Value;
        var isOption = _sections.Contains(key.Split(':')[0]);
        var path = $"Chirps:{Index().Replace(key, "")}:";
        var exists = _keys.Any(known => known.Replace(":#", "", StringComparison.Ordinal).StartsWith(path, StringComparison.Ordinal));
        return isOption && !exists ? problems.Append($"{code}: no such option") : problems;
    }

    /// <param name="line">A line that may have a command of <c>chirps</c>.</param>
    /// <param name="isComplete">Whether missing arguments are a mistake. A sentence may name a command without them, or with a placeholder.</param>
    private static IEnumerable<string> CommandProblems(string line, bool isComplete)
    {
        if (Command().Match(line) is not { Success: true } command)
        {
            return [];
        }

        string[] arguments = [.. CommandLineParser.SplitCommandLine(command.Groups["arguments"].Value.Replace('\'', '"'))];
        if (arguments is ["demo", "raft" or "orleans", ..] && line.Contains("./chirps", StringComparison.Ordinal))
        {
            return []; // the script of the checkout runs these itself
        }

        var parsed = CommandTree.Make().Parse(arguments, new ParserConfiguration { ResponseFileTokenReplacer = null });
        var found = parsed.CommandResult.Command;
        var problems = isComplete ? parsed.Errors.Select(static error => error.Message) : [];
        if (found.TreatUnmatchedTokensAsErrors || !found.Parents.Any())
        {
            problems = problems.Concat(parsed.UnmatchedTokens.Select(static token => $"unexpected '{token}'"));
        }
        else if (found.Name == "run" && isComplete)
        {
            problems = problems.Concat(Read(arguments[1..], new Hashtable()));
        }

        return problems.Select(problem => $"{line}: {problem}");
    }

    /// <summary>Reads the arguments and environment variables in a text as one configuration.</summary>
    private static IEnumerable<string> SettingProblems(string text)
    {
        string[] arguments = [.. Argument().Matches(text).Select(static argument => argument.Value)];
        var variables = Variable().Matches(text).ToDictionary(static variable => variable.Groups["name"].Value, static variable => variable.Groups["value"].Value);
        var hasSettings = arguments.Length + variables.Count > 0;
        return hasSettings ? Read(arguments, variables).Select(problem => $"{text}: {problem}") : [];
    }

    private string[] FileProblems(CodeBlock block)
    {
        var path = Path.Combine(_directory, $"settings.{block.Language}");
        File.WriteAllText(path, block.Text);
        return Read(["--config", path], new Hashtable());
    }

    private static string[] Read(string[] arguments, IDictionary environment)
    {
        try
        {
            var settings = NodeSettings.Read(new ConfigurationLayers(arguments, environment));
            return [.. settings.Problems.Concat(settings.Unused).Select(static one => $"{one.Key}: {one.Problem}")];
        }
        catch (Chirps.Node.MeshConfigurationException exception)
        {
            return [exception.Message];
        }
    }

    /// <summary>
    /// A command at the start of a line, or after a prompt, a variable, a schedule of cron or <c>exec</c>. It ends at a comment or an operator of the shell. Words before a colon are output.
    /// </summary>
    [GeneratedRegex(@"(^|^\$ |=\S+ |\* +|-- |exec \S+ |&& |\| )(\./)?chirps (?![a-z ]+: )(?<arguments>[a-z-]('[^']*'|""[^""]*""|[^#>|&;'""])*)")]
    private static partial Regex Command();

    [GeneratedRegex(@"--Chirps:[\w:]+=[^\s""]+")]
    private static partial Regex Argument();

    [GeneratedRegex(@"(?<name>Chirps__\w+)(=|, value: )(?<value>\S+)")]
    private static partial Regex Variable();

    [GeneratedRegex(@"^(--)?(Chirps:)?(?<key>\w+(:\w+)+)( ?=.*)?$")]
    private static partial Regex Key();

    [GeneratedRegex(@":\d+")]
    private static partial Regex Index();
}
