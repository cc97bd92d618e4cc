namespace Chirps.Iggy.Backup;

/// <summary>A restore failed after it had changed the directory. The next start or restore completes it.</summary>
internal sealed class PartialRestoreException(string message, Exception cause) : IOException(message, cause);
