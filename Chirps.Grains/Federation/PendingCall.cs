using System.Buffers;
using System.Threading.Tasks.Sources;
using Chirps.Engine.Membership;
using Chirps.Node.Requests;
using Microsoft.Extensions.ObjectPool;
using Orleans.Serialization.Invocation;

namespace Chirps.Grains.Federation;

/// <summary>A call to a grain of another cluster, until the caller has received the result.</summary>
/// <remarks>Pooled. Once the call is in the <see cref="RequestTable{T}"/>, only the thread that removes it may access it.</remarks>
internal abstract class PendingCall : INumberedRequest
{
    private byte[] _copy = [];
    private int _copied;

    public ForeignGrains Grains { get; private set; } = null!;

    public GrainId Target { get; private set; }

    public IInvokable Request { get; private set; } = null!;

    /// <summary>Whether the method is <c>[ReadOnly]</c>, so that the call may be executed more than once.</summary>
    public bool IsRepeatable { get; private set; }

    /// <summary>The time at which the call times out, on the clock of <see cref="Environment.TickCount64"/>.</summary>
    public long EndsAt { get; private set; }

    /// <summary>The time at which the call was made, on the same clock.</summary>
    public long BeganAt { get; private set; }

    /// <summary>The current number in the <see cref="RequestTable{T}"/>. Each attempt has another one.</summary>
    public ulong Number { get; set; }

    /// <summary>The node to which the call was sent. Before the first attempt, the node that hosts the grain, if known.</summary>
    public MemberId Node { get; set; }

    /// <summary>The nodes that did not accept the call or were lost.</summary>
    public List<MemberId>? Tried { get; set; }

    /// <summary>The exception of the last failed attempt.</summary>
    public ClusterCallException? Failure { get; set; }

    /// <summary>The registration that ends the call when the caller cancels it.</summary>
    public CancellationTokenRegistration Registration { get; set; }

    /// <summary>A copy of the body, for repeating the call after it was delivered.</summary>
    public ReadOnlySpan<byte> Copy => _copy.AsSpan(0, _copied);

    public string Name => $"{Request.GetInterfaceName()}.{Request.GetMethodName()}";

    public void Begin(ForeignGrains grains, GrainId target, IInvokable request, bool isRepeatable, TimeSpan timeout)
    {
        (Grains, Target, Request, IsRepeatable) = (grains, target, request, isRepeatable);
        BeganAt = Environment.TickCount64;
        EndsAt = BeganAt + (long)timeout.TotalMilliseconds;
    }

    public ClusterCallException Error(string text, ClusterCallFailure failure, bool mayHaveBeenExecuted) => new(text, failure, Grains.Cluster, mayHaveBeenExecuted);

    /// <summary>Copies the body for further attempts.</summary>
    public void Keep(ReadOnlySpan<byte> body)
    {
        Return(ref _copy);
        _copy = ArrayPool<byte>.Shared.Rent(body.Length);
        _copied = body.Length;
        body.CopyTo(_copy);
    }

    /// <summary>Completes the call with the serialized result, which the caller deserializes on its own thread.</summary>
    public abstract void SetResult(ReadOnlySpan<byte> result);

    public abstract void SetException(Exception exception);

    protected static void Return(ref byte[] buffer)
    {
        if (buffer.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(buffer);
            buffer = [];
        }
    }

    protected void Reset()
    {
        Registration.Dispose();
        Return(ref _copy);
        (Grains, Target, Request, Node, Tried, Failure, Registration, _copied, Number) = (null!, default, null!, default, null, null, default, 0, 0);
    }
}

/// <inheritdoc />
/// <typeparam name="T">The type of the result.</typeparam>
internal sealed class PendingCall<T> : PendingCall, IValueTaskSource<T>, IValueTaskSource
{
    private const int PooledMax = 1024;

    private static readonly DefaultObjectPool<PendingCall<T>> _pool = new(new DefaultPooledObjectPolicy<PendingCall<T>>(), PooledMax);

    private ManualResetValueTaskSourceCore<bool> _core = new() { RunContinuationsAsynchronously = true };
    private byte[] _result = [];
    private int _length;

    public ValueTask<T> Task => new(this, _core.Version);

    public ValueTask VoidTask => new(this, _core.Version);

    public static PendingCall<T> Rent() => _pool.Get();

    public override void SetResult(ReadOnlySpan<byte> result)
    {
        if (!result.IsEmpty)
        {
            _result = ArrayPool<byte>.Shared.Rent(result.Length);
            result.CopyTo(_result);
        }

        _length = result.Length;
        _core.SetResult(true);
    }

    public override void SetException(Exception exception) => _core.SetException(exception);

    public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) => _core.OnCompleted(continuation, state, token, flags);

    public T GetResult(short token)
    {
        var isMine = token == _core.Version;
        try
        {
            _ = _core.GetResult(token);
            return _length == 0 ? default! : (T)Grains.Read(this, _result.AsSpan(0, _length))!;
        }
        finally
        {
            if (isMine)
            {
                Recycle();
            }
        }
    }

    void IValueTaskSource.GetResult(short token) => _ = GetResult(token);

    private void Recycle()
    {
        Return(ref _result);
        _length = 0;
        Reset();
        _core.Reset();
        _pool.Return(this);
    }
}
