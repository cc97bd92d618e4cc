using Microsoft.Extensions.Hosting;
using OpenTelemetry;
using OpenTelemetry.Trace;

namespace Chirps.Tests.Documents;

/// <summary>The example of <c>docs/reference/traces.md</c>.</summary>
internal static class TraceExample
{
    public static void Run(IHost host)
    {
        // <sample>
        using var tracing = Sdk.CreateTracerProviderBuilder()
            .AddSource("Chirps")
            .AddOtlpExporter()   // to the collector at localhost:4317
            .Build();
        // </sample>
        host.Run();
    }
}
