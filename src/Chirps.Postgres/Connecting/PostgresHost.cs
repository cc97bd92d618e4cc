using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Transactions;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>A server, or a name that leads to one.</summary>
/// <param name="Address">For operators: <c>host:port/database</c>.</param>
/// <param name="Source">Opens connections.</param>
/// <param name="IsOwned">Whether Chirps has created the source, rather than the application.</param>
internal sealed record PostgresHost(string Address, NpgsqlDataSource Source, bool IsOwned)
{
    private const int ClearPauseMilliseconds = 3000;
    private const string Multiplexing = "Multiplexing";

    private readonly StrongBox<long> _mayClearAt = new();
    private readonly ConcurrentDictionary<string, bool> _forbidden = new();

    /// <summary>How many connections Chirps may hold: half of the application's pool, but at least two.</summary>
    public int HeldMax { get; private init; } = int.MaxValue;

    /// <summary>Returns each host of a connection string. Npgsql's own choice among them would wait for a frozen one, and return to a former primary.</summary>
    /// <exception cref="FormatException">The text is not valid.</exception>
    public static PostgresHost[] AllOf(string text)
    {
        var all = ConnectionText.Parse(text);
        return [.. ConnectionText.SplitHosts(all.Host!).Select(host => Create(all, host))];
    }

    public static PostgresHost Of(NpgsqlDataSource source)
    {
        var primary = source is NpgsqlMultiHostDataSource many ? many.WithTargetSession(TargetSessionAttributes.Primary) : source;
        var settings = new NpgsqlConnectionStringBuilder(source.ConnectionString);
        return new PostgresHost(AddressOf(settings), primary, IsOwned: false) { HeldMax = settings.Pooling ? Math.Max(2, settings.MaxPoolSize / 2) : int.MaxValue };
    }

    /// <summary>Opens a connection, and finds out which server has answered.</summary>
    public async Task<ServerConnection> OpenAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var connection = Source.CreateConnection();
        try
        {
            return await connection.WithinAsync(timeout, OpenAndAskAsync, waitLonger: null, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            connection.CloseAfter(failure);
            throw;
        }

        async Task<ServerConnection> OpenAndAskAsync(CancellationToken limited)
        {
            using var outsideOfCaller = new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
            await connection.OpenAsync(limited).ConfigureAwait(false);
            return new ServerConnection(this, connection, await ServerFacts.ReadAsync(connection, _forbidden, limited).ConfigureAwait(false));
        }
    }

    /// <summary>Makes the application's pool open new connections, at most every few seconds. Its old ones stay with a former primary after the name has moved.</summary>
    public void ClearPool()
    {
        if (!IsOwned && Environment.TickCount64 >= _mayClearAt.Value)
        {
            _mayClearAt.Value = Environment.TickCount64 + ClearPauseMilliseconds;
            Task.Run(Source.Clear).Ignore(); // closing can wait for the server
        }
    }

    private static PostgresHost Create(NpgsqlConnectionStringBuilder all, string host)
    {
        // Chirps keeps its connections itself.
        var one = new NpgsqlConnectionStringBuilder(all.ConnectionString) { Host = host, Pooling = false, TargetSessionAttributes = null, MaxAutoPrepare = 0 };
        one.ApplicationName ??= "chirps";

        // By its keyword, because Npgsql 11 lacks the property.
        if (one.ContainsKey(Multiplexing))
        {
            one[Multiplexing] = false;
        }

        // By default, Npgsql tries Kerberos at each login. That blocks a thread for as long as DNS does not answer.
        one.GssEncryptionMode = one.GssEncryptionMode == GssEncryptionMode.Require ? GssEncryptionMode.Require : GssEncryptionMode.Disable;
        var colon = host.LastIndexOf(':');
        var hasPort = colon > 0 && (host[colon - 1] == ']' || colon == host.IndexOf(':', StringComparison.Ordinal));
        if (hasPort)
        {
            one.Port = ushort.TryParse(host.AsSpan(colon + 1), CultureInfo.InvariantCulture, out var port) && port > 0 ? port : throw new FormatException("has a host with an invalid port");
        }

        one.Host = (hasPort ? host[..colon] : host).Trim('[', ']');
        var source = new NpgsqlSlimDataSourceBuilder(one.ConnectionString).EnableArrays().EnableTransportSecurity().EnableIntegratedSecurity();
        return new PostgresHost(AddressOf(one), source.ConfigureTracing(BackgroundTracing.Exclude).Build(), true);
    }

    private static string AddressOf(NpgsqlConnectionStringBuilder settings)
    {
        // The text of an application's data source was not checked, and can have a password in its host.
        var host = settings.Host ?? "";
        if (!ConnectionText.AreHosts(host))
        {
            return "a host that is not valid";
        }

        var place = host switch
        {
            _ when Uri.CheckHostName(host) == UriHostNameType.IPv6 => $"[{host.Trim('[', ']')}]:{settings.Port}",
            _ when host.Contains(':', StringComparison.Ordinal) => host,
            _ => $"{host}:{settings.Port}",
        };
        return $"{place}/{ConnectionText.DatabaseToShow(settings)}";
    }
}

/// <summary>An open connection, and what its server has said about itself.</summary>
internal sealed record ServerConnection(PostgresHost Host, NpgsqlConnection Connection, ServerFacts Facts)
{
    /// <summary>
    /// Whether a prepared statement lasts as long as the connection. A pooler that changes the server process cannot name it at the login, and the application may discard the
    /// statements of a connection from its own pool.
    /// </summary>
    public bool KeepsStatements { get; } = Host.IsOwned && Connection.ProcessID == Facts.Process;
}
