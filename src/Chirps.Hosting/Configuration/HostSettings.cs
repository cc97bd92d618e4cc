using Chirps.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Chirps.Hosting.Configuration;

/// <summary>The section <c>Chirps</c> in the configuration of any host.</summary>
/// <param name="configuration">The whole configuration.</param>
/// <param name="configure">Changes the options each time they are read.</param>
internal sealed class HostSettings(IConfiguration configuration, Action<MeshOptions>? configure) : IReloadableSettings
{
    private readonly Dictionary<FileConfigurationProvider, MeshConfigurationException> _unreadable = [];
    private KeyValuePair<string, string?>[] _read = [];

    /// <summary>Reads the options of the node.</summary>
    /// <exception cref="MeshConfigurationException">The section has unknown keys or invalid values. The message names each of them.</exception>
    public MeshOptions Read()
    {
        var options = OptionsReader.Read(configuration, ChirpsServiceCollectionExtensions.HostSections);
        _read = NodeValues();
        configure?.Invoke(options);
        ThrowIfInvalid(options);
        return options;
    }

    /// <exception cref="MeshConfigurationException">Options set in code are not valid.</exception>
    public static void ThrowIfInvalid(MeshOptions options)
    {
        if (MeshOptionsValidator.Problems(options).ToArray() is { Length: > 0 } problems)
        {
            throw new MeshConfigurationException(problems);
        }
    }

    public string Fingerprint()
    {
        var values = configuration.GetSection(MeshOptions.Section).AsEnumerable().Where(static one => one.Value is not null).Select(static one => $"{one.Key}={one.Value}");
        return string.Join('\u001f', _unreadable.Values.Select(static problem => problem.Message).Concat(values));
    }

    public IEnumerable<(string Key, string Problem)> Warnings()
    {
        OptionEntry[] options = [.. OptionCatalog.Of(new MeshOptions(), MeshOptions.Section)];

        // They are not applied: released versions have ignored them, and another directory or name would hide the node's data.
        var late = NodeValues().Except(_read).Select(static one => (one.Key, "has changed since AddChirps read it, and is not in effect. Add all sources of configuration before that call"));
        return [.. UnusedSettings.Find(configuration.AsEnumerable(), options), .. DurationText.Warnings(configuration.AsEnumerable(), options), .. late];
    }

    public ChangedSettings Use() => _unreadable.Count == 0 ? new ChangedSettings(Read(), []) : throw _unreadable.Values.First();

    public IDisposable Watch(Func<bool> check)
    {
        var watch = new SettingsWatch(check);
        watch.Add(ChangeToken.OnChange(configuration.GetReloadToken, () => watch.Check()));

        // If a file cannot be parsed, .NET clears its settings without reporting a change.
        foreach (var file in (configuration as IConfigurationRoot)?.Providers.OfType<FileConfigurationProvider>() ?? [])
        {
            var next = file.Source.OnLoadException;
            file.Source.OnLoadException = context =>
            {
                next?.Invoke(context);
                if (!context.Ignore)
                {
                    watch.Check(() => _unreadable[file] = JsonFault.Of(file.Source.Path ?? "", context.Exception));
                }
            };
            watch.Add(ChangeToken.OnChange(file.GetReloadToken, () => watch.Check(() => _unreadable.Remove(file))));
        }

        return watch;
    }

    private KeyValuePair<string, string?>[] NodeValues() =>
    [
        .. configuration.GetSection(MeshOptions.Section).GetChildren()
            .ExceptBy(ChirpsServiceCollectionExtensions.HostSections, static section => section.Key, StringComparer.OrdinalIgnoreCase)
            .SelectMany(static section => section.AsEnumerable())
            .Where(static one => one.Value is not null),
    ];

    private sealed class SettingsWatch(Func<bool> check) : IDisposable
    {
        private readonly Lock _gate = new();
        private readonly List<IDisposable> _registrations = [];
        private bool _ended;

        public void Add(IDisposable registration) => _registrations.Add(registration);

        public void Check(Action? first = null)
        {
            lock (_gate)
            {
                first?.Invoke();
                // No pause is needed: .NET has read the files completely, so the second check only confirms the first.
                while (!_ended && check())
                {
                }
            }
        }

        public void Dispose()
        {
            lock (_gate)
            {
                _ended = true;
            }

            // Not with the lock held: this waits for callbacks, which need the lock.
            _registrations.ForEach(static one => one.Dispose());
        }
    }
}
