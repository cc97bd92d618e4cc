namespace Chirps.Node;

/// <summary>The source of a stored message.</summary>
internal interface IStoredSource
{
    /// <summary>Called when the subscriber has disposed of the message. Any thread, any order.</summary>
    void Finished(ulong offset, int bytes);
}
