namespace Chirps;

/// <summary>The dead-letter channels, which store messages that could not be handled.</summary>
internal static class DeadLetters
{
    /// <summary>The suffix of a dead-letter channel's name. It follows the name of the topic or channel that the messages came from.</summary>
    public const string Suffix = ".dead";
}
