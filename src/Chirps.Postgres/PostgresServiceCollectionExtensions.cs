using Chirps.Channels.Stores;
using Chirps.Hosting;
using Chirps.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Stores the durable channels of a node in PostgreSQL. Call one of these methods before or after <c>AddChirps</c>; in a silo, on its <c>Services</c>.</summary>
public static class PostgresServiceCollectionExtensions
{
    internal const string Key = "Chirps:Backends:Postgres:ConnectionString";

    /// <summary>Uses the database in <c>Chirps:Backends:Postgres:ConnectionString</c>.</summary>
    /// <param name="services">The services of the host.</param>
    public static IServiceCollection AddChirpsPostgres(this IServiceCollection services)
        => Add(services, static _ => throw new MeshConfigurationException(Key, "is not set, but the application calls AddChirpsPostgres()"));

    /// <summary>Uses the database in <c>ConnectionStrings:NAME</c>, as Aspire sets it.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="connectionName">The name of the connection string. <c>Chirps:Backends:Postgres:ConnectionString</c> takes precedence.</param>
    public static IServiceCollection AddChirpsPostgres(this IServiceCollection services, string connectionName)
    {
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        if (connectionName.Contains('=', StringComparison.Ordinal) || ConnectionText.IsUrl(connectionName))
        {
            throw new ArgumentException($"Pass the name of a connection string. The string itself belongs in {Key}.", nameof(connectionName));
        }

        var key = $"ConnectionStrings:{connectionName}";
        return Add(services, provider => HostsOf(key, provider.GetService<IConfiguration>()?[key] is { Length: > 0 } text ? text : throw new MeshConfigurationException(key, "is not set")));
    }

    /// <summary>Uses connections of the application's data source, for example one that renews tokens. Chirps holds at most half of its pool, but at least two.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="dataSource">The data source, which the application disposes. <c>Chirps:Backends:Postgres:ConnectionString</c> takes precedence.</param>
    public static IServiceCollection AddChirpsPostgres(this IServiceCollection services, NpgsqlDataSource dataSource)
    {
        ArgumentNullException.ThrowIfNull(dataSource);
        return services.AddChirpsPostgres(_ => dataSource);
    }

    /// <summary>The same with a data source from the container.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="dataSource">Returns the data source.</param>
    public static IServiceCollection AddChirpsPostgres(this IServiceCollection services, Func<IServiceProvider, NpgsqlDataSource> dataSource)
    {
        ArgumentNullException.ThrowIfNull(dataSource);
        return Add(services, provider => [PostgresHost.Of(dataSource(provider))]);
    }

    private static IServiceCollection Add(IServiceCollection services, Func<IServiceProvider, PostgresHost[]> withoutKey)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services.AddSingleton<StoreLinkFactory>(provider => (node, time, loggers) =>
        {
            var options = node.Options.Backends.Postgres;
            var hosts = options.ConnectionString.Length > 0 ? HostsOf(Key, options.ConnectionString) : withoutKey(provider);
            var isolation = provider.GetService<INodeIsolation>();
            return new PostgresLink(node, hosts, time, loggers.CreateLogger<PostgresLink>())
            {
                IsOfTest = isolation is not null,
                DropsSchema = isolation?.TemporarySchema == options.Schema,
            };
        });
    }

    private static PostgresHost[] HostsOf(string key, string text)
    {
        try
        {
            return PostgresHost.AllOf(text);
        }
        catch (FormatException problem)
        {
            throw new MeshConfigurationException(key, problem.Message);
        }
    }
}
