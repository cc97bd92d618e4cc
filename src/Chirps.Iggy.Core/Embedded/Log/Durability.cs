namespace Chirps.Iggy.Embedded.Log;

/// <summary>When an append is confirmed.</summary>
public enum Durability
{
    /// <summary>After the messages are on stable storage. Concurrent appends share one write and one sync.</summary>
    Fsync,

    /// <summary>
    /// After the operating system has received the messages, which protects them from a crash of the process. They are synced to
    /// stable storage within one sync interval.
    /// </summary>
    Interval,

    /// <summary>
    /// After the operating system has received the messages, which protects them from a crash of the process. The operating
    /// system decides when they reach stable storage.
    /// </summary>
    None,
}
