using Chirps.Hosting;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>The example of a tenant in docs/reference/headers.md.</summary>
internal static class FilterExample
{
    public static void Configure(HostApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddMeshHeaders(() => Tenant.Current.Value is { } tenant ? new() { ["tenant"] = tenant } : null);
        builder.Services.AddMeshFilter<Tenant>();
        // </sample>
    }
}

// <sample>
internal sealed class Tenant : IMeshFilter
{
    public static readonly AsyncLocal<string?> Current = new();

    public ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
    {
        Current.Value = message.Headers.GetValueOrDefault("tenant");
        return handle();
    }
}
// </sample>
