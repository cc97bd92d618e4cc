using Chirps.Node;
using Chirps.Silo.Configuration;

namespace Chirps.Silo;

/// <summary>Section <c>Chirps:Silo:Otlp</c>: metrics and traces sent to an OpenTelemetry collector.</summary>
internal sealed class OtlpOptions
{
    /// <summary>Address of the OpenTelemetry collector, for example <c>http://host:4318</c>.</summary>
    /// <remarks>Empty: nothing is sent.</remarks>
    /// <value>Empty.</value>
    public string Endpoint { get; set; } = "";

    /// <summary>The variant of OTLP that the collector accepts.</summary>
    /// <value><see cref="OtlpProtocol.HttpProtobuf"/>.</value>
    public OtlpProtocol Protocol { get; set; } = OtlpProtocol.HttpProtobuf;

    /// <summary>How often metrics are sent: 100 milliseconds to an hour.</summary>
    /// <value>15 seconds.</value>
    public TimeSpan Interval { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>Headers of each request, <c>name=value</c> separated by commas, for example for access tokens. Never logged.</summary>
    /// <value>Empty.</value>
    [Secret]
    public string Headers { get; set; } = "";

    /// <summary>Returns the errors in the options, by key.</summary>
    public static IEnumerable<(string Key, string Problem)> Problems(OtlpOptions options)
    {
        if (options.Endpoint.Length > 0 && !(Uri.TryCreate(options.Endpoint, UriKind.Absolute, out var uri) && uri.Scheme is "http" or "https"))
        {
            yield return ("Chirps:Silo:Otlp:Endpoint", $"'{UrlSecrets.Hide(options.Endpoint)}' is not the address of a collector: use http://host:4318, or leave it empty");
        }

        if (options.Interval < TimeSpan.FromMilliseconds(100) || options.Interval > TimeSpan.FromHours(1))
        {
            yield return ("Chirps:Silo:Otlp:Interval", $"{options.Interval} is out of range; use 00:00:00.100 to 01:00:00");
        }

        if (options.Headers.Length > 0 && !options.Headers.Split(',').All(pair => pair.IndexOf('=', StringComparison.Ordinal) > 0))
        {
            yield return ("Chirps:Silo:Otlp:Headers", "is invalid: use name=value pairs separated by commas");
        }
    }
}

/// <summary>The transports of OTLP.</summary>
internal enum OtlpProtocol
{
    /// <summary>HTTP with protocol buffers, usually port 4318.</summary>
    HttpProtobuf,

    /// <summary>gRPC, usually port 4317.</summary>
    Grpc,
}
