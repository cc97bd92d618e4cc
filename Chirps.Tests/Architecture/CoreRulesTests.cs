using System.Text.RegularExpressions;
using System.Xml.Linq;
using Chirps.Engine.Membership;
using Chirps.Simulation;

namespace Chirps.Tests.Architecture;

public sealed class CoreRulesTests
{
    private static readonly string[] _pureFolders =
        ["src/Chirps.Engine", "test/Chirps.Simulation", "src/Chirps.Consensus/Raft", "src/Chirps.Consensus/Voting/Core", "src/Chirps.Iggy/Channels/Timed/Core"];

    [Fact]
    public void The_engine_references_only_the_platform() => Assert.All(
        typeof(SwimEngine).Assembly.GetReferencedAssemblies(),
        reference => Assert.StartsWith("System.", reference.Name, StringComparison.Ordinal));

    [Fact]
    public void The_simulation_references_only_the_platform_the_engine_and_the_transport_port() => Assert.All(
        typeof(SimWorld).Assembly.GetReferencedAssemblies(),
        reference => Assert.True(reference.Name is "Chirps.Engine" or "Chirps.Quic" || reference.Name!.StartsWith("System.", StringComparison.Ordinal), reference.Name));

    /// <summary>Otherwise it would add a node and native libraries to a web client.</summary>
    [Fact]
    public void The_package_for_Orleans_clients_references_only_the_abstractions() => Assert.Equal(
        ["Chirps.Abstractions"],
        typeof(IMeshGrain).Assembly.GetReferencedAssemblies().Select(static reference => reference.Name).Where(static name => name!.StartsWith("Chirps.", StringComparison.Ordinal)));

    [Theory]
    [InlineData("lock (")]
    [InlineData("async ")]
    public void Core_sources_use_neither_locks_nor_tasks(string forbidden) => Assert.DoesNotContain(
        _pureFolders.SelectMany(Repository.Sources),
        file => File.ReadAllText(file).Contains(forbidden, StringComparison.Ordinal));

    /// <summary>On Linux, both methods of .NET ignore some errors of a sync.</summary>
    [Fact]
    public void Only_DiskSync_syncs_files() => Assert.Equal(
        ["DiskSync.cs"],
        Repository.Sources("").Where(static file => Regex.IsMatch(File.ReadAllText(file), @"\bFlushToDisk\(|\bFlush\((true|flushToDisk)")).Select(Path.GetFileName));

    [Fact]
    public void A_sample_builds_on_the_packages_that_users_get()
    {
        var samples = Directory.GetFiles(Path.Combine(Repository.Root, "samples"), "*.csproj", SearchOption.AllDirectories);

        Assert.NotEmpty(samples);
        Assert.All(samples, sample => Assert.All(References(sample), reference => Assert.True(
            Repository.Libraries.Contains(reference) || Path.GetFileName(reference) == "DemoTools.csproj" || samples.Contains(reference),
            $"{Path.GetFileName(sample)} references {Path.GetFileName(reference)}")));
    }

    [Fact]
    public void The_program_and_the_libraries_reference_neither_samples_nor_tests() => Assert.DoesNotContain(
        Repository.Libraries.Append(Path.Combine(Repository.Root, "Chirps.Silo", "Chirps.Silo.csproj")).SelectMany(References),
        static reference => Path.GetRelativePath(Repository.Root, reference).Split(Path.DirectorySeparatorChar)[0] is "samples" or "test");

    /// <summary>Chirps.Base has no public types.</summary>
    [Fact]
    public void The_root_of_a_library_has_only_files_with_public_types() => Assert.DoesNotContain(
        Repository.Libraries.Where(static project => Path.GetFileName(project) != "Chirps.Base.csproj").SelectMany(static project => Directory.GetFiles(Path.GetDirectoryName(project)!, "*.cs")),
        static file => !File.ReadLines(file).Any(static line => line.StartsWith("public ", StringComparison.Ordinal)));

    private static IEnumerable<string> References(string project) => XDocument.Load(project).Descendants("ProjectReference")
        .Select(reference => Path.GetFullPath(Path.Combine(Path.GetDirectoryName(project)!, reference.Attribute("Include")!.Value)));

    [Fact]
    public void Test_classes_use_the_dispose_interface_that_the_test_runner_supports() => Assert.DoesNotContain(
        typeof(CoreRulesTests).Assembly.GetTypes(),
        type => typeof(IAsyncDisposable).IsAssignableFrom(type) && !typeof(IAsyncLifetime).IsAssignableFrom(type)
            && type.GetMethods().Any(method => method.IsDefined(typeof(FactAttribute), inherit: true)));
}
