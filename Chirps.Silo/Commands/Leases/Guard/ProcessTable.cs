using System.Globalization;

namespace Chirps.Silo.Commands.Leases.Guard;

/// <summary>Reads the processes of Linux from <c>/proc</c>.</summary>
internal static class ProcessTable
{
    /// <summary>Returns the running children of a process, their children, and so on; none on other systems.</summary>
    public static List<Entry> DescendantsOf(int process)
    {
        if (!OperatingSystem.IsLinux() || !Directory.Exists("/proc"))
        {
            return [];
        }

        var children = Directory.EnumerateDirectories("/proc").Select(Read).OfType<Entry>().ToLookup(static one => one.Parent);
        var found = children[process].ToList();
        for (var index = 0; index < found.Count; index++)
        {
            found.AddRange(children[found[index].Id].Where(one => one.Id != process));
        }

        found.RemoveAll(static one => one.HasEnded);
        return found;
    }

    /// <returns><see langword="null"/> if the directory is not that of a process, or the process is gone.</returns>
    private static Entry? Read(string directory)
    {
        if (!int.TryParse(Path.GetFileName(directory), CultureInfo.InvariantCulture, out var id))
        {
            return null;
        }

        try
        {
            // The name, in parentheses, may contain anything. After it: state, parent, group, session, and as the 18th field the number of threads (proc(5)).
            var text = File.ReadAllText($"{directory}/stat");
            var fields = text[(text.LastIndexOf(')') + 2)..].Split(' ');

            // A process whose first thread has exited is shown as a zombie while its other threads run.
            var hasEnded = fields[0] is "Z" or "X" && Number(fields[17]) <= 1;
            return new Entry(id, Number(fields[1]), Number(fields[2]), Number(fields[3]), hasEnded);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)
        {
            return null;
        }

        static int Number(string field) => int.Parse(field, CultureInfo.InvariantCulture);
    }

    /// <summary>A process, with the ids of its parent, its process group and its session.</summary>
    internal sealed record Entry(int Id, int Parent, int Group, int Session, bool HasEnded);
}
