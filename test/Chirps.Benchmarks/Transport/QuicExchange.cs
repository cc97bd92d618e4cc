using System.Diagnostics;
using System.Runtime.CompilerServices;
using Chirps.Quic;

namespace Chirps.Benchmarks.Transport;

/// <summary>A client stream of Chirps.Quic, and the answer that it waits for.</summary>
/// <remarks>Waiting does not allocate, so that the measured allocations are the transport's.</remarks>
internal sealed class QuicExchange
{
    private readonly Signal _answered;
    private readonly Signal _writable;
    private int _wanted;
    private int _received;
    private volatile bool _failed;

    public QuicExchange(ITransportConnection connection, Order order, int priority, bool early = false, bool inline = false)
    {
        (_answered, _writable) = (new Signal(inline), new Signal(inline));
        Stream = connection.OpenStream(priority, early);
        Stream.State = this;
        Stream.TryWrite(order.ToBytes(), default, flush: false);
    }

    public ITransportStream Stream { get; }

    /// <summary>When the endpoint's thread received the last answer.</summary>
    public long AnsweredAt { get; private set; }

    /// <summary>Writes a message, and waits for an answer of <paramref name="answer"/> bytes.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask AskAsync(ReadOnlyMemory<byte> message, int answer)
    {
        _received = 0;
        Volatile.Write(ref _wanted, answer);
        await WriteAsync(message);
        await AnswerAsync();
    }

    /// <summary>Sets the length of the answer to what is written later.</summary>
    public void Expect(int answer)
    {
        _received = 0;
        Volatile.Write(ref _wanted, answer);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask AnswerAsync()
    {
        await _answered.WaitAsync();
        Check();
    }

    public ValueTask WriteAsync(ReadOnlyMemory<byte> message)
        => Stream.TryWrite(message.Span, default) ? ValueTask.CompletedTask : WaitAndWriteAsync(message);

    /// <summary>Counts received bytes.</summary>
    public void Take(int bytes)
    {
        _received += bytes;
        if (_wanted > 0 && _received >= _wanted)
        {
            _wanted = 0;
            AnsweredAt = Stopwatch.GetTimestamp();
            _answered.Set();
        }
    }

    public void BecameWritable() => _writable.Set();

    public void Ended()
    {
        _failed = true;
        _writable.Set();
        _answered.Set();
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask WaitAndWriteAsync(ReadOnlyMemory<byte> message)
    {
        do
        {
            await _writable.WaitAsync();
            Check();
        }
        while (!Stream.TryWrite(message.Span, default));
    }

    private void Check()
    {
        if (_failed)
        {
            throw new InvalidOperationException("A stream ended before its answer.");
        }
    }
}
