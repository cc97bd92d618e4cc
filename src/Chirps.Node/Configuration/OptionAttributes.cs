using System.ComponentModel;
using System.Globalization;

namespace Chirps.Node;

/// <summary>The minimum and maximum of an option. They are checked when options are read, and shown in the reference.</summary>
[AttributeUsage(AttributeTargets.Property)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BetweenAttribute : Attribute
{
    private readonly IComparable _least;
    private readonly IComparable _most;

    /// <summary>Limits for numbers.</summary>
    public BetweenAttribute(double least, double most)
    {
        (_least, _most) = (least, most);
        (Least, Most) = (least.ToString("0.###", CultureInfo.InvariantCulture), most.ToString("0.###", CultureInfo.InvariantCulture));
    }

    /// <summary>Limits for durations, for example <c>100ms</c> and <c>1d</c>.</summary>
    public BetweenAttribute(string least, string most)
    {
        (Least, Most) = (least, most);
        (_least, _most) = (Duration(least), Duration(most));
    }

    /// <summary>The minimum, as it would be written.</summary>
    public string Least { get; }

    /// <summary>The maximum, as it would be written.</summary>
    public string Most { get; }

    /// <summary>Returns whether a value is within the limits.</summary>
    internal bool Holds(object value) => value switch
    {
        TimeSpan duration => _least is TimeSpan && IsInRange(duration),
        _ => IsInRange(Convert.ToDouble(value, CultureInfo.InvariantCulture)),
    };

    private bool IsInRange(IComparable value) => value.CompareTo(_least) >= 0 && value.CompareTo(_most) <= 0;

    private static TimeSpan Duration(string text)
        => Quantities.TryParseDuration(text, out var duration) ? duration : throw new ArgumentException($"'{text}' is not a duration.", nameof(text));
}

/// <summary>Marks an option whose changes take effect without a restart.</summary>
/// <param name="condition">When that is the case; empty: always.</param>
[AttributeUsage(AttributeTargets.Property)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ReloadsAttribute(string condition = "") : Attribute
{
    /// <summary>When changes take effect without a restart; empty: always.</summary>
    public string Condition => condition;
}

/// <summary>Marks an option whose value is never shown or logged.</summary>
[AttributeUsage(AttributeTargets.Property)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SecretAttribute : Attribute;

/// <summary>Marks a duration after which messages are deleted. See <see cref="DurationText.RetentionProblem"/>.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class RetentionAttribute : Attribute;

/// <summary>Marks a list whose entries contain no spaces, so that spaces may separate them in a single text.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class WordsAttribute : Attribute;
