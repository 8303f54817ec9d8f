namespace Milena.Bench.Compare;

/// <summary>Replaces cells in the tables of a page, and leaves all else as it is.</summary>
internal sealed class MarkdownTables(string path)
{
    private readonly string[] _lines = File.ReadAllText(path).Split('\n');

    /// <summary>Returns a row's cells after its label.</summary>
    public string[] ReadCells(string section, string label) =>
        _lines[FindRow(section, label)].Split('|', StringSplitOptions.TrimEntries)[2..^1];

    /// <param name="section">A heading of the second level.</param>
    /// <param name="label">How the row's first cell begins.</param>
    /// <param name="firstColumn">The label is in column 0.</param>
    /// <exception cref="BenchException">
    /// The section does not have exactly one such row, or the row has too few cells.
    /// </exception>
    public void SetCells(string section, string label, int firstColumn, params string[] values)
    {
        var row = FindRow(section, label);

        // The first and last parts are the text outside the row's outer '|' characters, not cells.
        var parts = _lines[row].Split('|');
        if (firstColumn + values.Length > parts.Length - 2)
        {
            throw new BenchException($"The row '{label}' of {path} has too few cells.", BenchException.Failed);
        }

        for (var index = 0; index < values.Length; index++)
        {
            parts[1 + firstColumn + index] = $" {values[index]} ";
        }

        _lines[row] = string.Join('|', parts);
    }

    /// <remarks>The page is replaced whole, because a run can fill the disk.</remarks>
    public void SavePage()
    {
        var draft = $"{path}.new";
        File.WriteAllText(draft, string.Join('\n', _lines));
        File.Move(draft, path, overwrite: true);
    }

    private int FindRow(string section, string label)
    {
        var matches = FindLines(section)
            .Where(index => _lines[index].StartsWith($"| {label}", StringComparison.Ordinal))
            .ToList();
        if (matches is not [var row])
        {
            throw new BenchException(
                $"{path} has {matches.Count} rows '{label}' under '{section}', and needs one.", BenchException.Failed);
        }

        return row;
    }

    private IEnumerable<int> FindLines(string section) => Enumerable.Range(0, _lines.Length)
        .SkipWhile(index => _lines[index].TrimEnd() != $"## {section}")
        .Skip(1)
        .TakeWhile(index => !_lines[index].StartsWith("## ", StringComparison.Ordinal));
}
