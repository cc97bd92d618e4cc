using Chirps.Channels.Stores;
using Chirps.Iggy.Client;

namespace Chirps.Iggy.Adapter;

/// <summary>Waits for messages with polls that the server holds until it has one. A server holds only a few, so idle readers get none. Thread-safe.</summary>
internal sealed class HeldPolls(IggyClient client, string stream)
{
    /// <summary>How long a server holds a request before it answers that nothing has changed. Shorter than the timeout of a request.</summary>
    public static readonly TimeSpan HoldTime = TimeSpan.FromSeconds(20);

    /// <summary>The embedded server holds 64 requests of a connection. The rest is for the group log and for <see cref="ServerChanges"/>.</summary>
    private const int HeldMax = 56;

    private const int MessagesMax = 256;

    private int _held;

    /// <returns><see langword="null"/> if the server holds no polls, or no more of this urgency.</returns>
    public Task<PolledMessages?>? TryHold(ReadHistory history, StoreWait wait)
    {
        if (!client.CanWait || wait.Urgency == Urgency.Idle)
        {
            return null;
        }

        if (Interlocked.Increment(ref _held) > HeldMax && wait.Urgency != Urgency.High)
        {
            Interlocked.Decrement(ref _held);
            return null;
        }

        return HoldAsync(history, wait.From, wait.Longest < HoldTime ? wait.Longest.Value : HoldTime);
    }

    /// <summary>The poll is never canceled, because it counts against the limit of the server until it is answered.</summary>
    private async Task<PolledMessages?> HoldAsync(ReadHistory history, ulong from, TimeSpan time)
    {
        try
        {
            var poll = client.PollAndWaitAsync(ConfirmedPolls.Reader, stream, history.Channel, history.Partition, from, MessagesMax, time);
            return await poll.WithStoreErrors().ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _held);
        }
    }
}
