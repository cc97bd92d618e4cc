using System.Reflection;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Applies configuration changes while the node runs.</summary>
/// <param name="options">The running configuration, which is changed in place.</param>
/// <param name="router">Receives changed routes.</param>
/// <param name="logger">Receives the changed keys.</param>
internal sealed partial class OptionsReloader(MeshOptions options, MeshRouter router, ILogger logger)
{
    // The message limits at the start. Connections have announced them, so they cannot be raised until a restart.
    private readonly (int Control, int Ephemeral) _longest = (options.Limits.ControlBytes, options.Limits.EphemeralBytes);

    /// <inheritdoc cref="MeshNode.Apply" />
    public IReadOnlyList<string> Apply(MeshOptions changed)
    {
        var waiting = new List<string>();
        var applied = new List<string>();
        var before = OptionCatalog.Values(options, MeshOptions.Section).ToDictionary(one => one.Key);
        var after = OptionCatalog.Values(changed, MeshOptions.Section).ToDictionary(one => one.Key);
        foreach (var key in before.Keys.Union(after.Keys).Where(key => before.GetValueOrDefault(key).Value != after.GetValueOrDefault(key).Value))
        {
            if (key.StartsWith($"{MeshOptions.Section}:{nameof(MeshOptions.Routes)}:", StringComparison.Ordinal))
            {
                continue; // routes are applied together, below
            }

            var property = (before.GetValueOrDefault(key).Property ?? after.GetValueOrDefault(key).Property)!;
            (TryApply(property, changed.Limits) ? applied : waiting).Add(key);
        }

        // The options of PostgreSQL are copied into the section of Iggy, where the user has not changed them.
        var changedKeys = waiting.ToHashSet();
        waiting.RemoveAll(key => PostgresOptions.KeyInPlaceOf(key) is { } twin && twin != key && changedKeys.Contains(twin));

        if (!SameRoutes(options.Routes, changed.Routes))
        {
            (TryRoute(changed.Routes) ? applied : waiting).Add($"{MeshOptions.Section}:{nameof(MeshOptions.Routes)}");
        }

        if (applied.Count > 0)
        {
            LogApplied(string.Join(", ", applied));
        }

        return waiting;
    }

    /// <summary>Applies one limit. Messages cannot become longer than the limits at the start allowed, because existing connections announced that frame size.</summary>
    private bool TryApply(PropertyInfo property, LimitOptions limits)
    {
        var tooLong = (property.Name == nameof(LimitOptions.ControlBytes) && limits.ControlBytes > _longest.Control)
            || (property.Name == nameof(LimitOptions.EphemeralBytes) && limits.EphemeralBytes > _longest.Ephemeral);
        if (property.DeclaringType != typeof(LimitOptions) || property.GetCustomAttribute<ReloadsAttribute>() is null || tooLong)
        {
            return false;
        }

        // Changed in place: all parts of the node read their limits from this object on each use.
        property.SetValue(options.Limits, property.GetValue(limits));
        return true;
    }

    private bool TryRoute(IList<RouteOptions> routes)
    {
        if (!router.TryUse(RouteOptions.OrDefault(routes)))
        {
            return false;
        }

        options.Routes = [.. routes];
        return true;
    }

    private static bool SameRoutes(IList<RouteOptions> one, IList<RouteOptions> other)
        => one.Select(route => (route.Profile, route.Backend)).Order().SequenceEqual(other.Select(route => (route.Profile, route.Backend)).Order());

    [LoggerMessage(2015, LogLevel.Information, "Changed without a restart: {Keys}")]
    private partial void LogApplied(string keys);
}
