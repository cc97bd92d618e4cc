using Orleans.Streams;

namespace Chirps.Tests.Documents;

/// <summary>The manual's recipe for counting each event once.</summary>
public sealed class CountOnceExample
{
    public int Sum { get; private set; }

    public StreamSequenceToken? Token { get; set; }

    public Task CountAsync(int amount, StreamSequenceToken? token)
    {
        // <sample>
        static bool IsNew(StreamSequenceToken token, StreamSequenceToken? stored)
            => stored is null || (token.SequenceNumber, token.EventIndex).CompareTo((stored.SequenceNumber, stored.EventIndex)) > 0;
        // </sample>

        if (IsNew(token!, Token))
        {
            (Sum, Token) = (Sum + amount, token);
        }

        return Task.CompletedTask;
    }
}
