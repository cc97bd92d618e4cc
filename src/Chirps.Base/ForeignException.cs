namespace Chirps.Base;

/// <summary>Exceptions of a user's code, whose <see cref="Exception.Message"/> is such code too.</summary>
internal static class ForeignException
{
    /// <summary>Returns the exception, or a substitute that names its type if reading its message throws.</summary>
    public static Exception Readable(this Exception exception)
    {
        try
        {
            _ = exception.Message;
            return exception;
        }
        catch (Exception failure)
        {
            return new InvalidOperationException($"Reading the message of {exception.GetType()} threw {failure.GetType()}.");
        }
    }
}
