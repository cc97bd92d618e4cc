using System.Globalization;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;

namespace Chirps.Channels.Monitoring;

/// <summary>What a node remembers of its store across restarts, in the file <c>store</c> of its outbox: a line <c>NAME HOST</c>, and after a replacement a line <c>NAME TIME TEXT</c>.</summary>
/// <param name="Store">The store that it has used last; <see langword="null"/> before the first one.</param>
/// <param name="Replacement">The last replacement that nothing explains.</param>
internal sealed record StoreMemory(StoreIdentity? Store = null, StoreReplacement? Replacement = null)
{
    private const string FileName = "store";

    /// <summary>Reads the file. One that is missing or damaged says nothing.</summary>
    public static StoreMemory Read(string directory)
    {
        try
        {
            var lines = CheckedFile.Read(Path.Combine(directory, FileName), static _ => false).Text.Split('\n');
            var store = lines[0].Split(' ') is [[_, ..] name, var host, ..] ? new StoreIdentity([name], [], HostOf(host)) : null;
            return lines is [_, var second, ..] && second.Split(' ', 3) is [var former, var at, var text] && DateTimeOffset.TryParse(at, CultureInfo.InvariantCulture, out var time)
                ? new StoreMemory(store, new StoreReplacement(former, time, text))
                : new StoreMemory(store);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return new StoreMemory();
        }
    }

    /// <summary>Checks the file if it exists.</summary>
    public static IEnumerable<FileFinding> Check(string directory)
    {
        var path = Path.Combine(directory, FileName);
        return File.Exists(path) ? [CheckedFile.Read(path, static _ => false).ToFinding(path, FileVerdict.Repairable, "The node accepts the store that it finds, and writes the file again")] : [];
    }

    /// <exception cref="IOException">The disk is full or has failed.</exception>
    public void Write(string directory) => CheckedFile.Write(Path.Combine(directory, FileName), ToString());

    /// <summary>Returns the text of the file.</summary>
    public override string ToString()
    {
        var store = $"{Store?.Name} {(Store is { Host.IsDefault: false } ? Store.Host.ToString() : "")}";
        return Replacement is { } replaced ? string.Create(CultureInfo.InvariantCulture, $"{store}\n{replaced.Former} {replaced.At:O} {replaced.Text}") : store;
    }

    private static MemberId HostOf(string text) => MemberId.TryParse(text, out var id) ? id : default;
}

/// <summary>A store that has taken the place of another one without its messages.</summary>
/// <param name="Former">The name of the former store.</param>
/// <param name="At">When the node noticed it.</param>
/// <param name="Text">The description for operators, in one line.</param>
internal sealed record StoreReplacement(string Former, DateTimeOffset At, string Text);
