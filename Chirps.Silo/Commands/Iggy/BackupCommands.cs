using System.CommandLine;
using Chirps.Iggy.Backup;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Shell;

namespace Chirps.Silo.Commands.Iggy;

/// <summary>Backs up and restores the store of the embedded server.</summary>
internal static class BackupCommands
{
    private const string StandardStream = "-";
    private const string IntactSuffix = ".intact";

    public static Command MakeBackup(NodeAccess access)
    {
        var file = new Argument<string>("file")
        {
            Description = "The tar archive to write, compressed if it ends with .gz or .tgz; - for standard output. A file is replaced when the backup is complete",
            HelpName = ArgumentValidation.PathHelp,
        };
        return access.Serve(new Command("backup", "Save the durable messages of the node that hosts them, while it runs") { file }, async (call, cancellationToken) =>
        {
            var path = call.Get(file);
            if (path == StandardStream)
            {
                await WriteToOutputAsync(DownloadAsync);
                return ExitCode.Ok;
            }

            var (bytes, problem) = await SaveAsync(DownloadAsync, OutputPath.Resolve(path), cancellationToken);
            if (call.Json)
            {
                call.WriteJson(new { file = path, bytes });
            }
            else
            {
                call.WriteLine($"Saved {DisplayFormat.Bytes(bytes)} to {DisplayFormat.Line(path)}.");
            }

            if (problem is not null)
            {
                call.Error.Warn(problem);
            }

            return ExitCode.Ok;

            Task DownloadAsync(Stream output) => call.Node.DownloadAsync("/api/store/backup", output, cancellationToken);
        });
    }

    public static Command MakeRestore()
    {
        var file = new Argument<string>("file") { Description = "The backup; - for standard input", HelpName = ArgumentValidation.PathHelp };
        var data = new Option<string>("--data")
        {
            Description = "The data directory of a stopped node, or the directory of a store",
            Required = true,
            HelpName = ArgumentValidation.PathHelp,
        };
        var replace = new Option<bool>("--replace") { Description = "Move the store that is there to a folder inside the directory" };
        var accept = new Option<bool>("--accept-damage") { Description = "Restore a backup in which messages are damaged. Readers skip them" };
        return new Command("restore", "Restore a backup of durable messages to a directory") { file, data, replace, accept }.Running(async (parsed, cancellationToken) =>
        {
            var path = parsed.GetRequiredValue(file);
            try
            {
                var directory = StorePlace.Find(parsed.GetRequiredValue(data));
                if (StoreFiles.HasStore(directory) && !parsed.GetValue(replace))
                {
                    throw new CommandException(ExitCode.Negative, $"{directory} already has a store. --replace moves it aside");
                }

                await using var archive = await CommandInput.OpenAsync(path, cancellationToken);
                var former = await StoreFiles.RestoreAsync(archive, directory, parsed.GetValue(accept) ? PrintDamage : null, cancellationToken);
                Print($"Restored to {directory}.{(former is null ? "" : $" The former store is in {former}.")}");
                if (StorePlace.Advice(directory) is { } advice)
                {
                    Print(advice);
                }

                return ExitCode.Ok;
            }
            catch (PartialRestoreException exception)
            {
                throw new CommandException(ExitCode.Failed, exception.Message);
            }
            catch (Exception exception) when (FileErrors.Is(exception) || exception is InvalidDataException or ArgumentException)
            {
                throw new CommandException(ExitCode.Usage, FileErrors.Explain(path, exception));
            }

            void Print(string line) => parsed.InvocationConfiguration.Output.WriteLine(DisplayFormat.Line(line));

            void PrintDamage(Base.FileFinding damage) => Print($"{damage.Path}: {damage.Problem}.");
        });
    }

    /// <returns>The size of the file, and what is wrong with it.</returns>
    private static async Task<(long Bytes, string? Problem)> SaveAsync(Func<Stream, Task> download, string path, CancellationToken cancellationToken)
    {
        string? problem = null;
        try
        {
            await BackupFile.SaveAsync(download, path, async archive => problem = await InspectAsync(archive, path, cancellationToken));
            return (new FileInfo(path).Length, problem);
        }
        catch (InvalidDataException exception)
        {
            throw new CommandException(ExitCode.Failed, $"{exception.Message}. {path} was not changed");
        }
        catch (Exception exception) when (FileErrors.Is(exception))
        {
            throw new CommandException(ExitCode.Usage, FileErrors.Explain(path, exception));
        }
    }

    /// <summary>Returns the problem of a new archive. If it has one, the former backup is kept, because it may have the only intact copy of some messages.</summary>
    private static async Task<string?> InspectAsync(string archive, string path, CancellationToken cancellationToken)
    {
        var problem = await FindProblemAsync(archive, cancellationToken);
        if (problem is null || !File.Exists(path) || await FindProblemAsync(path, cancellationToken) is not null)
        {
            return problem;
        }

        File.Move(path, path + IntactSuffix, overwrite: true);
        return $"{problem}. The former backup is kept as {path}{IntactSuffix}";
    }

    private static async Task<string?> FindProblemAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            await using var archive = File.OpenRead(path);
            return await ArchiveScan.HasDamageAsync(archive, cancellationToken)
                ? "the backup has damaged messages, so a restore needs --accept-damage. 'chirps data check' lists them"
                : null;
        }
        catch (Exception exception) when (FileErrors.Is(exception) || exception is InvalidDataException)
        {
            return $"the backup could not be verified: {exception.Message}";
        }
    }

    private static async Task WriteToOutputAsync(Func<Stream, Task> download)
    {
        if (!Console.IsOutputRedirected)
        {
            throw new CommandException(ExitCode.Usage, "a backup is not text: redirect standard output to a file or a program");
        }

        try
        {
            await using var output = StandardOutput.OpenBinary();
            await BackupFile.CopyAsync(download, output);
        }
        catch (Exception exception) when (FileErrors.Is(exception) || exception is InvalidDataException)
        {
            throw new CommandException(ExitCode.Failed, $"{exception.Message.TrimEnd('.')}. Discard the output");
        }
    }
}
