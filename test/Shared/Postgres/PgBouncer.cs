using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chirps.Tests.Postgres;

/// <summary>PgBouncer in transaction mode, where each transaction can get another session. Clients must use TLS, and log in as <see cref="Role"/>.</summary>
internal sealed class PgBouncer(ServerPlace place) : IAsyncDisposable
{
    public const string Role = "bounced";
    public const string Password = "secret";

    private const string Program = "/usr/sbin/pgbouncer";

    private readonly string _root = Directory.CreateTempSubdirectory("chirps-pgbouncer-").FullName;
    private Process? _process;

    /// <summary>What this machine lacks; <see langword="null"/> if it has everything.</summary>
    public static string? Missing => File.Exists(Program) ? null : "The package pgbouncer is missing.";

    public string ConnectionString => $"Host={place.Host};Database=postgres;Username={Role};Password={Password};SSL Mode=VerifyFull;Root Certificate={PathOf("tls.crt")}";

    /// <summary>Starts it, or makes it use another server from now on.</summary>
    public async Task LeadToAsync(PostgresServer server)
    {
        await File.WriteAllTextAsync(
            PathOf("settings.ini"),
            $"""
            [databases]
            postgres = host={server.Place.Address} port={server.Place.Port}
            [pgbouncer]
            listen_addr = {place.Address}
            listen_port = {place.Port}
            unix_socket_dir =
            auth_type = scram-sha-256
            auth_file = {PathOf("users")}
            client_tls_sslmode = require
            client_tls_cert_file = {PathOf("tls.crt")}
            client_tls_key_file = {PathOf("tls.key")}
            pool_mode = transaction
            default_pool_size = 5
            server_round_robin = 1
            server_login_retry = 1
            """);
        if (_process is not null)
        {
            await ServerPlace.SignalAsync("HUP", $"{_process.Id}");
            return;
        }

        await WriteCredentialsAsync();
        await ServerPlace.HandOverAsync(_root);
        _process = place.Start(PathOf("log"), Program, PathOf("settings.ini"));
    }

    public async ValueTask DisposeAsync()
    {
        using var process = _process;
        process?.Kill();
        await (process?.WaitForExitAsync() ?? Task.CompletedTask);
        Directory.Delete(_root, recursive: true);
    }

    private string PathOf(string name) => Path.Combine(_root, name);

    private async Task WriteCredentialsAsync()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (request, names) = (new CertificateRequest("CN=pgbouncer", key, HashAlgorithmName.SHA256), new SubjectAlternativeNameBuilder());
        names.AddIpAddress(IPAddress.Parse(place.Address));
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        await File.WriteAllTextAsync(PathOf("tls.crt"), certificate.ExportCertificatePem());
        await File.WriteAllTextAsync(PathOf("tls.key"), key.ExportPkcs8PrivateKeyPem());
        await File.WriteAllTextAsync(PathOf("users"), $"\"{Role}\" \"{Password}\"\n");
    }
}
