using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Silo.Configuration;

/// <summary>One effective value, as it is displayed.</summary>
/// <param name="Key">Its key.</param>
/// <param name="Value">The value, or stars for a secret.</param>
/// <param name="Origin">Where it comes from.</param>
/// <param name="IsDefault">Whether the value equals the default.</param>
internal sealed record EffectiveSetting(string Key, string Value, string Origin, bool IsDefault)
{
    private const string Default = "default";

    /// <summary>Returns all effective values in the order of the reference; log levels are last.</summary>
    public static IEnumerable<EffectiveSetting> Of(NodeSettings read)
    {
        var values = read.Values.ToLookup(one => Pattern(one.Key));
        var untouched = UntouchedLists(read);
        // The option's key has a placeholder where the settings of a list have 0, 1 and so on.
        foreach (var option in ConfigurationLayers.Options)
        {
            var found = values[option.Key].Concat(values[$"{option.Key}:{OptionCatalog.Number}"]).ToList();
            if (found.Count == 0)
            {
                yield return new EffectiveSetting(option.Key.Replace($":{OptionCatalog.Number}", "", StringComparison.Ordinal), "", Default, IsDefault: true);
            }

            foreach (var (key, _, value) in found)
            {
                var setting = read.Settings.GetValueOrDefault(key) ?? (option.IsList ? read.Settings.GetValueOrDefault(ListOf(option)) : null);
                var text = value.Length == 0 && option.Default.Length > 0 ? OfProfile(read.Mesh, option) : value;
                var isDefault = setting is null || (option.IsList ? untouched.Contains(ListOf(option)) : text == option.Default);
                yield return new EffectiveSetting(key, NodeSettings.Shown(option, text), isDefault && setting is null or { IsOfProgram: true } ? Default : setting!.Origin, isDefault);
            }
        }

        foreach (var (key, setting) in read.Settings.Where(one => one.Key.StartsWith("Logging:LogLevel:", StringComparison.OrdinalIgnoreCase)).OrderBy(one => one.Key, StringComparer.Ordinal))
        {
            yield return new EffectiveSetting(key, setting.Value, setting.IsOfProgram ? Default : setting.Origin, setting.IsOfProgram);
        }
    }

    /// <summary>Whether a key equals a section or is below it.</summary>
    public static bool IsIn(string key, string section)
        => key.Equals(section, StringComparison.OrdinalIgnoreCase) || key.StartsWith($"{section.TrimEnd(':')}:", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the value of an option that is not set. For membership, it depends on the profile.</summary>
    private static string OfProfile(MeshOptions mesh, OptionEntry option)
        => option.Property.DeclaringType == typeof(SwimOptions) && typeof(SwimSettings).GetProperty(option.Property.Name) is { } property
            ? OptionCatalog.Text(property.GetValue(mesh.Swim.ToSettings(mesh.State)))
            : option.Default;

    /// <summary>Returns the lists that equal those in the file next to the program. Single entries do not show whether others are missing.</summary>
    private static HashSet<string> UntouchedLists(NodeSettings read)
    {
        var defaults = ConfigurationLayers.OfProgram();
        return [.. ConfigurationLayers.Options.Where(option => option.IsList).Select(ListOf).Distinct().Where(HasDefaults)];

        bool HasDefaults(string list)
        {
            var now = read.Values.Where(one => IsIn(one.Key, list)).ToDictionary(one => one.Key, one => one.Value);
            return now.Count == defaults.Count(one => IsIn(one.Key, list))
                && now.All(one => defaults.TryGetValue(one.Key, out var value) && value.Equals(one.Value, StringComparison.OrdinalIgnoreCase));
        }
    }

    private static string ListOf(OptionEntry option) => option.Key.Split($":{OptionCatalog.Number}")[0];

    private static string Pattern(string key) => string.Join(':', key.Split(':').Select(part => int.TryParse(part, out _) ? OptionCatalog.Number : part));
}
