using System.Globalization;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded;

namespace Chirps.Iggy.Hosting;

/// <summary>Information that a host stores beside its messages, in the file <c>hosting</c>: <c>RANK</c>, or <c>RANK HOST STORE</c> after it has handed everything over.</summary>
/// <param name="Rank">The rank of the server, see <see cref="AnnouncedServer.Since"/>; <see langword="null"/> for the age of the store.</param>
/// <param name="Host">The node that received the messages; the default value if they were not handed over.</param>
/// <param name="Store">The <see cref="AnnouncedServer.Store"/> that received the messages.</param>
internal sealed record HostingRecord(ulong? Rank = null, MemberId Host = default, ulong Store = 0)
{
    private const string Name = "hosting";

    /// <summary>Why the file is unusable; <see langword="null"/> if it is intact or missing.</summary>
    public string? Damage { get; private init; }

    /// <summary>Reads the file, and changes nothing. A missing or damaged file gives the default values.</summary>
    /// <param name="directory">The directory of the store.</param>
    /// <exception cref="IOException">The file exists but cannot be read.</exception>
    public static HostingRecord Read(string directory) => From(CheckedFile.Read(PathIn(directory), IsValid));

    /// <summary>As <see cref="Read"/>, and adds the checksum to the file of a released version.</summary>
    public static HostingRecord Load(string directory) => From(CheckedFile.Load(PathIn(directory), IsValid));

    /// <summary>Verifies the file, if there is one.</summary>
    public static IEnumerable<FileFinding> Check(string directory)
    {
        var content = CheckedFile.Read(PathIn(directory), IsValid);
        return content.State == FileState.Missing ? [] : [content.ToFinding(PathIn(directory), FileVerdict.Repairable, AfterDamage(directory))];
    }

    /// <summary>Says what a node does without knowing whether it has given its messages to another host.</summary>
    public static string AfterDamage(string directory) => StoreFiles.HasStore(directory)
        ? "The node serves its store. If the mesh uses another one, it hands over its messages, and readers may get them again"
        : "The node uses the server of another member. If none has the store, use: chirps iggy take-over";

    public static string PathIn(string directory) => Path.Combine(directory, Name);

    /// <summary>Whether the receiver has got the files of a store, and not a copy of its messages. A confirmed move leaves no store behind.</summary>
    public bool IsOfMove(ulong? store) => Store == store;

    /// <summary>Writes the file, with the store's reserve if the disk is full.</summary>
    /// <exception cref="IOException">The disk is full or has failed. The file has its old or its new content.</exception>
    public void Write(string directory) => new SpaceReserve(directory).SpendOn(
        () => CheckedFile.Write(PathIn(directory), string.Create(CultureInfo.InvariantCulture, $"{Rank}{(Host.IsDefault ? "" : $" {Host} {Store}")}")));

    /// <summary>Writes the file, or deletes it if this record says nothing.</summary>
    /// <inheritdoc cref="Write" path="/exception"/>
    public void Replace(string directory)
    {
        if (Rank is null)
        {
            Delete(directory);
        }
        else
        {
            Write(directory);
        }
    }

    /// <summary>Deletes the file, for a store that replaces the one that it describes.</summary>
    public static void Delete(string directory)
    {
        if (File.Exists(PathIn(directory)))
        {
            FileSystem.Delete(PathIn(directory));
            DiskSync.Directory(directory);
        }
    }

    private static HostingRecord From(FileContent content) => Parse(content.Text) ?? new HostingRecord { Damage = content.IsDamaged ? content.Problem : null };

    private static bool IsValid(string text) => Parse(text) is not null;

    private static HostingRecord? Parse(string text) => text.Split(' ') switch
    {
        [var first] when TryParse(first, out var rank) => new HostingRecord(rank),
        [var first, var name, var begun] when TryParse(first, out var rank) && MemberId.TryParse(name, out var host) && TryParse(begun, out var store) => new HostingRecord(rank, host, store),
        _ => null,
    };

    private static bool TryParse(string text, out ulong number) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
