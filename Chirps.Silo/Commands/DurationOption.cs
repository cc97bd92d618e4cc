using System.CommandLine;
using Chirps.Node;

namespace Chirps.Silo.Commands;

/// <summary>An option that takes a duration. Its value is <see langword="null"/> if it is not given.</summary>
internal sealed class DurationOption : Option<TimeSpan?>
{
    /// <param name="name">The name, with its dashes.</param>
    /// <param name="description">The text in the help.</param>
    public DurationOption(string name, string description)
        : base(name)
    {
        Description = description;
        HelpName = "time";
        CustomParser = static result => Quantities.TryParseDuration(result.Tokens[0].Value, out var duration) ? duration : null;
        Validators.Add(result =>
        {
            if (result.Tokens is [var token, ..] && Problem(token.Value) is { } problem)
            {
                result.AddError(problem);
            }
        });
    }

    public TimeSpan Least { get; init; }

    public TimeSpan Most { get; init; } = TimeSpan.MaxValue;

    /// <summary>What the option takes, for the message about an invalid value.</summary>
    public string Expected { get; init; } = Quantities.DurationExample;

    /// <summary>Whether <c>1M</c> is an error instead of a warning, because a minute in place of a month would delete messages or repeat a job.</summary>
    public bool RefusesCapitalM { get; init; }

    private string? Problem(string text)
    {
        if (RefusesCapitalM && DurationText.RetentionProblem(text) is { } ambiguity)
        {
            return $"{Name}: {ambiguity}.";
        }

        var isValid = Quantities.TryParseDuration(text, out var duration) && duration >= Least && duration <= Most;
        return isValid ? null : $"{Name} takes {Expected}, not '{text}'.";
    }
}
