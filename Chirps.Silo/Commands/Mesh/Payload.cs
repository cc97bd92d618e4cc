using System.CommandLine;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Shell;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>The payload of a message: a text argument, a file, or standard input.</summary>
internal sealed class Payload
{
    private readonly Argument<string?> _text = new("text") { Description = "The message (default: standard input, unless --file is set)", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<string?> _file = new("--file") { Description = "Send the content of a file; - is standard input", HelpName = ArgumentValidation.PathHelp };

    /// <summary>Adds the text argument and <c>--file</c> to a command.</summary>
    public Payload(Command command)
    {
        command.Arguments.Add(_text);
        command.Options.Add(_file);
        command.Validators.Add(result =>
        {
            if (result.GetResult(_text)?.Tokens.Count > 0 && result.GetResult(_file) is not null)
            {
                result.AddError("Use either the text or --file.");
            }
        });
    }

    /// <summary>Returns the payload.</summary>
    /// <param name="call">The command's run.</param>
    /// <param name="bytesMax">The size above which no node accepts the message, whatever its settings are.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <exception cref="CommandException">The file cannot be read, or is too large.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(Client.NodeCall call, int bytesMax, CancellationToken cancellationToken)
    {
        if (call.Get(_text) is { } text)
        {
            if (text == CommandInput.Standard)
            {
                call.Error.Warn("the message is the text '-'. To send standard input, omit the text, or use --file -");
            }

            return System.Text.Encoding.UTF8.GetBytes(text);
        }

        try
        {
            await using var source = await CommandInput.OpenAsync(call.Get(_file) ?? CommandInput.Standard, cancellationToken);
            var payload = await ReadAsync(source, bytesMax, cancellationToken);
            if (payload.IsEmpty && call.Get(_file) is null or CommandInput.Standard)
            {
                call.Error.Warn("standard input is empty, so the message is empty");
            }

            return payload;
        }
        catch (Exception exception) when (FileErrors.Is(exception))
        {
            throw new CommandException(ExitCode.Usage, $"--file: {FileErrors.Explain(call.Get(_file) ?? "", exception)}");
        }
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(Stream source, int bytesMax, CancellationToken cancellationToken)
    {
        // A pipe has no length, so it is read up to the limit.
        var length = source.CanSeek ? source.Length : 0;
        CheckSize(length, bytesMax);
        using var bytes = new MemoryStream((int)length);
        var buffer = new byte[64 * 1024];
        while (await source.ReadAsync(buffer, cancellationToken) is > 0 and var read)
        {
            CheckSize(bytes.Length + read, bytesMax);
            bytes.Write(buffer, 0, read);
        }

        return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
    }

    private static void CheckSize(long bytes, int bytesMax)
    {
        if (bytes > bytesMax)
        {
            throw new CommandException(
                ExitCode.Usage,
                $"the message is too large: no node accepts more than {DisplayFormat.Count(bytesMax)} bytes, and Chirps:Limits usually allows less. Nothing was sent");
        }
    }
}
