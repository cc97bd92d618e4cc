using Chirps.Grains.Settings;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Chirps.Clustering;

/// <summary>Warns at the start if the settings select one clustering provider and the code another. Orleans uses the latter without notice.</summary>
internal sealed partial class ClusteringChoice(string configured, string used, ILogger log) : IConfigurationValidator
{
    /// <typeparam name="TProvider">The service that a clustering provider registers.</typeparam>
    /// <typeparam name="TOwn">Its implementation by Chirps.</typeparam>
    public static void AddTo<TProvider, TOwn>(IServiceCollection services, IConfiguration configuration)
        where TProvider : notnull
    {
        if (configuration["Orleans:Clustering:ProviderType"] is not { } configured)
        {
            return;
        }

        services.TryAddEnumerable(ServiceDescriptor.Singleton<IConfigurationValidator, ClusteringChoice>(provider =>
        {
            var used = provider.GetRequiredService<TProvider>();
            return new ClusteringChoice(configured, used is TOwn ? ProviderSettings.Type : used.GetType().Name, provider.GetRequiredService<ILogger<ClusteringChoice>>());
        }));
    }

    public void ValidateConfiguration()
    {
        if (configured != used)
        {
            LogReplaced(log, used, configured);
        }
    }

    [LoggerMessage(4152, LogLevel.Warning, "Orleans uses the clustering provider {Used}, which the code adds. The setting Orleans:Clustering:ProviderType names {Configured}, which is not used")]
    private static partial void LogReplaced(ILogger logger, string used, string configured);
}
