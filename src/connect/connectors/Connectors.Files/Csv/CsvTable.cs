using System.Globalization;
using System.Text;
using CsvHelper;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <param name="Index">The position of the cell in its row.</param>
internal sealed record CsvColumn(int Index, string Name, ColumnGuess Cells);

/// <summary>What is known about a file after all of its rows have been examined.</summary>
/// <param name="FirstRow">The index of the first data row.</param>
/// <param name="Uncounted">
/// How many rows stand before the row that offsets count as record 1. Unlike <c>FirstRow</c>, it stays the same when
/// the user changes settings, so that stored offsets remain valid.
/// </param>
/// <param name="EndRow">The index of the first row after the data.</param>
/// <param name="Width">The maximum number of cells in a row.</param>
/// <param name="Warnings">Warnings about guesses that may be wrong. Each names the setting that overrides it.</param>
/// <param name="Problem">The message about the first bad row; null for none.</param>
internal sealed record CsvTable(
    CsvDialect Dialect,
    long FirstRow,
    long Uncounted,
    FillerRows Fillers,
    long EndRow,
    int Width,
    IReadOnlyList<CsvColumn> Columns,
    IReadOnlyList<string> Warnings,
    string? Problem);

/// <summary>Reads all rows of a file before any is sent, so that the type of a column fits all of its cells.</summary>
internal sealed class CsvExaminer(OpenedFile file, CsvSettings settings, SchemaSettings schemas)
{
    /// <summary>The maximum number of lines below a table that are treated as footnotes.</summary>
    private const int MaxNotes = 100;

    private const int RowsPerCancellationCheck = 4096;

    /// <exception cref="DataException">The file is not a table.</exception>
    public CsvTable Examine(CancellationToken cancellation)
    {
        var encoding = FileCharset.Resolve(file, settings.Charset, CsvConfig.Charset, out var notices, cancellation);
        var sample = CsvSniffer.Find(file, settings, encoding);
        var fields = schemas.Value?.Fields.ToList() ?? [];
        var header = CsvHeader.Find(sample, settings, new HeaderGuess(fields, schemas.Dates), file.Layout.Table);
        var start = file.Layout.Table ?? new TableStart(sample.LineOf(header.FirstRow), header.HasNames);
        file.Layout = file.Layout with { Separator = sample.Dialect.Separator, Table = start };
        var rows = ScanRows(sample.Dialect, header, cancellation)
            ?? ScanRows(sample.Dialect with { HasLineBreaks = false }, header, cancellation)!;
        List<string> warnings = [.. notices, .. sample.Warnings, .. header.Warnings, .. rows.Warnings];
        var columns = new List<CsvColumn>();
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        for (var i = 0; i < rows.Guesses.Count; i++)
        {
            var headerName = i < header.Names.Count ? header.Names[i] : "";
            if (headerName.Length == 0 && !rows.Guesses[i].HasContent && header.HasNames)
            {
                continue;
            }

            var defaultName = $"column{(i + 1).ToString("00", CultureInfo.InvariantCulture)}";
            var preferredName = headerName.Length > 0 ? headerName : defaultName;
            var name = ReserveUniqueName(names, preferredName);
            columns.Add(new CsvColumn(i, name, rows.Guesses[i]));
        }

        var uncounted = sample.RowsBefore(start.Line);
        return new CsvTable(
            rows.Dialect, header.FirstRow, uncounted, rows.Fillers, rows.End, rows.Guesses.Count, columns, warnings,
            rows.Problem);
    }

