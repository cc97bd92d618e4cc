namespace Chirps.Node.Links;

/// <summary>Connects sends that return a task to an <see cref="ISendListener"/>.</summary>
internal static class SendListeners
{
    /// <summary>Passes the result of a send to a listener.</summary>
    public static void Follow(this ISendListener listener, int index, in ValueTask<SendResult> send)
    {
        if (send.IsCompletedSuccessfully)
        {
            listener.Settled(index, send.Result, isLaneLocked: false);
        }
        else
        {
            _ = FollowAsync(listener, index, send);
        }
    }

    private static async Task FollowAsync(ISendListener listener, int index, ValueTask<SendResult> send)
    {
        SendResult result;
        try
        {
            result = await send.ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            listener.Failed(index, exception);
            return;
        }

        listener.Settled(index, result, isLaneLocked: false);
    }
}
