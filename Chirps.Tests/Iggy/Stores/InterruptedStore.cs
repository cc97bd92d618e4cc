using System.Reflection;
using Chirps.Channels.Stores;

namespace Chirps.Tests.Iggy.Stores;

/// <summary>Passes all requests to a real store, and lets a test act between two of them.</summary>
public class InterruptedStore : DispatchProxy
{
    private IChannelStore _store = null!;
    private string _method = null!;
    private Func<Task>? _action;

    /// <summary>Returns a store that completes an action before the first call of a method.</summary>
    internal static IChannelStore Before(string method, IChannelStore store, Func<Task> action)
    {
        var created = Create<IChannelStore, InterruptedStore>();
        var proxy = (InterruptedStore)created;
        proxy._store = store;
        proxy._method = method;
        proxy._action = action;
        return created;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        if (targetMethod!.Name == _method)
        {
            var action = Interlocked.Exchange(ref _action, null);
            Task.Run(action ?? (static () => Task.CompletedTask)).GetAwaiter().GetResult();
        }

        return targetMethod.Invoke(_store, BindingFlags.DoNotWrapExceptions, null, args, null);
    }
}
