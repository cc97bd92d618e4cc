namespace Chirps.Base;

/// <summary>Recognizes failures from a lack of memory, threads or file descriptors. They can pass, and say nothing about the disk or the data.</summary>
internal static class Shortage
{
    private const int SystemHasNoDescriptor = 23; // ENFILE
    private const int ProcessHasNoDescriptor = 24; // EMFILE

    /// <summary>Returns whether a shortage caused a failure. .NET reports a thread that cannot start as a lack of memory.</summary>
    public static bool Explains(Exception? exception) => exception is not null && (exception is OutOfMemoryException || IsOfDescriptors(exception) || Explains(exception.InnerException));

    /// <summary>Returns whether a file could not be opened for lack of a descriptor, which changes nothing on the disk.</summary>
    public static bool IsOfDescriptors(Exception exception) => exception is IOException { HResult: SystemHasNoDescriptor or ProcessHasNoDescriptor };
}
