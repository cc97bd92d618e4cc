using System.Collections;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using Chirps.Node.Credentials;
using Microsoft.Extensions.Configuration;

namespace Chirps.Node;

/// <summary>
/// Reads <see cref="MeshOptions"/> strictly: a key that does not exist, or a value that cannot be read, is reported with
/// the key and what is accepted. It is never replaced by a default without notice.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2067", Justification = "ILLink.Descriptors.xml keeps the types of options.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "ILLink.Descriptors.xml keeps the types of options.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public static class OptionsReader
{
    /// <summary>Reads and validates the section <c>Chirps</c>.</summary>
    /// <param name="configuration">The whole configuration.</param>
    /// <param name="others">Names of further sections below <c>Chirps</c>, which are read elsewhere.</param>
    /// <exception cref="MeshConfigurationException">The configuration is invalid. The message has a line for each problem.</exception>
    public static MeshOptions Read(IConfiguration configuration, params ReadOnlySpan<string> others)
    {
        var options = new MeshOptions();
        ThrowIfAny(Problems(configuration, options, others));
        return options;
    }

    /// <summary>Reads one section into an object, with the same strictness.</summary>
    /// <exception cref="MeshConfigurationException">The section is invalid. The message has a line for each problem.</exception>
    public static void Read<T>(IConfigurationSection section, T target, Func<T, IEnumerable<(string Key, string Problem)>> validate, params ReadOnlySpan<string> others)
        where T : class
        => ThrowIfAny(Problems(section, target, validate, others));

    /// <summary>Reads the section <c>Chirps</c> into an object, and returns all problems.</summary>
    /// <param name="configuration">The whole configuration.</param>
    /// <param name="target">Receives the values that can be read.</param>
    /// <param name="others">Names of further sections below <c>Chirps</c>, which are read elsewhere.</param>
    public static IReadOnlyList<(string Key, string Problem)> Problems(IConfiguration configuration, MeshOptions target, params ReadOnlySpan<string> others)
        => Problems(configuration.GetSection(MeshOptions.Section), target, MeshOptionsValidator.Problems, others);

    /// <summary>Reads one section into an object, and returns all problems: values that cannot be read, are out of their limits, or do not fit together.</summary>
    /// <returns>The problems, at most one for each key; empty if the object can be used.</returns>
    public static IReadOnlyList<(string Key, string Problem)> Problems<T>(
        IConfigurationSection section,
        T target,
        Func<T, IEnumerable<(string Key, string Problem)>> validate,
        params ReadOnlySpan<string> others)
        where T : class
    {
        var problems = new List<(string Key, string Problem)>();
        Fill(section, target, problems, others);
        CheckLimits(target, section.Path, problems);
        problems.AddRange(validate(target));
        var shown = problems.Select(static one => (Key: AuthoritySecret.Hide(one.Key), Problem: AuthoritySecret.Hide(one.Problem)));
        return [.. shown.DistinctBy(problem => problem.Key.StartsWith($"{MeshOptions.Section}:Routes", StringComparison.Ordinal) ? problem.ToString() : problem.Key)];
    }

    private static void ThrowIfAny(IReadOnlyList<(string Key, string Problem)> problems)
    {
        if (problems.Count > 0)
        {
            throw new MeshConfigurationException(problems);
        }
    }

    /// <summary>Checks the limits of all values that are set.</summary>
    private static void CheckLimits(object target, string path, List<(string Key, string Problem)> problems)
    {
        foreach (var property in target.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(property => property.CanWrite))
        {
            var value = property.GetValue(target);
            if (property.GetCustomAttribute<BetweenAttribute>() is { } limits)
            {
                if (value is not null && !limits.Holds(value))
                {
                    problems.Add(($"{path}:{property.Name}", $"{OptionCatalog.Text(value)} is outside of {limits.Least} to {limits.Most}"));
                }
            }
            else if (value is not null && property.PropertyType.Namespace == typeof(MeshOptions).Namespace && property.PropertyType.IsClass)
            {
                CheckLimits(value, $"{path}:{property.Name}", problems);
            }
        }
    }

    private static void Fill(IConfigurationSection section, object target, List<(string Key, string Problem)> problems, ReadOnlySpan<string> others)
    {
        var properties = target.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance);
        foreach (var child in section.GetChildren())
        {
            var property = Array.Find(properties, candidate => candidate.Name.Equals(child.Key, StringComparison.OrdinalIgnoreCase));
            if (property is not null)
            {
                FillProperty(child, property, target, problems);
            }
            else if (!Contains(others, child.Key))
            {
                var known = string.Join(", ", properties.Select(candidate => candidate.Name).Concat(others.ToArray()).Order(StringComparer.Ordinal));
                problems.Add(child.Key.All(char.IsAsciiDigit)
                    ? (section.Path, $"is a list; it must be a section with {known}")
                    : (child.Path, $"there is no such key.{Hint(child.Key, target, section.Path, others)} {section.Path} has {known}"));
            }
        }
    }

    /// <summary>Returns a hint at what was probably meant: a key of this section, or the same key in the section where it belongs.</summary>
    private static string Hint(string key, object target, string path, ReadOnlySpan<string> others)
    {
        var here = target.GetType().GetProperties().Select(candidate => candidate.Name).Concat(others.ToArray());
        if (Similar.Nearest(key, here) is { } nearest)
        {
            return $" Did you mean {path}:{nearest}?";
        }

        var elsewhere = OptionCatalog.Of(new MeshOptions(), MeshOptions.Section).Where(entry => entry.Key.EndsWith($":{key}", StringComparison.OrdinalIgnoreCase)).Select(entry => entry.Key).ToList();
        return elsewhere.Count is > 0 and < 4 ? $" Did you mean {string.Join(" or ", elsewhere)}?" : "";
    }

    private static void FillProperty(IConfigurationSection section, PropertyInfo property, object target, List<(string Key, string Problem)> problems)
    {
        var type = property.PropertyType;
        var isSecret = target is TlsOptions && property.Name == nameof(TlsOptions.CaSecret);
        if (!isSecret && AuthoritySecret.IsIn(section.Value))
        {
            // As a path or a name, it would appear in errors and logs.
            problems.Add((section.Path, $"is a line of 'chirps certs export', which belongs in {AuthoritySecret.Key}"));
        }
        else if (isSecret && !string.IsNullOrWhiteSpace(section.Value) && section.GetChildren().Any())
        {
            // The text would be appended, so the secret that it is meant to replace would still sign.
            problems.Add((section.Path, "is set both as a list and as text, for example in a file and in a variable: remove one of them"));
        }
        else if (typeof(IList).IsAssignableFrom(type) || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(IList<>)))
        {
            FillList(
                section,
                type.GetGenericArguments()[0],
                (IList)property.GetValue(target)!,
                property.GetCustomAttribute<WordsAttribute>() is null ? [','] : [',', ';', ' ', '\t', '\n', '\r'],
                problems);
        }
        else if (type.IsSubclassOf(typeof(Delegate)))
        {
            problems.Add((section.Path, "is a function, and can be set only in code"));
        }
        else if (property.IsDefined(typeof(RetentionAttribute)) && DurationText.RetentionProblem(section.Value ?? "") is { } ambiguity)
        {
            problems.Add((section.Path, ambiguity));
        }
        else if (TryParse(type, section, problems, out var value))
        {
            if (value is not null)
            {
                property.SetValue(target, value);
            }
        }
        else
        {
            Fill(section, property.GetValue(target)!, problems, []);
        }
    }

    private static void FillList(IConfigurationSection section, Type element, IList list, char[] separators, List<(string Key, string Problem)> problems)
    {
        list.Clear();
        foreach (var child in section.GetChildren())
        {
            if (TryParse(element, child, problems, out var value))
            {
                list.Add(value);
            }
            else
            {
                var item = Activator.CreateInstance(element)!;
                Fill(child, item, problems, []);
                list.Add(item);
            }
        }

        // A list may also be given as text, for example in an environment variable. It must not be ignored: a node without seeds starts its own mesh.
        if (element == typeof(string))
        {
            foreach (var text in (section.Value ?? "").Split(separators, StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            {
                list.Add(text);
            }
        }
    }

    /// <returns>Whether the type is that of a single value. The value is <see langword="null"/> if it could not be read.</returns>
    private static bool TryParse(Type type, IConfigurationSection section, List<(string Key, string Problem)> problems, out object? value)
    {
        var text = section.Value ?? "";
        type = Nullable.GetUnderlyingType(type) ?? type;
        value = null;
        string? expected = null;
        if (type == typeof(string))
        {
            // Readers of configuration files put this character in place of bytes that are not UTF-8.
            value = text.Contains('\ufffd', StringComparison.Ordinal) ? null : text;
            expected = "text, and has characters that were lost while the file was read; save the file as UTF-8";
        }
        else if (type == typeof(int))
        {
            var isSize = section.Key.Contains("Bytes", StringComparison.OrdinalIgnoreCase);
            value = ParseInteger(text, isSize);
            expected = isSize ? "a whole number of bytes, 65536 or 64KiB for example" : "a whole number";
        }
        else if (type == typeof(double))
        {
            value = double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;
            expected = "a number";
        }
        else if (type == typeof(bool))
        {
            value = bool.TryParse(text, out var flag) ? flag : null;
            expected = "true or false";
        }
        else if (type == typeof(TimeSpan))
        {
            value = Quantities.TryParseDuration(text, out var duration) ? duration : null;
            expected = Quantities.DurationExample;
        }
        else if (type.IsEnum)
        {
            value = Enum.TryParse(type, text, ignoreCase: true, out var parsed) && Enum.IsDefined(type, parsed) ? parsed : null;
            expected = "one of " + string.Join(", ", Enum.GetNames(type));
        }
        else
        {
            return false;
        }

        if (value is null)
        {
            var shown = section.Path.StartsWith(AuthoritySecret.Key, StringComparison.OrdinalIgnoreCase) ? "the secret" : $"'{text}'";
            var found = section.Value is null && section.GetChildren().Any() ? "a list or a section" : shown;
            problems.Add((section.Path, $"{found} cannot be read; it must be {expected}"));
        }

        return true;
    }

    private static int? ParseInteger(string text, bool isSize)
    {
        if (int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            return number;
        }

        return isSize && Quantities.TryParseBytes(text, out var bytes) && bytes <= int.MaxValue ? (int)bytes : null;
    }

    private static bool Contains(ReadOnlySpan<string> names, string name)
    {
        foreach (var candidate in names)
        {
            if (candidate.Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                return true;
            }
        }

        return false;
    }
}
