using Spectre.Console;

namespace Chirps.Silo.Commands.Display;

/// <summary>Writes colored text to terminals, and plain text elsewhere.</summary>
internal static class Terminal
{
    private const string NoColorVariable = "NO_COLOR";

    /// <summary>Whether a writer is the terminal. Cheaper than asking a console, which scripts then need not load.</summary>
    public static bool Is(TextWriter output) => output == Console.Out && !Console.IsOutputRedirected;

    /// <summary>Returns a console for a writer. It has no colors if the variable NO_COLOR is set.</summary>
    public static IAnsiConsole On(TextWriter output) => AnsiConsole.Create(new AnsiConsoleSettings
    {
        Out = new AnsiConsoleOutput(output),
        ColorSystem = string.IsNullOrEmpty(Environment.GetEnvironmentVariable(NoColorVariable)) ? ColorSystemSupport.Detect : ColorSystemSupport.NoColors,
    });

    /// <summary>Writes a line with one colored part.</summary>
    public static void WriteLine(TextWriter output, string before, string colored, string color, string after)
    {
        if (Is(output))
        {
            WriteColored(output, before, colored, color, after);
        }
        else
        {
            output.WriteLine(before + colored + after);
        }

        output.Flush();
    }

    private static void WriteColored(TextWriter output, string before, string colored, string color, string after)
    {
        var console = On(output);

        // The terminal wraps long lines, so that a copied line stays one line.
        console.Profile.Width = int.MaxValue;
        console.Write(new Text(before));
        console.Write(new Text(colored, Style.Parse(color)));
        console.Write(new Text(after));
        console.WriteLine();
    }
}
