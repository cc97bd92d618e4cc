namespace Chirps.Node;

/// <summary>Knows which profiles the configured routes allow, and where Durable messages go. A route to a backend that this process does not have is ignored.</summary>
/// <param name="routes">The routes.</param>
/// <param name="storing">Stores messages; <see langword="null"/> if this process has no such backend.</param>
/// <remarks>Thread-safe.</remarks>
internal sealed class MeshRouter(IReadOnlyList<RouteOptions> routes, IStoringBackend? storing)
{
    private volatile Table _table = Table.Of(routes, storing);

    /// <summary>The backend for <see cref="Profile.Durable"/>; <see langword="null"/> if no route leads to one.</summary>
    public IStoringBackend? DurableRoute => _table.DurableRoute;

    /// <summary>The storing backend of this process, whether or not a route leads to it now.</summary>
    public IStoringBackend? StoringBackend => storing;

    /// <summary>Returns whether messages of a profile may be sent over the connections of the node.</summary>
    public bool AllowsSending(Profile profile)
    {
        var sent = _table.Sent;
        return (uint)profile < (uint)sent.Length ? sent[(int)profile] : throw new ArgumentOutOfRangeException(nameof(profile), profile, "No such profile.");
    }

    /// <summary>Replaces the routes. Messages that are already being sent are not affected.</summary>
    /// <returns><see langword="false"/>, with nothing changed, if a route leads to a backend that this process was not started with.</returns>
    public bool TryUse(IReadOnlyList<RouteOptions> changed)
    {
        if (storing is null && changed.Any(route => route.Profile == Profile.Durable))
        {
            return false;
        }

        _table = Table.Of(changed, storing);
        return true;
    }

    private sealed record Table(bool[] Sent, IStoringBackend? DurableRoute)
    {
        public static Table Of(IReadOnlyList<RouteOptions> routes, IStoringBackend? storing)
        {
            var sent = new bool[Enum.GetValues<Profile>().Length];
            foreach (var route in routes.Where(static route => route.Backend == MessageSender.BackendName && route.Profile != Profile.Durable))
            {
                sent[(int)route.Profile] = true;
            }

            return new Table(sent, storing is not null && routes.Any(route => route.Profile == Profile.Durable && route.Backend == storing.Name) ? storing : null);
        }
    }
}
