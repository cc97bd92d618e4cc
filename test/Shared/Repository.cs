using System.Xml.Linq;

namespace Chirps.Tests.Architecture;

/// <summary>Finds the checkout from which the tests were built.</summary>
internal static class Repository
{
    public static string Root { get; } = Find(AppContext.BaseDirectory);

    /// <summary>The project files of the solution.</summary>
    public static IReadOnlyList<string> Projects { get; } =
    [
        .. File.ReadAllText(Path.Combine(Root, "Chirps.Orleans.sln")).Split('"')
            .Where(static word => word.EndsWith(".csproj", StringComparison.Ordinal))
            .Select(static project => Path.GetFullPath(Path.Combine(Root, project.Replace('\\', '/')))),
    ];

    /// <summary>The projects that become library packages, by name.</summary>
    public static IReadOnlyList<string> Libraries { get; } = [.. Projects.Where(IsLibrary).OrderBy(Path.GetFileNameWithoutExtension, StringComparer.Ordinal)];

    /// <summary>Returns the C# files below a folder, without generated ones.</summary>
    public static IEnumerable<string> Sources(string folder) => Directory
        .EnumerateFiles(Path.Combine(Root, folder), "*.cs", SearchOption.AllDirectories)
        .Where(file => !Path.GetRelativePath(Root, file).Split(Path.DirectorySeparatorChar).Any(part => part is "artifacts" or "bin" or "obj" or ".git"));

    private static bool IsLibrary(string project)
    {
        var file = XDocument.Load(project);
        return file.Descendants("IsPackable").Any(static one => one.Value == "true") && !file.Descendants("PackAsTool").Any();
    }

    private static string Find(string directory)
        => File.Exists(Path.Combine(directory, "Chirps.Orleans.sln"))
            ? directory
            : Find(Path.GetDirectoryName(directory) ?? throw new InvalidOperationException("The tests do not run below the checkout."));
}
