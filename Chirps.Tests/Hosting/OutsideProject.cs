namespace Chirps.Tests.Hosting;

/// <summary>A project of a user, in an <see cref="OutsideFolder"/>.</summary>
/// <param name="Name">The name of its folder and its assembly.</param>
/// <param name="Sdk">Its SDK.</param>
/// <param name="Files">The text of each source file, by its name.</param>
/// <param name="Packages">The packages that it references.</param>
public sealed record OutsideProject(string Name, string Sdk, IReadOnlyDictionary<string, string> Files, IReadOnlyList<(string Package, string Version)> Packages)
{
    /// <summary>The packages of a test project.</summary>
    public static IReadOnlyList<(string Package, string Version)> Xunit { get; } = [("Microsoft.NET.Test.Sdk", "18.11.0"), ("xunit", "2.9.3"), ("xunit.runner.visualstudio", "3.1.5")];

    /// <summary>The name of another project that it references.</summary>
    public string? Reference { get; init; }

    /// <summary>Writes its files into its folder.</summary>
    public void Write(string folder)
    {
        foreach (var (name, text) in Files)
        {
            var file = new FileInfo(Path.Combine(folder, name));
            file.Directory!.Create();
            File.WriteAllText(file.FullName, text);
        }

        var reference = Reference is null ? "" : $"""<ProjectReference Include="../{Reference}/{Reference}.csproj" />""";
        File.WriteAllText(Path.Combine(folder, $"{Name}.csproj"), $"""
            <Project Sdk="{Sdk}">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
              </PropertyGroup>
              <ItemGroup>
                {string.Concat(Packages.Select(static one => $"""<PackageReference Include="{one.Package}" Version="{one.Version}" />"""))}
                {reference}
              </ItemGroup>
            </Project>
            """);
    }
}
