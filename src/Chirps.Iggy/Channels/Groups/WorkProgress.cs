using System.Globalization;
using Chirps.Channels.Groups.Core;

namespace Chirps.Channels.Groups;

/// <summary>The progress of a group in a partition, which says more than one offset can. The format is documented in <c>docs/contributors/wire-format.md</c>.</summary>
/// <param name="Next">All messages before this offset are processed, except those that <paramref name="Keys"/> names.</param>
/// <param name="StoredAt">When the message before <paramref name="Next"/> was stored, in microseconds. If the partition has another message there, the progress is not valid.</param>
/// <param name="Keys">The keys with unprocessed messages.</param>
internal sealed record WorkProgress(ulong Next, ulong StoredAt, IReadOnlyList<KeyProgress> Keys)
{
    private const string ForeignMark = "foreign";

    /// <summary>All earlier messages are processed.</summary>
    public ulong Done => Keys.Select(static key => key.From).Append(Next).Min();

    /// <summary>
    /// Whether the keys may include those of another program's messages. Version 0.6 gives all such messages the empty key, and would take them for processed.
    /// So the text then has a mark that 0.6 cannot parse, and it continues at the stored offset.
    /// </summary>
    public bool HasForeignKeys { get; init; }

    /// <summary>The reverse case: the empty key stands for messages that may have any key, so only <see cref="Done"/> can be used.</summary>
    public bool HidesForeignKeys => !HasForeignKeys && Keys.Any(static key => key.Key == PartitionWork.KeyOf(null));

    /// <summary>Parses the result of <see cref="ToString"/>.</summary>
    /// <returns><see langword="null"/> if the text is not valid.</returns>
    public static WorkProgress? Parse(string? text)
    {
        if (text?.Split(' ') is not [var first, var second, .. var entries] || !TryRead(first, out var next) || next == 0 || !TryRead(second, out var storedAt))
        {
            return null;
        }

        var keys = new List<KeyProgress>(entries.Length);
        foreach (var entry in entries.Where(static entry => entry != ForeignMark))
        {
            if (entry.Split(':') is not [var hash, var offset, var attempts, var crashes, var failing, .. var rest]
                || !ulong.TryParse(hash, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var key) || !TryRead(offset, out var from) || from >= next)
            {
                return null;
            }

            keys.Add(new KeyProgress(key, from, (int)(Count(attempts, int.MaxValue) ?? 0), (int)(Count(crashes, int.MaxValue) ?? 0), Time(failing), Time(rest.ElementAtOrDefault(0)))
            {
                Extended = Time(rest.ElementAtOrDefault(1)) ?? 0,
            });
        }

        return new WorkProgress(next, storedAt, keys) { HasForeignKeys = entries.Contains(ForeignMark) };
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        var text = string.Join(' ', Keys.Select(Format).Prepend(string.Create(CultureInfo.InvariantCulture, $"{Next} {StoredAt}")));
        return HasForeignKeys ? $"{text} {ForeignMark}" : text;
    }

    /// <summary>Returns the pause between two saves of a progress with some keys. It grows with them, which limits the growth of the log.</summary>
    public static long SaveInterval(int keys) => 200L * (keys / 32);

    private static string Format(KeyProgress key)
    {
        var rest = key switch
        {
            { Extended: > 0 } => string.Create(CultureInfo.InvariantCulture, $":{key.Pause}:{key.Extended}"),
            { Pause: not null } => string.Create(CultureInfo.InvariantCulture, $":{key.Pause}"),
            _ => "",
        };
        return string.Create(CultureInfo.InvariantCulture, $"{key.Key:x}:{key.From}:{key.Attempts}:{key.Crashes}:{key.FailingFor}{rest}");
    }

    private static long? Time(string? text) => Count(text ?? "", TimeSpan.MaxValue.Ticks / TimeSpan.TicksPerMillisecond / 4);

    private static bool TryRead(string text, out ulong number) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    private static long? Count(string text, long max) => TryRead(text, out var number) ? (long)Math.Min(number, (ulong)max) : null;
}

/// <summary>A key with unprocessed messages. They are handled in order, so one offset describes any number of them.</summary>
/// <param name="Key">The hash of the key.</param>
/// <param name="From">All messages of the key from this offset on are unprocessed.</param>
/// <param name="Attempts">The number of attempts for the message at that offset.</param>
/// <param name="Crashes">How many of the last attempts have not returned.</param>
/// <param name="FailingFor">The milliseconds since the first failure of the key, without <see cref="Extended"/>; <see langword="null"/> if it is not failing.</param>
/// <param name="Pause">The remaining milliseconds of a pause that the application has chosen.</param>
internal readonly record struct KeyProgress(ulong Key, ulong From, int Attempts = 0, int Crashes = 0, long? FailingFor = null, long? Pause = null)
{
    /// <summary>The milliseconds that outages have excused.</summary>
    public long Extended { get; init; }
}
