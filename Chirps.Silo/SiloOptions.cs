using System.Net;

namespace Chirps.Silo;

/// <summary>Section <c>Chirps:Silo</c>: the process around the mesh node.</summary>
internal sealed class SiloOptions
{
    /// <summary>Name of the section below <c>Chirps</c>.</summary>
    public const string Name = "Silo";

    private string? _httpAddress;
    private int? _siloPort;
    private int? _gatewayPort;

    /// <summary>IP address and port of HTTP. Port 0 selects a free one.</summary>
    /// <remarks>An address that is not loopback requires a token (<c>Chirps:Http:TokenFile</c>). If a configured port is in use, the node does not start. If the default port is in use, the node takes
    /// the next free one.</remarks>
    /// <value><c>127.0.0.1:8080</c>.</value>
    public string HttpAddress
    {
        get => _httpAddress ?? "127.0.0.1:8080";
        set => _httpAddress = value;
    }

    /// <summary>Port of the Orleans silo, on loopback.</summary>
    /// <remarks>If a configured port is in use, the node does not start. If the default port is in use, the node takes the next free one.</remarks>
    /// <value>11111.</value>
    public int SiloPort
    {
        get => _siloPort ?? 11111;
        set => _siloPort = value;
    }

    /// <summary>Port for Orleans clients, on loopback. 0 turns it off, because every process on the machine can use it without a token.</summary>
    /// <remarks>If a configured port is in use, the node does not start. If the default port is in use, the node takes the next free one.</remarks>
    /// <value>30000.</value>
    public int GatewayPort
    {
        get => _gatewayPort ?? 30000;
        set => _gatewayPort = value;
    }

    /// <summary>Whether the Orleans dashboard is served at <c>/dashboard</c>.</summary>
    /// <value><see langword="true"/>.</value>
    public bool Dashboard { get; set; } = true;

    /// <summary>Format of the log on the console: lines for people, or one JSON object per line.</summary>
    /// <value><see cref="LogFormat.Text"/>.</value>
    public LogFormat LogFormat { get; set; } = LogFormat.Text;

    /// <summary>How often the counters of membership are logged in one line (event 5050). 0 turns it off.</summary>
    /// <remarks>For a node that no collector reads. It must be 0, or from a second to a day.</remarks>
    /// <value>0.</value>
    public TimeSpan MetricsLogInterval { get; set; }

    /// <summary>Export of metrics and traces to a collector.</summary>
    public OtlpOptions Otlp { get; set; } = new();

    /// <summary>Whether the address and the ports were configured: configured values are never replaced by free ones.</summary>
    internal (bool Http, bool Silo, bool Gateway) IsSet => (_httpAddress is not null, _siloPort is not null, _gatewayPort is not null);

    /// <summary>Returns the errors in the options, by key.</summary>
    public static IEnumerable<(string Key, string Problem)> Problems(SiloOptions options)
    {
        if (!IPEndPoint.TryParse(options.HttpAddress, out _) || !options.HttpAddress.Contains(':', StringComparison.Ordinal))
        {
            yield return ("Chirps:Silo:HttpAddress", $"'{options.HttpAddress}' is not an address: use ip:port, for example 127.0.0.1:8080");
        }

        foreach (var (name, port) in new[] { ("SiloPort", options.SiloPort), ("GatewayPort", options.GatewayPort) })
        {
            var least = name == nameof(GatewayPort) ? 0 : 1;
            if (port < least || port > IPEndPoint.MaxPort)
            {
                yield return ($"Chirps:Silo:{name}", $"{port} is not a port: use {least} to {IPEndPoint.MaxPort}");
            }
        }

        var interval = options.MetricsLogInterval;
        if (interval != TimeSpan.Zero && (interval < TimeSpan.FromSeconds(1) || interval > TimeSpan.FromDays(1)))
        {
            yield return ("Chirps:Silo:MetricsLogInterval", "must be 0, or from 1s to 1d");
        }

        foreach (var problem in OtlpOptions.Problems(options.Otlp))
        {
            yield return problem;
        }
    }
}
