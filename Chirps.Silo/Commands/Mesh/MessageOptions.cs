using System.CommandLine;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>The options of commands that send messages.</summary>
internal static class MessageOptions
{
    private static readonly TimeSpan _deadlineMax = TimeSpan.FromMinutes(10);

    public static Option<string> Topic() => new("--topic", "-t") { Description = "The topic; its subscribers get the message", Required = true, HelpName = "topic" };

    public static Option<MessageProfile> Profile()
        => new("--profile", "-p") { Description = "Control (acknowledged), Ephemeral (best effort) or Durable (stored)", DefaultValueFactory = _ => MessageProfile.Control };

    public static DurationOption Deadline()
        => new("--deadline", "How long to wait for the result: 500ms, 5s, 1m (default: set by the node)") { Least = TimeSpan.FromMilliseconds(1), Most = _deadlineMax, Expected = "1ms to 10m" };

    public static Option<int?> Lane()
    {
        var option = new Option<int?>("--lane")
        {
            Description = "Lane of a Control message: urgent, bulk, or the number of a data lane, 2 or higher",
            HelpName = "lane",
            CustomParser = result => ParseLane(result.Tokens[0].Value),
        };
        option.Validators.Add(result =>
        {
            if (result.Tokens.Count > 0 && ParseLane(result.Tokens[0].Value) is null)
            {
                result.AddError($"--lane takes urgent, bulk, or a number of at least 2, not '{result.Tokens[0].Value}'.");
            }
        });
        return option;
    }

    public static int? Milliseconds(TimeSpan? duration) => duration is { } given ? (int)Math.Ceiling(given.TotalMilliseconds) : null;

    /// <summary>Returns the outcome, with the reason if there is one.</summary>
    public static string Name(SendReceipt receipt) => receipt.Reason == SendFailure.None ? receipt.Outcome.ToString() : $"{receipt.Outcome} ({receipt.Reason})";

    /// <summary>Returns the offset and the id of a message, if it has them, for the end of a line.</summary>
    public static string Id(SendReceipt receipt)
    {
        var position = receipt.Offset is { } offset ? $", at offset {offset}" : "";
        return receipt.MessageId == Guid.Empty ? position : $"{position} [{receipt.MessageId}]";
    }

    private static int? ParseLane(string text) => text.ToLowerInvariant() switch
    {
        "urgent" => 0,
        "bulk" => 1,
        _ => int.TryParse(text, out var lane) && lane is >= 0 and <= 15 ? lane : null,
    };
}
