using Spectre.Console;

namespace DemoTools;

/// <summary>The output of a running demo: a live table on a terminal, plain lines elsewhere.</summary>
public class DemoDisplay : IDisposable
{
    private readonly DateTimeOffset _start = DateTimeOffset.Now;

    /// <summary>Creates the display for the current output.</summary>
    /// <param name="columns">The table's columns. Those after the second are right-aligned.</param>
    /// <param name="rows">The cells of each row, in Spectre markup.</param>
    public static DemoDisplay Create(string[] columns, Func<IEnumerable<IEnumerable<string>>> rows)
        => Console.IsOutputRedirected || !AnsiConsole.Profile.Capabilities.Ansi ? new DemoDisplay() : new DemoTable(columns, rows);

    /// <summary>Shows the start of a step.</summary>
    public virtual void Step(string text) => Console.WriteLine(Stamp(text));

    /// <summary>Updates the table, after the nodes may have changed.</summary>
    public virtual void Refresh()
    {
    }

    /// <summary>Ends the updates. The last output stays.</summary>
    public virtual Task FinishAsync() => Task.CompletedTask;

    /// <inheritdoc />
    public virtual void Dispose() => GC.SuppressFinalize(this);

    /// <summary>Prefixes a text with the seconds since the start.</summary>
    protected string Stamp(string text) => $"{(DateTimeOffset.Now - _start).TotalSeconds,6:F1} s  {text}";
}
