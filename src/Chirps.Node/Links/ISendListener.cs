namespace Chirps.Node.Links;

/// <summary>Gets the results of sends, without a task for each. Exactly one of its methods is called for a send, which no longer needs its payload then.</summary>
/// <remarks>They run on any thread, also on the transport's, and before the send returns. So they must not block, throw, or run the user's code.</remarks>
internal interface ISendListener
{
    /// <summary>Takes the result of a send.</summary>
    /// <param name="index">The number that the sender gave with the listener.</param>
    /// <param name="result">The result.</param>
    /// <param name="isLaneLocked">Whether the caller holds a lock of the lane, so that nothing may be sent from this call.</param>
    void Settled(int index, in SendResult result, bool isLaneLocked);

    /// <summary>Takes the exception of a send, usually for its cancellation.</summary>
    void Failed(int index, Exception exception);
}
