using Chirps.Tests.Architecture;

namespace Chirps.Tests.Documents;

/// <summary>
/// Every C# example of the manual is compiled. It is a file of the guide or of a sample, which the group <c>packages</c> builds from the packages and runs, or a fragment:
/// <c>using</c> lines, an empty line, and an <see cref="ExampleRegion"/>.
/// </summary>
public sealed class SampleTests
{
    /// <summary>The files of the samples that <see cref="ManualPrograms"/> and <see cref="Hosting.OrleansPackageTests"/> build.</summary>
    private static readonly string[] _builtFromPackages =
    [
        .. ManualPrograms.Samples.Select(static sample => sample.Name).Append("Orleans")
            .SelectMany(static sample => Directory.GetFiles(Path.Combine(Repository.Root, "samples", sample), "*.cs", SearchOption.AllDirectories))
            .Select(static path => File.ReadAllText(path).TrimEnd()),
    ];

    [Theory]
    [MemberData(nameof(ManualPage.Names), MemberType = typeof(ManualPage))]
    public void A_fragment_is_compiled_and_begins_with_the_using_lines_that_it_needs(string name)
    {
        var page = new ManualPage(name);
        var isStep = GuideStep.All.Any(step => step.Page.Name == name);
        var fragments = page.Blocks.Where(block => block.Language == "csharp" && !(isStep && block.File.Length > 0) && !_builtFromPackages.Contains(block.Text))
            .Select(static block => block.Text)
            .ToList();
        if (Environment.GetEnvironmentVariable("CHIRPS_ACCEPT") == "1")
        {
            var corrected = fragments.Aggregate(page.Text, static (text, fragment) => text.Replace($"```csharp\n{fragment}\n```", $"```csharp\n{WithUsings(fragment)}\n```", StringComparison.Ordinal));
            File.WriteAllText(Path.Combine(Repository.Root, name), corrected);
            return;
        }

        Assert.All(fragments, fragment => Assert.True(fragment == WithUsings(fragment), $"{name} must print this (CHIRPS_ACCEPT=1 writes it):\n{WithUsings(fragment)}"));
    }

    [Theory]
    [InlineData("TeaShop")]
    [InlineData("TeaShop.Tests")]
    public void The_guide_ends_with_the_files_of_its_sample(string project)
    {
        var folder = Path.Combine(Repository.Root, "samples", project);
        var sample = Directory.GetFiles(folder, "*", SearchOption.AllDirectories)
            .Select(path => Path.GetRelativePath(folder, path).Replace('\\', '/'))
            .Where(static file => Path.GetExtension(file) is ".cs" or ".json" && !file.StartsWith("run/", StringComparison.Ordinal));

        var printed = GuideStep.All[^1].Files(project);

        Assert.Equal(sample.Order(StringComparer.Ordinal), printed.Keys.Order(StringComparer.Ordinal));
        Assert.All(printed, file => Assert.Equal(File.ReadAllText(Path.Combine(folder, file.Key)).TrimEnd(), file.Value));
    }

    /// <summary>Returns a fragment with exactly the <c>using</c> lines that it needs.</summary>
    private static string WithUsings(string fragment)
    {
        var code = string.Join('\n', fragment.Split('\n').SkipWhile(static line => line.Split(' ') is [""] or ["using", _]));
        var region = ExampleRegion.All.FirstOrDefault(region => region.Text == code);
        Assert.True(region is not null, $"No file Chirps.Tests/Documents/*Example.cs has this between <sample> and </sample>:\n{code}");

        var namespaces = region.NeededNamespaces().OrderByDescending(static name => name.StartsWith("System", StringComparison.Ordinal)).ThenBy(static name => name, StringComparer.Ordinal);
        return $"{string.Concat(namespaces.Select(static name => $"using {name};\n"))}\n{code}".TrimStart('\n');
    }
}
