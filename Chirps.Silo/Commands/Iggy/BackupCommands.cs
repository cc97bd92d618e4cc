using System.CommandLine;
using Chirps.Iggy.Backup;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Iggy;

/// <summary>Backs up and restores the store of the embedded server.</summary>
internal static class BackupCommands
{
    public static Command MakeBackup(NodeAccess access)
    {
        var file = new Argument<string>("file") { Description = "The tar archive to write. It is replaced when the backup is complete", HelpName = ArgumentValidation.PathHelp };
        return access.Serve(new Command("backup", "Save the durable messages of the node that hosts them, while it runs") { file }, async (call, cancellationToken) =>
        {
            var path = call.Get(file);
            var bytes = await DownloadAsync(call.Node, OutputPath.Resolve(path), cancellationToken);
            if (call.Json)
            {
                call.WriteJson(new { file = path, bytes });
            }
            else
            {
                call.WriteLine($"Saved {DisplayFormat.Bytes(bytes)} to {DisplayFormat.Line(path)}.");
            }

            return ExitCode.Ok;
        });
    }

    public static Command MakeRestore()
    {
        var file = new Argument<string>("file") { Description = "The backup", HelpName = ArgumentValidation.PathHelp };
        var data = new Option<string>("--data")
        {
            Description = "The directory of the store: iggy/NODE in the data directory of a stopped node",
            Required = true,
            HelpName = ArgumentValidation.PathHelp,
        };
        var replace = new Option<bool>("--replace") { Description = "Move the store that is there to a folder inside the directory" };
        return new Command("restore", "Restore a backup of durable messages to a directory") { file, data, replace }.Running(async (parsed, cancellationToken) =>
        {
            var directory = parsed.GetRequiredValue(data);
            if (StoreFiles.HasStore(directory) && !parsed.GetValue(replace))
            {
                throw new CommandException(ExitCode.Negative, $"{directory} already has a store. --replace moves it aside");
            }

            try
            {
                StoreFiles.CheckDirectory(directory);
                await using var archive = File.OpenRead(parsed.GetRequiredValue(file));
                var former = await StoreFiles.RestoreAsync(archive, directory, cancellationToken);
                await parsed.InvocationConfiguration.Output.WriteLineAsync(DisplayFormat.Line($"Restored to {directory}.{(former is null ? "" : $" The former store is in {former}.")}"));
                return ExitCode.Ok;
            }
            catch (PartialRestoreException exception)
            {
                throw new CommandException(ExitCode.Failed, exception.Message);
            }
            catch (Exception exception) when (FileErrors.Is(exception) || exception is InvalidDataException or ArgumentException)
            {
                throw new CommandException(ExitCode.Usage, FileErrors.Explain(parsed.GetRequiredValue(file), exception));
            }
        });
    }

    /// <returns>The size of the file.</returns>
    private static async Task<long> DownloadAsync(NodeClient node, string path, CancellationToken cancellationToken)
    {
        var temporary = $"{path}.{Guid.NewGuid():N}.partial";
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        try
        {
            await using (var file = new FileStream(temporary, options))
            {
                await node.DownloadAsync("/api/store/backup", file, cancellationToken);
                Base.DiskSync.File(file);

                // A proxy can end a broken response as if it were complete.
                file.Position = 0;
                if (!StoreFiles.IsComplete(file))
                {
                    throw new CommandException(ExitCode.Failed, $"the answer of the node is not a complete backup. {path} was not changed");
                }
            }

            StoreFiles.ReplaceBackup(temporary, path);
            return new FileInfo(path).Length;
        }
        catch (Exception exception) when (FileErrors.Is(exception))
        {
            throw new CommandException(ExitCode.Usage, FileErrors.Explain(path, exception));
        }
        finally
        {
            if (File.Exists(temporary))
            {
                File.Delete(temporary);
            }
        }
    }
}
