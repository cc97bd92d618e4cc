using System.CommandLine;
using Chirps.Node;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Configuration;

namespace Chirps.Silo.Commands.Configuration;

/// <summary>Checks, shows and explains the configuration that a node would use. It needs no running node.</summary>
internal static class ConfigCommand
{
    public static Command Make() => new("config", "Check, show and explain the configuration") { Check(), Show(), Explain() };

    private static Command Check()
    {
        var json = Json();
        return Serve(new Command("check", "List all errors in the configuration; exit code 2 if there is one") { json }, (parsed, layers, output) =>
        {
            var read = NodeSettings.Read(layers);
            var problems = WithOrigins(read, read.Problems.Concat(read.MissingFiles()));
            var warnings = WithOrigins(read, read.Warnings);
            if (parsed.GetValue(json))
            {
                output.WriteLine(System.Text.Json.JsonSerializer.Serialize(new { ok = problems.Count == 0, problems, warnings }, NodeClient.Json));
                return problems.Count == 0 ? ExitCode.Ok : ExitCode.Usage;
            }

            problems.Concat(warnings)
                .ToList()
                .ForEach(one => parsed.InvocationConfiguration.Error.WriteLine(DisplayFormat.Line($"{one.Key}: {one.Problem}{(one.Origin is null ? "" : $" ({one.Origin})")}")));
            if (problems.Count == 0)
            {
                var files = string.Join(", ", layers.Files.Skip(1).Select(Path.GetFileName).DefaultIfEmpty("defaults"));
                output.WriteLine(warnings.Count switch
                {
                    0 => $"The configuration is valid: {files}.",
                    var count when count > read.Unused.Count() => $"A node can start with this configuration, but check the settings above: {files}.",
                    1 => $"A node can start with this configuration, but ignores the setting above: {files}.",
                    var count => $"A node can start with this configuration, but ignores the {count} settings above: {files}.",
                });
            }

            return problems.Count == 0 ? ExitCode.Ok : ExitCode.Usage;
        });
    }

    private static Command Show()
    {
        var prefix = new Argument<string?>("key") { Description = "Show only this key or section: Chirps:Limits", Arity = ArgumentArity.ZeroOrOne };
        var json = Json();
        var changed = new Option<bool>("--changed") { Description = "Show only values that differ from the default" };
        return Serve(new Command("show", "Show every value and where it comes from") { prefix, changed, json }, (parsed, layers, output) =>
        {
            var read = NodeSettings.Read(layers);
            var rows = EffectiveSetting.Of(read)
                .Where(row => (parsed.GetValue(prefix) is not { } key || IsSetting(key) || EffectiveSetting.IsIn(row.Key, key)) && !(parsed.GetValue(changed) && row.IsDefault))
                .ToList();
            if (parsed.GetValue(json))
            {
                output.WriteLine(
                    System.Text.Json.JsonSerializer.Serialize(rows.Select(row => new { key = row.Key, value = row.Value, origin = row.Origin, isDefault = row.IsDefault }), NodeClient.Json));
            }
            else if (rows.Count == 0)
            {
                output.WriteLine(parsed.GetValue(changed) ? "All values are at their defaults." : $"There is no key '{DisplayFormat.Line(parsed.GetValue(prefix) ?? "")}'.");
            }
            else
            {
                var table = new TextTable(new("KEY"), new("VALUE"), new("FROM"));
                foreach (var row in rows)
                {
                    var dimmed = row.IsDefault ? "grey" : null;
                    table.Add((row.Key, null), (row.Value, dimmed ?? "bold"), (row.Origin, dimmed));
                }
                table.Print(output);
            }

            if (read.Problems.Count > 0)
            {
                parsed.InvocationConfiguration.Error.WriteLine($"chirps: the configuration has {(read.Problems.Count == 1 ? "an error" : $"{read.Problems.Count} errors")}; see: chirps config check");
            }

            return read.Problems.Count == 0 ? ExitCode.Ok : ExitCode.Usage;
        }, prefix);
    }

    private static Command Explain()
    {
        var key = new Argument<string>("key") { Description = "A key, its last part, or a section" };
        var json = new Option<bool>("--json") { Description = "Write JSON: one object per line" };
        var command = new Command("explain", "Explain an option: meaning, default, limits, and whether a change needs a restart") { key, json };
        command.SetAction(parsed =>
        {
            var wanted = parsed.GetRequiredValue(key);
            var found = ConfigurationLayers.Options.Where(option => EffectiveSetting.IsIn(option.Key, wanted) || option.Key.EndsWith($":{wanted}", StringComparison.OrdinalIgnoreCase)).ToList();
            if (found.Count == 0)
            {
                var names = ConfigurationLayers.Options.SelectMany(option => new[] { option.Key, option.Property.Name });
                parsed.InvocationConfiguration.Error.WriteLine(DisplayFormat.Line($"chirps: there is no key '{wanted}'.{Similar.Hint(wanted, names)}"));
                return ExitCode.Negative;
            }

            var output = parsed.InvocationConfiguration.Output;
            found.ForEach(option =>
            {
                if (parsed.GetValue(json))
                {
                    output.WriteLine(System.Text.Json.JsonSerializer.Serialize(ConfigurationReference.Describe(option), NodeClient.Json));
                }
                else
                {
                    ConfigurationReference.Explain(output, option);
                }
            });
            return ExitCode.Ok;
        });
        return command;
    }

    private static Option<bool> Json() => new("--json") { Description = "Write JSON" };

    /// <summary>Adds to each problem where its key was set.</summary>
    private static List<Finding> WithOrigins(NodeSettings read, IEnumerable<(string Key, string Problem)> problems)
        => [.. problems.Select(one => new Finding(one.Key, one.Problem, read.OriginOf(one.Key)))];

    /// <summary>Whether a word is a setting. The parser also assigns settings to an optional argument.</summary>
    private static bool IsSetting(string? word) => word?.StartsWith("--", StringComparison.Ordinal) == true;

    private static Command Serve(Command command, Func<ParseResult, ConfigurationLayers, TextWriter, int> run, Argument<string?>? word = null)
    {
        command.TreatUnmatchedTokensAsErrors = false;
        var settings = CommandLineSettings.AddTo(command);
        command.SetAction(parsed =>
        {
            try
            {
                string[] first = word is not null && parsed.GetValue(word) is { } text && IsSetting(text) ? [text] : [];
                return run(parsed, new ConfigurationLayers([.. first, .. settings(parsed)]), parsed.InvocationConfiguration.Output);
            }
            catch (MeshConfigurationException exception)
            {
                exception.Problems.ToList().ForEach(one => parsed.InvocationConfiguration.Error.WriteLine(DisplayFormat.Line($"{one.Key}: {one.Problem}")));
                return ExitCode.Usage;
            }
        });
        return command;
    }

    /// <summary>An entry in the output of <c>config check --json</c>.</summary>
    private sealed record Finding(string Key, string Problem, string? Origin);
}
