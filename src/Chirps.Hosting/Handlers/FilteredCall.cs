using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>One call of a handler through its filters. Each filter is created when its turn has come, so that its services see what the earlier ones have set.</summary>
internal sealed class FilteredCall<T>(Type[] filters, IServiceProvider scope, MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
{
    private int _entered;

    public ValueTask RunAsync() => EnterAsync(0);

    private async ValueTask EnterAsync(int index)
    {
        // A second call would use the services of the first one, such as a DbContext with its changes.
        if (Interlocked.CompareExchange(ref _entered, index + 1, index) != index)
        {
            throw new InvalidOperationException($"The filter {filters[index - 1].Name} has called the handler twice. To retry, let the exception pass: each attempt gets a new scope.");
        }

        if (index == filters.Length)
        {
            await handle().ConfigureAwait(false);
            return;
        }

        var filter = (IMeshFilter)scope.GetRequiredService(filters[index]);
        await filter.InvokeAsync(message, () => EnterAsync(index + 1), cancellationToken).ConfigureAwait(false);
    }
}
