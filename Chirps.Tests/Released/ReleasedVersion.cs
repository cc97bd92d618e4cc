using System.Formats.Tar;
using System.IO.Compression;
using Chirps.Tests.Architecture;

namespace Chirps.Tests.Released;

/// <summary>
/// The promises of a released version, as text files in a folder next to this file. The files are recorded once, from the release itself, and never change afterwards.
/// <c>CONTRIBUTING.md</c> has the steps that record a release.
/// </summary>
internal sealed class ReleasedVersion
{
    private static readonly string _versions = Path.Combine(Repository.Root, "Chirps.Tests", "Released");

    private ReleasedVersion(string folder)
    {
        Folder = folder;
        Name = Path.GetFileName(folder);
        IsRecording = Name == Environment.GetEnvironmentVariable("CHIRPS_RELEASE");
    }

    /// <summary>All released versions, newest first.</summary>
    public static IReadOnlyList<ReleasedVersion> All { get; } = [.. Directory.GetDirectories(_versions)
        .Select(static folder => new ReleasedVersion(folder))
        .OrderByDescending(static one => Version.Parse(one.Name))];

    public static TheoryData<string> Names => [.. All.Select(static one => one.Name)];

    public string Name { get; }

    public string Folder { get; }

    /// <summary>The program <c>chirps</c> of this version, once <c>test/released/prepare.sh</c> has built it.</summary>
    public string Program => Path.Combine(Repository.Root, "artifacts", "released", Name, "Chirps.Silo.dll");

    /// <summary>Whether this run records the files of this version instead of comparing with them.</summary>
    public bool IsRecording { get; }

    public static ReleasedVersion Of(string name) => All.Single(one => one.Name == name);

    public string PathOf(string file) => Path.Combine(Folder, file);

    public string[] Lines(string file) => File.ReadAllLines(PathOf(file));

    /// <summary>Unpacks an archive with data that this version stored.</summary>
    public async Task UnpackAsync(string file, string directory)
    {
        await using var archive = new GZipStream(File.OpenRead(PathOf(file)), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(archive, directory, overwriteFiles: false);
    }

    /// <summary>Returns the unindented lines of a file, each with the indented lines below it.</summary>
    public IEnumerable<TextBlock> Blocks(string file)
    {
        var lines = Lines(file);
        var titles = Enumerable.Range(0, lines.Length).Where(at => !lines[at].StartsWith(' '));
        return titles.Select(at => new TextBlock(lines[at], [.. lines.Skip(at + 1).TakeWhile(line => line.StartsWith(' ')).Select(line => line.Trim())]));
    }

    /// <summary>Returns the blocks of a file, after writing it if this version is being recorded.</summary>
    public IEnumerable<TextBlock> Blocks(string file, Func<IEnumerable<TextBlock>> today)
    {
        if (IsRecording)
        {
            Write(file, today());
        }

        return Blocks(file);
    }

    public void Write(string file, IEnumerable<TextBlock> blocks)
        => File.WriteAllLines(PathOf(file), [.. blocks.SelectMany(static block => block.Below.Select(static line => $"    {line}").Prepend(block.Title))]);

    /// <summary>Fails if promises of this version are missing today, and lists them.</summary>
    public void AssertKept(IEnumerable<string> promised, IEnumerable<string> today) => AssertNone(promised.Except(today, StringComparer.Ordinal));

    /// <summary>Fails if users of this version would have problems, and lists them.</summary>
    public void AssertNone(IEnumerable<string> problems)
    {
        var broken = problems.Distinct().ToArray();
        Assert.True(broken.Length == 0, $"Programs written for version {Name} use what is missing or has changed. Restore it; additions are free.\n{string.Join('\n', broken)}");
    }
}

/// <summary>A line of a recorded file, and the indented lines below it.</summary>
internal sealed record TextBlock(string Title, IReadOnlyList<string> Below);
