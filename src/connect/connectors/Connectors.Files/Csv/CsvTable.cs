using System.Globalization;
using System.Text;
using CsvHelper;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <param name="Index">The position of the cell in its row.</param>
internal sealed record CsvColumn(int Index, string Name, ColumnGuess Cells);

/// <summary>What is known about a file after all of its rows have been examined.</summary>
/// <param name="FirstRow">How many rows stand before the first row of data.</param>
/// <param name="Uncounted">
/// How many rows stand before the row that offsets count as record 1. Unlike <c>FirstRow</c>, it stays the same when the user changes settings, so
/// that stored offsets remain valid.
/// </param>
/// <param name="EndRow">The index of the first row behind the data.</param>
/// <param name="Width">The most cells that a row may have.</param>
/// <param name="Warnings">Notices about guesses that may be wrong, with the settings that decide.</param>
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
    /// <summary>The most lines below a table that are taken for notes.</summary>
    private const int MaxNotes = 100;

    /// <exception cref="DataException">The file is not a table.</exception>
    public CsvTable Examine(CancellationToken cancellation)
    {
        var encoding = Charsets.Of(file, settings.Charset, CsvConfig.Charset, out var notices, cancellation);
        var sample = CsvSniffer.Find(file, settings, encoding);
        var fields = schemas.Value?.Fields.ToList() ?? [];
        var header = CsvHeader.Find(sample, settings, new HeaderGuess(fields, schemas.Dates, file.Rules), file.Rules, file.Table);
        file.Table ??= new TableStart(sample.LineOf(header.FirstRow), header.HasNames);
        var rows = Scan(sample.Dialect, header, cancellation) ?? Scan(sample.Dialect with { HasLineBreaks = false }, header, cancellation)!;
        List<string> doubts = [.. notices, .. sample.Warnings, .. header.Warnings, .. rows.Warnings];
        var columns = new List<CsvColumn>();
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        for (var i = 0; i < rows.Guesses.Count; i++)
        {
            var given = i < header.Names.Count ? header.Names[i] : "";
            if (given.Length == 0 && !rows.Guesses[i].HasContent && header.HasNames)
            {
                continue;
            }

            var name = Free(names, given.Length > 0 ? given : $"column{(i + 1).ToString("00", CultureInfo.InvariantCulture)}");
            columns.Add(new CsvColumn(i, name, rows.Guesses[i]));
        }

        var uncounted = sample.RowsBefore(file.Table.Line);
        return new CsvTable(rows.Dialect, header.FirstRow, uncounted, rows.Fillers, rows.End, rows.Guesses.Count, columns, doubts, rows.Problem);
    }

    /// <returns>Null if an unclosed quote swallows the following lines. The caller then scans again without line breaks in cells.</returns>
    private Rows? Scan(CsvDialect dialect, CsvHeader header, CancellationToken cancellation)
    {
        var guesses = header.Names.Select(_ => new ColumnGuess(schemas.Dates, file.Rules)).ToList();
        var notes = new List<(byte[] Text, long Line)>();
        var odd = new SuspectRows(guesses.Count);
        CsvMalformedReason? wrong = null;
        var row = 0L;
        var end = (long)header.FirstRow;
        var wasEmpty = false;
        var fitting = 0L;
        var tooLong = 0L;
        var fillers = new FillerRows([], header.FirstRow, guesses.Count, file.Rules);
        long? repeat = null;
        long? rule = null;
        string? problem = null;
        using var reader = dialect.Open(file, found => wrong = found.Reason);
        try
        {
            for (; reader.Read(); row++)
            {
                if (row < header.FirstRow)
                {
                    wrong = null;
                    fillers = header.HasNames && row == header.FirstRow - 1 ? fillers with { Header = reader.RawRecord.ToArray() } : fillers;
                    continue;
                }

                if (row % 4096 == 0)
                {
                    cancellation.ThrowIfCancellationRequested();
                }

                if (wrong is { } reason)
                {
                    wrong = null;
                    if (dialect.HasLineBreaks && (reason == CsvMalformedReason.UnterminatedQuote || reader.RawRecord.Contains((byte)'\n')))
                    {
                        return null;
                    }

                    if (CsvRows.FindQuoteProblem(reason) is { } sentence)
                    {
                        problem ??= CsvRows.At(file, dialect, reader, sentence);
                        end = row + 1;
                        continue;
                    }

                    odd.AddMisquoted(reader, dialect.Quote, reader.LineNumber + dialect.SkippedLines);
                }

                var last = CsvRows.LastFilled(reader);
                var line = reader.LineNumber + dialect.SkippedLines;
                var isHeader = fillers.IsHeader(reader);
                var isRule = fillers.IsRule(reader, row);
                if (last < 0 || isHeader || isRule)
                {
                    repeat ??= isHeader ? line : null;
                    rule ??= isRule ? line : null;
                    wasEmpty = last < 0;
                    continue;
                }

                if (last == 0 && guesses.Count > 2 && (reader.FieldCount == 1 || wasEmpty || notes.Count > 0) && notes.Count < MaxNotes
                    && (file.Rules == ReadingRules.First || wasEmpty || notes.Count > 0 || !guesses[0].Fits(reader.GetSpan(0))))
                {
                    notes.Add((reader.GetSpan(0).ToArray(), line));
                    continue;
                }

                notes.ForEach(note => guesses[0].Add(note.Text, note.Line));
                notes.Clear();
                odd.Add(reader, last, line, wasEmpty);
                wasEmpty = false;
                end = row + 1;
                if (last >= guesses.Count && guesses.Count > 0)
                {
                    problem ??= CsvRows.At(file, dialect, reader, CsvRows.TooLong(reader, guesses.Count));
                    tooLong++;
                    continue;
                }

                fitting++;
                for (var i = 0; i <= last; i++)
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

        if (tooLong > fitting && file.Rules != ReadingRules.First)
        {
            // Most rows have too many cells, so the separator or the header is probably wrong. Refuse the file even if bad records are tolerated:
            // otherwise it would be moved or deleted as finished, with few of its rows sent.
            throw new DataException(problem!);
        }

        var doubts = odd.Warnings().ToList();
        if (repeat is not null)
        {
            doubts.Add($"Lines that repeat the header are left out, from line {repeat}.");
        }

        if (rule is not null)
        {
            doubts.Add($"Lines of dashes are left out, from line {rule}. Put their cells in quotes if they are records.");
        }

        if (notes is [var (text, first), ..])
        {
            doubts.Add($"Notes below the table are left out, from {Example.Of(text, first)}. "
                + "If that is a record, put it right below the others and end it with a separator.");
        }

        return new Rows(dialect, fillers, guesses, end, doubts, problem);
    }

    private static string Free(HashSet<string> names, string name)
    {
        var free = name;
        for (var number = 2; !names.Add(free); number++)
        {
            free = $"{name}_{number.ToString(CultureInfo.InvariantCulture)}";
        }

        return free;
    }

    private sealed record Rows(CsvDialect Dialect, FillerRows Fillers, List<ColumnGuess> Guesses, long End, List<string> Warnings, string? Problem);
}
