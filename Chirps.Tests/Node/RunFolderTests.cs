using Chirps.Node;

namespace Chirps.Tests.Node;

public sealed class RunFolderTests : IDisposable
{
    private readonly string _project = Directory.CreateTempSubdirectory("chirps-run-").FullName;

    public void Dispose() => Directory.Delete(_project, recursive: true);

    [Theory]
    [InlineData("run")]
    [InlineData("./run/")]
    [InlineData("run/certs")]
    public void Git_is_told_to_ignore_the_whole_folder(string path)
    {
        RunFolder.HideFromGit(path, _project);

        Assert.Contains("*", File.ReadAllLines(Path.Combine(_project, "run", ".gitignore")));
    }

    [Theory]
    [InlineData(".")]
    [InlineData("runtime")]
    [InlineData("/run/chirps")]
    public void Other_directories_are_left_alone(string path)
    {
        RunFolder.HideFromGit(path, _project);

        Assert.Empty(Directory.GetFileSystemEntries(_project));
    }

    [Theory]
    [InlineData(".gitignore")]
    [InlineData("Runner.cs")]
    public void A_folder_with_the_users_own_rules_or_sources_is_left_alone(string file)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_project, "run")).FullName;
        File.WriteAllText(Path.Combine(folder, file), "own");

        RunFolder.HideFromGit("run", _project);

        Assert.Equal("own", File.ReadAllText(Assert.Single(Directory.GetFiles(folder))));
    }
}
