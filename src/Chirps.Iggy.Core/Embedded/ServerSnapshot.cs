using System.Diagnostics;
using System.Globalization;
using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Text;

namespace Chirps.Iggy.Embedded;

/// <summary>Creates a ZIP archive with descriptions of the server for support purposes.</summary>
internal static class ServerSnapshot
{
    private const byte Stored = 1;
    private const byte CompressionsMax = 6;
    private const byte Test = 4;
    private const byte All = 100;

    // By their codes in the protocol.
    private static readonly Dictionary<byte, (string Name, Func<EmbeddedIggyOptions, Storage, string> Describe)> _parts = new()
    {
        [1] = ("filesystem_overview", static (options, _) => DescribeFiles(options.DataDirectory)),
        [2] = ("process_list", static (_, _) => string.Create(CultureInfo.InvariantCulture, $"{Environment.ProcessId} {Environment.ProcessPath} ({RuntimeInformation.FrameworkDescription})\n")),
        [3] = ("resource_usage", static (_, storage) => DescribeResources(storage)),
        [Test] = ("test", static (_, _) => "test\n"),
        [5] = ("server_logs", static (_, _) => "The server writes to the log of its process.\n"),
        [6] = ("server_config", static (options, _) => (options with { Password = "(not shown)" }).ToString() + "\n"),
    };

    /// <summary>Creates the archive.</summary>
    /// <param name="request">The compression method, the number of parts, and the parts.</param>
    /// <param name="options">The server's settings.</param>
    /// <param name="storage">The data of the server.</param>
    /// <returns><see langword="null"/> if the request is malformed.</returns>
    public static byte[]? Make(ReadOnlySpan<byte> request, EmbeddedIggyOptions options, Storage storage)
    {
        if (request.Length < 2 || request[0] is < Stored or > CompressionsMax || request.Length < 2 + request[1])
        {
            return null;
        }

        var parts = request.Slice(2, request[1]).ToArray();
        if (parts is [All])
        {
            parts = [.. _parts.Keys.Where(static part => part != Test)];
        }

        if (!Array.TrueForAll(parts, _parts.ContainsKey))
        {
            return null;
        }

        using var bytes = new MemoryStream();
        using (var archive = new ZipArchive(bytes, ZipArchiveMode.Create, leaveOpen: true))
        {
            // .NET supports one compression method, which all ZIP readers support as well.
            var level = request[0] == Stored ? CompressionLevel.NoCompression : CompressionLevel.Optimal;
            foreach (var part in parts.Distinct())
            {
                var (name, describe) = _parts[part];
                using var text = archive.CreateEntry($"{name}.txt", level).Open();
                text.Write(Encoding.UTF8.GetBytes(describe(options, storage)));
            }
        }

        return bytes.ToArray();
    }

    private static string DescribeFiles(string directory)
    {
        const int filesMax = 10_000;
        var text = new StringBuilder();
        foreach (var file in new DirectoryInfo(directory).EnumerateFiles("*", SearchOption.AllDirectories).Take(filesMax))
        {
            text.Append(CultureInfo.InvariantCulture, $"{SizeOf(file),14} {Path.GetRelativePath(directory, file.FullName)}\n");
        }

        return text.ToString();
    }

    /// <summary>Returns the size of a file; 0 if it was deleted meanwhile.</summary>
    private static long SizeOf(FileInfo file)
    {
        try
        {
            return file.Length;
        }
        catch (FileNotFoundException)
        {
            return 0;
        }
    }

    private static string DescribeResources(Storage storage)
    {
        using var process = Process.GetCurrentProcess();
        return string.Create(
            CultureInfo.InvariantCulture,
            $"memory {process.WorkingSet64} bytes\nprocessor time {process.TotalProcessorTime}\nthreads {process.Threads.Count}\nhandles {process.HandleCount}\ntopics {storage.Topics.Count()}\n");
    }
}
