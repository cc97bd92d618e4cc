using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

/// <summary>A response with its status and payload, in pooled memory that must be returned once.</summary>
/// <param name="dialect">The dialect of the payload.</param>
/// <param name="status">The status of the response.</param>
/// <param name="rented">The pooled memory, or <see langword="null"/>.</param>
/// <param name="start">Position of the payload in the memory.</param>
/// <param name="length">Size of the payload.</param>
internal readonly struct ResponseLease(IIggyDialect dialect, IggyStatus status, byte[]? rented, int start, int length)
{
    /// <summary>The dialect of the payload.</summary>
    public IIggyDialect Dialect { get; } = dialect;

    /// <summary>The status of the response.</summary>
    public IggyStatus Status { get; } = status;

    /// <summary>The payload. Valid until the memory is returned.</summary>
    public ReadOnlySpan<byte> Payload => rented.AsSpan(start, length);

    /// <summary>Returns this response if it reports success. Otherwise, returns its memory to the pool and throws.</summary>
    /// <exception cref="IggyException">The server rejected the request.</exception>
    public ResponseLease OrThrow(IggyCommand command)
    {
        if (Status == IggyStatus.Ok)
        {
            return this;
        }

        Return();
        throw IggyException.Refused(command, Status);
    }

    /// <summary>Reads the complete payload, and returns the memory to the pool.</summary>
    /// <exception cref="IggyException">The payload is malformed.</exception>
    public T Read<T>(IggyCommand command, AnswerReader<T> read)
    {
        try
        {
            var reader = new WireReader(Payload);
            return read(ref reader, Dialect.Bodies, out var answer) && reader.IsEmpty ? answer : throw IggyException.Malformed(command);
        }
        finally
        {
            Return();
        }
    }

    /// <summary>Returns the memory to the pool. The owner must call this exactly once.</summary>
    public void Return()
    {
        if (rented is not null)
        {
            FramePool.Return(rented);
        }
    }
}
