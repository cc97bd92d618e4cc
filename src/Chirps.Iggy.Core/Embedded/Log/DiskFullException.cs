using System.ComponentModel;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The exception thrown when the disk or its quota is full. The data was not stored; the append may succeed once space is available.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DiskFullException(Exception? inner = null) : IOException("No space is left on the disk of the log.", inner);
