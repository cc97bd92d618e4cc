namespace Chirps;

/// <summary>A write of an agreed value may or may not have taken effect: its answer was lost, and the voters no longer know it. Read the value before you repeat the change.</summary>
/// <param name="key">The key of the value.</param>
public sealed class WriteOutcomeUnknownException(string key) : Exception($"The write of '{key}' may or may not have taken effect. Read the value before you repeat the change.")
{
    /// <summary>The key of the value.</summary>
    public string Key { get; } = key;
}
