namespace Chirps.Iggy.Backup;

/// <summary>A restore failed after it had changed the directory. The message says where the former store is.</summary>
internal sealed class PartialRestoreException(string message, Exception cause) : IOException(message, cause);
