using System.Text;
using System.Text.Unicode;

namespace Chirps.Base;

/// <summary>Writes and reads the small text files that only Chirps uses: atomically, with a checksum, and for their owner only.</summary>
/// <remarks>
/// The first line is <c>#chirps crc32c=</c> and the checksum of the text after it, in 8 hexadecimal digits. Versions up to 0.4.0 wrote only the text.
/// The line comes first so that a cut file still begins with <c>#</c>, and it has two marks so that a wrong byte leaves one. No released file has either.
/// </remarks>
internal static class CheckedFile
{
    private const char FirstMark = '#';
    private const string SecondMark = " crc32c=";

    // How Linux reports a bad sector, and a checksum or structure that the file system found wrong: EIO, EBADMSG, EUCLEAN.
    private const int DeviceError = 5;
    private const int BadChecksum = 74;
    private const int BadStructure = 117;

    /// <summary>Replaces the file, and creates its directory if necessary. It is on stable storage when this returns.</summary>
    /// <exception cref="IOException">The file has its old or its new content, and a power failure may change which. Confirm nothing from it until a write succeeds.</exception>
    public static void Write(string path, string text)
    {
        PendingRewrites.Cancel(path);
        AtomicFile.Write(path, WithHeader(text), AtomicFile.OwnerOnly);
    }

    /// <summary>Reads and verifies a file. Changes nothing.</summary>
    /// <param name="path">The file.</param>
    /// <param name="isReleased">Returns whether a released version can have written a text that has no checksum.</param>
    /// <exception cref="IOException">The file cannot be opened for a reason that says nothing about its content.</exception>
    public static FileContent Read(string path, Func<string, bool> isReleased)
    {
        try
        {
            return SmallFile.TryReadBytes(path) is { } bytes ? Decode(bytes, isReleased) : FileContent.Damaged("it is far too large");
        }
        catch (IOException exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            return new FileContent(FileState.Missing, "", "it is missing");
        }
        catch (IOException exception) when (MeansLoss(exception))
        {
            return FileContent.Damaged("the disk cannot read it");
        }
    }

    /// <summary>Returns whether a failed read shows that a file is missing or damaged. Other errors, such as too many open files, say nothing about it.</summary>
    public static bool MeansLoss(IOException exception) => exception is FileNotFoundException or DirectoryNotFoundException or { HResult: DeviceError or BadChecksum or BadStructure };

    /// <summary>As <see cref="Read"/>, and gives the file of a released version its checksum: now, or as soon as the disk has room.</summary>
    public static FileContent Load(string path, Func<string, bool> isReleased)
    {
        var content = Read(path, isReleased);
        if (content.State == FileState.Released)
        {
            PendingRewrites.Add(path, content.Text);
        }

        return content;
    }

    /// <summary>Returns what is stored for a text.</summary>
    public static string WithHeader(string text) => $"{FirstMark}chirps{SecondMark}{Crc32C.Of(Encoding.UTF8.GetBytes(text)):x8}\n{text}";

    /// <summary>As <see cref="Read"/>, for the bytes of a file.</summary>
    public static FileContent Decode(ReadOnlySpan<byte> bytes, Func<string, bool> isReleased)
    {
        if (bytes.IsEmpty)
        {
            return FileContent.Empty;
        }

        if (bytes.Contains((byte)0) || !Utf8.IsValid(bytes))
        {
            return FileContent.Damaged("it contains bytes that are not text");
        }

        var stored = Encoding.UTF8.GetString(bytes);
        if (stored[0] != FirstMark && !stored.Contains(SecondMark, StringComparison.Ordinal))
        {
            return isReleased(stored) ? new FileContent(FileState.Released, stored, "") : FileContent.Damaged("its content is invalid");
        }

        var text = stored[(stored.IndexOf('\n') + 1)..];
        return stored == WithHeader(text) ? new FileContent(FileState.Intact, text, "") : FileContent.Damaged("its checksum is wrong");
    }
}
