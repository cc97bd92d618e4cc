namespace Chirps.Postgres;

/// <summary>How many bytes of messages a statement carries. It follows the speed of the link, so that a statement takes half of its timeout at most. Thread-safe.</summary>
internal sealed class TransferLimit(int bytesAtFirst, int bytesMax)
{
    private const int BytesMin = 64 * 1024;

    private volatile int _bytes = bytesAtFirst;

    public int Bytes => _bytes;

    /// <summary>Takes the result of a statement, also of one that has failed.</summary>
    public void Record(long bytes, TimeSpan duration, TimeSpan timeout)
    {
        // A small statement says little about the link, so it allows four times its size at most.
        var share = Math.Max(2 * (duration / timeout), 0.25);
        var affordable = (int)Math.Clamp(bytes / share, BytesMin, bytesMax);
        _bytes = share > 1 ? Math.Min(_bytes, affordable) : Math.Max(_bytes, affordable);
    }
}
