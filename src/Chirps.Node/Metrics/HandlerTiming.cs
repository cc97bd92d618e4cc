using System.Diagnostics;

namespace Chirps.Node.Metrics;

/// <summary>What a handler of the program is called for.</summary>
internal enum HandlerCall
{
    Message,
    Request,
    Channel,
}

/// <summary>A running call of a handler. Records its duration when it is disposed of, also if the handler has thrown.</summary>
internal readonly struct HandlerTiming(DurationHistogram durations, HandlerCall call) : IDisposable
{
    private readonly long _begunAt = Stopwatch.GetTimestamp();

    public void Dispose() => durations.Record(Stopwatch.GetElapsedTime(_begunAt), (int)call);
}
