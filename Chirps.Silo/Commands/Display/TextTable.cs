using Spectre.Console;

namespace Chirps.Silo.Commands.Display;

/// <summary>
/// A text table: with borders and colors on a terminal, with columns separated by spaces elsewhere. On a terminal that is too narrow for the columns, each value has its own line.
/// Colors never carry information that is not in the text.
/// </summary>
/// <param name="columns">The columns in order.</param>
internal sealed class TextTable(params TextTable.Column[] columns)
{
    /// <summary>Minimum width at which a column with wrapped texts is readable.</summary>
    private const int Readable = 12;

    private readonly List<(string Text, string? Color)[]> _rows = [];

    /// <summary>One column.</summary>
    /// <param name="Title">The title.</param>
    /// <param name="IsNumber">Whether the column is right-aligned.</param>
    /// <param name="WidthNeeded">Minimum terminal width at which the column is shown; 0: always.</param>
    internal readonly record struct Column(string Title, bool IsNumber = false, int WidthNeeded = 0);

    /// <summary>Adds a row: a text and an optional color for each column.</summary>
    public void Add(params (string Text, string? Color)[] cells) => _rows.Add([.. cells.Select(cell => (DisplayFormat.Line(cell.Text), cell.Color))]);

    /// <summary>Adds a row without colors.</summary>
    public void Add(params string[] cells) => Add([.. cells.Select(cell => (cell, (string?)null))]);

    /// <summary>Writes the table.</summary>
    public void Print(TextWriter output)
    {
        if (Terminal.Is(output))
        {
            Print(Terminal.On(output));
        }
        else
        {
            PrintPlain(output);
        }
    }

    /// <summary>Writes the table on a terminal.</summary>
    internal void Print(IAnsiConsole console)
    {
        var shown = Enumerable.Range(0, columns.Length).Where(index => console.Profile.Width >= columns[index].WidthNeeded).ToArray();
        var widths = Widths();
        var needed = shown.Sum(index => (columns[index].IsNumber ? widths[index] : Math.Min(widths[index], Readable)) + 2) + 1;
        if (needed <= console.Profile.Width)
        {
            PrintLines(console, shown);
        }
        else
        {
            PrintBlocks(console);
        }
    }

    /// <summary>Writes each row as a block: the first column as a heading, the others below it with their titles.</summary>
    private void PrintBlocks(IAnsiConsole console)
    {
        // The terminal wraps long lines, so that a copied value stays one line.
        console.Profile.Width = int.MaxValue;
        var column = columns.Max(one => one.Title.Length);
        foreach (var row in _rows)
        {
            console.Write(new Text($"{row[0].Text}\n", new Style(decoration: Decoration.Bold)));
            for (var index = 1; index < columns.Length; index++)
            {
                console.Write(new Text($"  {columns[index].Title.PadRight(column)}  "));
                console.Write(new Text($"{row[index].Text}\n", StyleOf(row[index].Color)));
            }
        }
    }

    private void PrintLines(IAnsiConsole console, int[] shown)
    {
        var table = new Table().Border(TableBorder.Rounded).BorderColor(Color.Grey);
        foreach (var index in shown)
        {
            var column = new TableColumn(new Text(columns[index].Title, new Style(decoration: Decoration.Bold))) { Padding = new Padding(0, 0, 1, 0) };
            table.AddColumn(columns[index].IsNumber ? column.RightAligned().NoWrap() : column);
        }

        foreach (var row in _rows)
        {
            table.AddRow(shown.Select(index => new Text(row[index].Text, StyleOf(row[index].Color))));
        }

        console.Write(table);
    }

    private void PrintPlain(TextWriter output)
    {
        var widths = Widths();
        output.WriteLine(Line([.. columns.Select(column => column.Title)], widths));
        foreach (var row in _rows)
        {
            output.WriteLine(Line([.. row.Select(cell => cell.Text)], widths));
        }
    }

    private int[] Widths() => [.. columns.Select((column, index) => _rows.Select(row => row[index].Text.Length).Append(column.Title.Length).Max())];

    private static Style StyleOf(string? color) => color is null ? Style.Plain : Style.Parse(color);

    private string Line(string[] cells, int[] widths)
        => string.Join("  ", cells.Select((cell, index) => columns[index].IsNumber ? cell.PadLeft(widths[index]) : cell.PadRight(widths[index]))).TrimEnd();
}
