using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>A request in progress, with its response.</summary>
internal sealed class Answer(RequestHead head, ByteBudget.Lease lease) : IDisposable
{
    private ByteBudget.Lease _lease = lease;
    private byte[] _body = [];
    private bool _isDisposed;

    public RequestHead Head => head;

    /// <summary>The complete response including its header; valid after <see cref="Status"/> has completed.</summary>
    public WireBuffer Reply { get; } = new();

    /// <summary>Position of the response in <see cref="Reply"/>.</summary>
    public int Start { get; set; }

    /// <summary>Completes when the request has been executed.</summary>
    public Task<IggyStatus> Status { get; set; } = Task.FromResult(IggyStatus.Ok);

    /// <summary>Completes when <see cref="Status"/> does.</summary>
    public Task Ended => Status;

    /// <summary>Whether the connection ends after this response.</summary>
    public bool IsLast { get; set; }

    /// <summary>Copies the payload of the request, so that it remains valid while other requests are read.</summary>
    public Memory<byte> Keep(ReadOnlySpan<byte> payload)
    {
        _body = FramePool.Rent(payload.Length);
        payload.CopyTo(_body);
        return _body.AsMemory(0, payload.Length);
    }

    /// <summary>Takes over a share of the memory budget. The request must not have one yet.</summary>
    public void Take(ByteBudget.Lease share) => _lease = share;

    /// <summary>Releases the memory. Must not be called before <see cref="Status"/> has completed.</summary>
    public void Dispose()
    {
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;
        Reply.Dispose();
        if (_body.Length > 0)
        {
            FramePool.Return(_body);
            _body = [];
        }

        _lease.Dispose();
    }
}
