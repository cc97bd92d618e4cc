using System.Text.Json;

namespace Chirps.Channels.Retries;

/// <summary>The exception that is thrown when a message cannot be deserialized as the type that its handler expects.</summary>
internal sealed class UnreadableMessageException(Exception cause) : Exception(cause.Message, cause)
{
    /// <summary>Whether the message names a type that this program does not know. A later version may.</summary>
    public bool HasUnknownType => InnerException switch
    {
        // System.Text.Json has no class for this error. Trimmed programs have the name of the text instead of the text.
        JsonException { Message: var text } => text.Replace(" ", "", StringComparison.Ordinal).Contains("UnrecognizedTypeDiscriminator", StringComparison.OrdinalIgnoreCase),
        var cause => cause is TypeLoadException || cause!.GetType().Name == "TypeMissingException", // of Orleans' serializer
    };
}

/// <summary>The error of a message whose attempts have ended with their processes.</summary>
internal sealed class CrashedHandlerException(int crashes) : Exception($"The process ended or stalled during each of the last {crashes} attempts to handle the message.");
