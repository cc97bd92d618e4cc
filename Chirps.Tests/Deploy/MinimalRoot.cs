using System.Text.RegularExpressions;
using Chirps.Tests.Architecture;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Deploy;

/// <summary>The smallest Debian system that debootstrap creates. It is cached in <c>artifacts/roots</c>, so only the first run waits for it.</summary>
internal static partial class MinimalRoot
{
    /// <summary>The release that the image is based on.</summary>
    public const string Release = "trixie";

    private static readonly string[] _programs = ["debootstrap", "unshare", "nsenter", "pivot_root", "ip"];
    private static readonly string[] _sources = ["/etc/apt/sources.list.d", "/etc/apt"];
    private static readonly Lazy<Task<string>> _made = new(MakeAsync);

    /// <summary>Why these tests cannot run on this machine; <see langword="null"/> if they can.</summary>
    public static string? Missing { get; } = FindMissing();

    /// <summary>The machine's mirror of Debian, if it has one.</summary>
    private static string Mirror => Sources().Select(file => MirrorPattern().Match(File.ReadAllText(file))).FirstOrDefault(match => match.Success)?.Value ?? "http://deb.debian.org/debian";

    /// <summary>Creates a file system with this Debian.</summary>
    public static async Task<LayeredRoot> CreateAsync() => new(await _made.Value);

    private static async Task<string> MakeAsync()
    {
        var root = Path.Combine(Repository.Root, "artifacts", "roots", Release);
        if (!Directory.Exists(root))
        {
            // Created under another name until it is complete. An interrupted run may have left an incomplete one.
            var unfinished = $"{root}.new";
            if (Directory.Exists(unfinished))
            {
                Directory.Delete(unfinished, recursive: true);
            }

            Directory.CreateDirectory(unfinished);
            using var process = ExternalProgram.Start("unshare", "--mount", "debootstrap", "--variant=minbase", Release, unfinished, Mirror);
            await process.FinishAsync("debootstrap");
            Directory.Move(unfinished, root);
        }

        return root;
    }

    private static string? FindMissing()
    {
        if (!TestGroups.IsSelected("deploy") && !TestGroups.IsSelected("toolchains"))
        {
            return TestGroups.SkipUnless("deploy");
        }

        if (!OperatingSystem.IsLinux() || Environment.UserName != "root")
        {
            return "Only root on Linux can make a root file system.";
        }

        if (_programs.FirstOrDefault(program => ExternalProgram.Find(program) is null) is { } program)
        {
            return $"There is no {program} on this machine (packages debootstrap, util-linux and iproute2).";
        }

        try
        {
            using var machine = new LayeredRoot("/");
            machine.RunAsync("true").GetAwaiter().GetResult();
        }
        catch (InvalidOperationException exception)
        {
            return $"This machine does not allow file systems of one's own: {exception.Message}";
        }

        try
        {
            using var client = new HttpClient { Timeout = TimeSpan.FromSeconds(10) };
            using var answer = client.Send(new HttpRequestMessage(HttpMethod.Head, $"{Mirror.TrimEnd('/')}/dists/{Release}/InRelease"));
            return answer.IsSuccessStatusCode ? null : $"The mirror {Mirror} answers {(int)answer.StatusCode} for Debian {Release}.";
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
        {
            return $"The mirror {Mirror} cannot be reached: {exception.Message}";
        }
    }

    private static IEnumerable<string> Sources()
        => _sources.Where(Directory.Exists).SelectMany(folder => Directory.GetFiles(folder, "*.sources").Concat(Directory.GetFiles(folder, "*.list")));

    [GeneratedRegex(@"https?://\S+/debian/?(?=\s|$)")]
    private static partial Regex MirrorPattern();
}