    /// <returns>
    /// Null if an unclosed quote swallows the following lines. The caller then scans again without line breaks in
    /// cells.
    /// </returns>
    private Rows? ScanRows(CsvDialect dialect, CsvHeader header, CancellationToken cancellation)
    {
        var guesses = header.Names.Select(_ => new ColumnGuess(schemas.Dates)).ToList();
        var notes = new List<(byte[] Text, long Line)>();
        var suspectRows = new SuspectRows(guesses.Count);
        CsvMalformedReason? malformedReason = null;
        var row = 0L;
        var end = (long)header.FirstRow;
        var followsEmptyRow = false;
        var fittingRows = 0L;
        var overlongRows = 0L;
        var fillers = new FillerRows([], header.FirstRow, guesses.Count);
        long? firstRepeatedHeaderLine = null;
        long? firstDashLine = null;
        string? problem = null;
        using var reader = dialect.Open(file, found => malformedReason = found.Reason);
        try
        {
            for (; reader.Read(); row++)
            {
                if (row < header.FirstRow)
                {
                    malformedReason = null;
                    if (header.HasNames && row == header.FirstRow - 1)
                    {
                        fillers = fillers with { Header = reader.RawRecord.ToArray() };
                    }

                    continue;
                }

                if (row % RowsPerCancellationCheck == 0)
                {
                    cancellation.ThrowIfCancellationRequested();
                }

                if (malformedReason is { } reason)
                {
                    malformedReason = null;
                    var swallowsLines = reason == CsvMalformedReason.UnterminatedQuote
                        || reader.RawRecord.Contains((byte)'\n');
                    if (dialect.HasLineBreaks && swallowsLines)
                    {
                        return null;
                    }

                    if (CsvRows.FindQuoteProblem(reason) is { } sentence)
                    {
                        problem ??= CsvRows.PrefixWithPosition(file, dialect, reader, sentence);
                        end = row + 1;
                        continue;
                    }

                    suspectRows.AddMisquoted(reader, dialect.Quote, reader.LineNumber + dialect.SkippedLines);
                }

                var lastFilled = CsvRows.FindLastFilledCell(reader);
                var line = reader.LineNumber + dialect.SkippedLines;
                var isHeader = fillers.IsHeader(reader);
                var isDashLine = fillers.IsDashLine(reader, row);
                if (lastFilled < 0 || isHeader || isDashLine)
                {
                    if (isHeader)
                    {
                        firstRepeatedHeaderLine ??= line;
                    }

                    if (isDashLine)
                    {
                        firstDashLine ??= line;
                    }

                    followsEmptyRow = lastFilled < 0;
                    continue;
                }

                if (lastFilled == 0 && MayBeNote(reader, guesses, followsEmptyRow, notes.Count))
                {
                    notes.Add((reader.GetSpan(0).ToArray(), line));
                    continue;
                }

                // The table continues, so the lines that looked like notes are rows.
                notes.ForEach(note => guesses[0].Add(note.Text, note.Line));
                notes.Clear();
                suspectRows.Add(reader, lastFilled, line, followsEmptyRow);
                followsEmptyRow = false;
                end = row + 1;
                if (lastFilled >= guesses.Count && guesses.Count > 0)
                {
                    problem ??= CsvRows.PrefixWithPosition(
                        file, dialect, reader, CsvRows.DescribeExtraCells(reader, guesses.Count));
                    overlongRows++;
                    continue;
                }

                fittingRows++;
                for (var i = 0; i <= lastFilled; i++)
                {
                    guesses[i].Add(reader.GetSpan(i), line);
                }
            }
        }
        catch (CsvFormatException) when (dialect.HasLineBreaks)
        {
            return null;
        }
        catch (CsvFormatException e)
        {
            throw new DataException($"{file.Name}, line {reader.LineNumber + dialect.SkippedLines}: {e.Message}", e);
        }

        if (overlongRows > fittingRows)
        {
            // Most rows have too many cells, so the separator or the header is probably wrong. Refuse the file even if
            // bad records are tolerated. Otherwise it would be moved or deleted as finished, with few of its rows sent.
            throw new DataException(problem!);
        }

        List<string> warnings =
            [.. suspectRows.GetWarnings(), .. DescribeSkippedLines(firstRepeatedHeaderLine, firstDashLine, notes)];
        return new Rows(dialect, fillers, guesses, end, warnings, problem);
    }

    /// <summary>Whether a row with text only in its first cell may be a note below the table.</summary>
    private static bool MayBeNote(CsvReader reader, List<ColumnGuess> columns, bool followsEmptyRow, int noteCount)
    {
        if (columns.Count <= 2 || noteCount >= MaxNotes)
        {
            return false;
        }

        if (followsEmptyRow || noteCount > 0)
        {
            return true;
        }

        return reader.FieldCount == 1 && !columns[0].Fits(reader.GetSpan(0));
    }

    private static IEnumerable<string> DescribeSkippedLines(
        long? firstRepeatedHeaderLine, long? firstDashLine, List<(byte[] Text, long Line)> notes)
    {
        if (firstRepeatedHeaderLine is not null)
        {
            yield return $"Lines that repeat the header are left out, from line {firstRepeatedHeaderLine}.";
        }

        if (firstDashLine is not null)
        {
            yield return $"Lines of dashes are left out, from line {firstDashLine}. Put their cells in quotes if they are records.";
        }

        if (notes.Count > 0)
        {
            yield return $"Notes below the table are left out, from {Example.Of(notes[0].Text, notes[0].Line)}. "
                + "If that is a record, put it right below the others and end it with a separator.";
        }
    }

    private static string ReserveUniqueName(HashSet<string> names, string name)
    {
        var candidate = name;
        for (var number = 2; !names.Add(candidate); number++)
        {
            candidate = $"{name}_{number.ToString(CultureInfo.InvariantCulture)}";
        }

        return candidate;
    }

    private sealed record Rows(
        CsvDialect Dialect,
        FillerRows Fillers,
        List<ColumnGuess> Guesses,
        long End,
        List<string> Warnings,
        string? Problem);
}
