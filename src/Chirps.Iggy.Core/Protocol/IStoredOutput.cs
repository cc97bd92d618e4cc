namespace Chirps.Iggy.Protocol;

/// <summary>Receives messages in their stored form and order.</summary>
internal interface IStoredOutput
{
    /// <summary>Announces the approximate number of bytes that follow.</summary>
    void Expect(int bytes);

    /// <summary>Adds a message in stored form. The span is valid only during the call.</summary>
    void Add(ReadOnlySpan<byte> message);
}
