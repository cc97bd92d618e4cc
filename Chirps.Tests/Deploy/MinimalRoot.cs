using System.Collections.Concurrent;
using System.Globalization;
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
    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> _made = [];

    /// <summary>Why these tests cannot run on this machine; <see langword="null"/> if they can.</summary>
    public static string? Missing { get; } = FindMissing();

    /// <summary>The machine's mirror of Debian, if it has one.</summary>
    private static string Mirror => Sources().Select(file => MirrorPattern().Match(File.ReadAllText(file))).FirstOrDefault(match => match.Success)?.Value ?? "http://deb.debian.org/debian";

    /// <summary>Creates a file system with a release of Debian.</summary>
    /// <param name="release">The name of the release.</param>
    /// <param name="borrowed">Folders of the machine that the file system has too.</param>
    public static async Task<LayeredRoot> CreateAsync(string release = Release, params string[] borrowed)
        => new(await _made.GetOrAdd(release, static name => new(() => MakeAsync(name))).Value, borrowed);

    /// <summary>Installs packages without those that they recommend.</summary>
    public static Task InstallAsync(this LayeredRoot root, string packages)
        => root.RunAsync("sh", "-ec", $"apt-get update -qq; DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends {packages}");

    /// <summary>Returns why packages of a release cannot be installed from the mirror; <see langword="null"/> if they can.</summary>
    public static string? FindMirrorFault(string release)
    {
        try
        {
            using var client = new HttpClient { Timeout = TimeSpan.FromSeconds(10) };
            var index = client.GetStringAsync(new Uri($"{Mirror.TrimEnd('/')}/dists/{release}/InRelease")).GetAwaiter().GetResult();
            var expiry = ExpiryPattern().Match(index).Groups[1].Value;
            var hasExpired = expiry.Length > 0 && DateTimeOffset.Parse(expiry, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal) < DateTimeOffset.UtcNow;
            return hasExpired ? $"The index of Debian {release} on {Mirror} expired on {expiry} UTC, so apt refuses it." : null;
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
        {
            return $"The mirror {Mirror} does not deliver Debian {release}: {exception.Message}";
        }
    }

    private static async Task<string> MakeAsync(string release)
    {
        var root = Path.Combine(Repository.Root, "artifacts", "roots", release);
        if (!Directory.Exists(root))
        {
            // Created under another name until it is complete. An interrupted run may have left an incomplete one.
            var unfinished = $"{root}.new";
            if (Directory.Exists(unfinished))
            {
                Directory.Delete(unfinished, recursive: true);
            }

            Directory.CreateDirectory(unfinished);
            using var process = ExternalProgram.Start("unshare", "--mount", "debootstrap", "--variant=minbase", release, unfinished, Mirror);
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

        return FindMirrorFault(Release);
    }

    private static IEnumerable<string> Sources()
        => _sources.Where(Directory.Exists).SelectMany(folder => Directory.GetFiles(folder, "*.sources").Concat(Directory.GetFiles(folder, "*.list")));

    [GeneratedRegex(@"https?://\S+/debian/?(?=\s|$)")]
    private static partial Regex MirrorPattern();

    [GeneratedRegex(@"^Valid-Until: \w+, (.+) UTC$", RegexOptions.Multiline)]
    private static partial Regex ExpiryPattern();
}
