using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpenTelemetry;

namespace Auction;

public static class Telemetry
{
    /// <summary>Sends logs, metrics and traces to Aspire's dashboard, if Aspire has started this program.</summary>
    public static void AddTelemetry(this IHostApplicationBuilder builder)
    {
        if (builder.Configuration["OTEL_EXPORTER_OTLP_ENDPOINT"] is not null)
        {
            builder.Services.AddOpenTelemetry()
                .WithLogging(configureBuilder: null, logging => logging.IncludeFormattedMessage = true)
                .WithMetrics(metrics => metrics.AddMeter("Chirps", "Chirps.Grains"))
                .WithTracing(tracing => tracing.AddSource("Chirps", "Microsoft.Orleans.Application"))
                .UseOtlpExporter();
        }
    }
}
