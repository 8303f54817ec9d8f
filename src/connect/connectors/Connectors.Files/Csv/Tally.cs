using System.Text;

namespace Milena.Connectors.Files;

/// <summary>A cell that a message quotes.</summary>
internal sealed record Example(string Text, long Line)
{
    private const int MaxLength = 50;

    public static Example Of(ReadOnlySpan<byte> cell, long line) =>
        new(Encoding.UTF8.GetString(cell[..Math.Min(cell.Length, MaxLength)]), line);

    /// <summary>The text in single quotes, or in double quotes if it begins or ends with a single quote.</summary>
    public string Quoted => Text is ['\'', ..] or [.., '\''] ? $"\"{Text}\"" : $"'{Text}'";

    public override string ToString() => $"{Quoted} in line {Line}";
}

/// <summary>How a cell relates to a kind of value.</summary>
internal enum Fit
{
    Yes,

    /// <summary>A value of the kind, but in another format than the cells before it, or with a currency sign.</summary>
    Similar,

    /// <summary>A dash, a question mark or a spreadsheet's error. It says nothing about the column.</summary>
    Placeholder,

    No,
}

/// <summary>Counts how many cells of a column are of one kind: numbers, dates or booleans.</summary>
internal sealed class Tally
{
    /// <summary>
    /// When the cells that do not fit outnumber those that fit by this many, the column is no longer tested for this
    /// kind. Parsing every cell as every kind would be slow.
    /// </summary>
    private const int MaxExcessMismatches = 20;

    private long _fits;
    private long _similar;
    private long _nonFitting;

    /// <summary>The first cell that does not fit; null if all do.</summary>
    public Example? Mismatch { get; private set; }

    public bool IsCandidate => _nonFitting + _similar < _fits + MaxExcessMismatches;

    public bool AllCellsFit => _fits > 0 && Mismatch is null;

    public bool IsMajority => _fits + _similar > 0 && _fits + _similar >= _nonFitting;

    /// <summary>Whether all values of this kind have the same format.</summary>
    public bool IsUniform => _similar == 0;

    public void Add(Fit fit, ReadOnlySpan<byte> cell, long line)
    {
        if (fit == Fit.Yes)
        {
            _fits++;
            return;
        }

        if (fit == Fit.Similar)
        {
            _similar++;
        }
        else if (fit == Fit.No)
        {
            _nonFitting++;
        }

        Mismatch ??= Example.Of(cell, line);
    }
}
