using System.Buffers;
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

    /// <summary>Returns the memory to the pool. The owner must call this exactly once.</summary>
    public void Return()
    {
        if (rented is not null)
        {
            ArrayPool<byte>.Shared.Return(rented);
        }
    }
}
