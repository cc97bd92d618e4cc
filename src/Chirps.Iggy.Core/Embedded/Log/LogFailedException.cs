using System.ComponentModel;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>
/// The exception thrown when an append could not be confirmed. It is unknown whether the messages are stored. Repeating the
/// append with the same message ids does not store them twice.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogFailedException(string message, Exception? inner = null) : IOException(message, inner);
