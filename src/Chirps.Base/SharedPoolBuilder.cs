using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;

namespace Chirps.Base;

/// <summary>Builds an async method whose state is reused. Its result must be awaited only once.</summary>
/// <remarks>
/// <see cref="PoolingAsyncValueTaskMethodBuilder{TResult}"/> keeps one state for each thread and core. A method that waits
/// for the network usually ends on another thread than the one that calls it next,
/// so what it allocates would depend on the scheduler. Here, all threads share the states.
/// </remarks>
[SuppressMessage("Performance", "CA1822", Justification = "The compiler calls instance members.")]
internal struct SharedPoolBuilder<TResult>
{
    private Call? _call; // null until the method waits or fails
    private TResult _result;

    public readonly ValueTask<TResult> Task => _call?.Task ?? new ValueTask<TResult>(_result);

    public static SharedPoolBuilder<TResult> Create() => default;

    /// <summary>Runs the method until it waits. The runtime's builder restores the caller's contexts afterwards.</summary>
    public readonly void Start<TMachine>(ref TMachine machine)
        where TMachine : IAsyncStateMachine => AsyncTaskMethodBuilder.Create().Start(ref machine);

    public readonly void SetStateMachine(IAsyncStateMachine machine)
    {
    }

    public void SetResult(TResult result)
    {
        _result = result;
        _call?.SetResult(result);
    }

    public void SetException(Exception exception)
    {
        _call ??= new Call();
        _call.SetException(exception);
    }

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : INotifyCompletion
        where TMachine : IAsyncStateMachine => awaiter.OnCompleted(Suspend(ref machine));

    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ICriticalNotifyCompletion
        where TMachine : IAsyncStateMachine => awaiter.UnsafeOnCompleted(Suspend(ref machine));

    private Action Suspend<TMachine>(ref TMachine machine)
        where TMachine : IAsyncStateMachine
    {
        if (_call is not PooledCall<TMachine> call)
        {
            // In this order: the machine contains this builder, and its copy must know the call.
            _call = call = PooledCall<TMachine>.Rent();
            call.Keep(machine);
        }

        call.Context = ExecutionContext.Capture();
        return call.Resume;
    }

    private class Call : IValueTaskSource<TResult>
    {
        private ManualResetValueTaskSourceCore<TResult> _core;

        public ValueTask<TResult> Task => new(this, _core.Version);

        public void SetResult(TResult result) => _core.SetResult(result);

        public void SetException(Exception exception) => _core.SetException(exception);

        public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) => _core.OnCompleted(continuation, state, token, flags);

        /// <summary>A call is reused only after a success, so a caller that asks twice or too early cannot release it.</summary>
        public TResult GetResult(short token)
        {
            var result = _core.GetResult(token);
            _core.Reset();
            Release();
            return result;
        }

        protected virtual void Release()
        {
        }
    }

    private sealed class PooledCall<TMachine> : Call
        where TMachine : IAsyncStateMachine
    {
        private const int IdleMax = 32;

        private static readonly PooledCall<TMachine>?[] _idle = new PooledCall<TMachine>?[IdleMax];

        private TMachine? _machine;

        private PooledCall() => Resume = MoveNext;

        public Action Resume { get; }

        public ExecutionContext? Context { get; set; }

        public static PooledCall<TMachine> Rent()
        {
            foreach (ref var slot in _idle.AsSpan())
            {
                if (slot is not null && Interlocked.Exchange(ref slot, null) is { } call)
                {
                    return call;
                }
            }

            return new PooledCall<TMachine>();
        }

        public void Keep(in TMachine machine) => _machine = machine;

        protected override void Release()
        {
            (_machine, Context) = (default, null);
            foreach (ref var slot in _idle.AsSpan())
            {
                if (slot is null && Interlocked.CompareExchange(ref slot, this, null) is null)
                {
                    return;
                }
            }
        }

        private void MoveNext()
        {
            if (Context is { } context)
            {
                ExecutionContext.Run(context, static call => ((PooledCall<TMachine>)call!)._machine!.MoveNext(), this);
            }
            else
            {
                _machine!.MoveNext();
            }
        }
    }
}
