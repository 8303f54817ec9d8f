using System.Globalization;
using System.Text;
using CsvHelper;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <param name="Index">Of the cell in its row.</param>
internal sealed record CsvColumn(int Index, string Name, CellType Type);

/// <summary>What is known of a file after all of its rows have been looked at.</summary>
/// <param name="FirstRow">How many rows stand before the first one with data.</param>
/// <param name="HeaderRow">As it is written. Where files were strung together, it comes again. Empty for none.</param>
/// <param name="EndRow">The number of the first row behind the data.</param>
/// <param name="Width">The most cells that a row may have.</param>
/// <param name="Point">What stands before decimals.</param>
/// <param name="Doubts">What may be otherwise, with the settings that decide.</param>
/// <param name="Problem">The first row that is bad; null for none.</param>
internal sealed record CsvTable(CsvDialect Dialect, long FirstRow, byte[] HeaderRow, long EndRow, int Width, IReadOnlyList<CsvColumn> Columns, char Point, IReadOnlyList<string> Doubts, string? Problem);

/// <summary>Looks at all rows of a file, so that the types of its columns are sure.</summary>
internal sealed class CsvExaminer(OpenedFile file, CsvSettings settings, SchemaSettings schemas)
{
    /// <summary>So many lines below a table may be notes.</summary>
    private const int MostNotes = 100;

    /// <exception cref="DataException">The file is no table.</exception>
    public CsvTable Examine(CancellationToken cancellation)
    {
        var encoding = Charsets.Of(file, settings.Charset, CsvConfig.Charset, out var notices, cancellation);
        var dialect = CsvSniffer.Find(file, settings, encoding, out var start);
        var fields = schemas.Value?.Fields.Select(field => field.Name).ToList() ?? [];
        var header = CsvHeader.Find(start, settings, fields, schemas.Dates);
        var rows = Scan(dialect, header, cancellation) ?? Scan(dialect with { HasLineBreaks = false }, header, cancellation)!;
        var doubts = new List<string>(notices);
        if (!header.IsSure)
        {
            doubts.Add($"Its first row is taken for the {(header.HasNames ? "names of the columns" : "first data")}: {CsvConfig.Header} decides.");
        }

        if (rows.Notes > 0)
        {
            doubts.Add($"{rows.Notes} lines of notes below the table are left out.");
        }

        var point = settings.Point ?? OnlyOne(rows.Guesses.Select(guess => guess.Point)) ?? (dialect.Separator == ',' ? '.' : null);
        var order = OnlyOne(rows.Guesses.Select(guess => guess.Order));
        var columns = new List<CsvColumn>();
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        for (var i = 0; i < rows.Guesses.Count; i++)
        {
            var given = i < header.Names.Count ? header.Names[i] : "";
            if (given.Length == 0 && !rows.Guesses[i].HasContent && header.HasNames)
            {
                continue;
            }

            var type = rows.Guesses[i].Decide(schemas.Types, point, order, out var doubt);
            var name = Free(names, given.Length > 0 ? given : $"column{(i + 1).ToString("00", CultureInfo.InvariantCulture)}");
            columns.Add(new CsvColumn(i, name, type));
            if (doubt is not null && schemas.Value is null)
            {
                doubts.Add($"The column '{name}' stays as it is written: {doubt}.");
            }
        }

        return new CsvTable(rows.Dialect, header.FirstRow, rows.Header, rows.End, rows.Guesses.Count, columns, point ?? '.', doubts, rows.Problem);
    }

    /// <returns>Null where a quote takes in lines that do not belong to it.</returns>
    private Rows? Scan(CsvDialect dialect, CsvHeader header, CancellationToken cancellation)
    {
        var guesses = header.Names.Select(_ => new ColumnGuess(schemas.Dates)).ToList();
        var notes = new List<byte[]>();
        CsvMalformedReason? wrong = null;
        var (row, end, wasEmpty) = (0L, (long)header.FirstRow, false);
        byte[] names = [];
        string? problem = null;
        using var reader = dialect.Open(file, found => wrong = found.Reason);
        try
        {
            for (; reader.Read(); row++)
            {
                if (row < header.FirstRow)
                {
                    wrong = null;
                    names = header.HasNames && row == header.FirstRow - 1 ? reader.RawRecord.ToArray() : names;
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
                }

                var last = CsvRows.LastFilled(reader);
                if (last < 0 || (names.Length > 0 && reader.RawRecord.SequenceEqual(names)))
                {
                    wasEmpty = last < 0;
                    continue;
                }

                if (last == 0 && guesses.Count > 2 && (reader.FieldCount == 1 || wasEmpty || notes.Count > 0) && notes.Count < MostNotes)
                {
                    notes.Add(reader.GetSpan(0).ToArray());
                    continue;
                }

                notes.ForEach(note => guesses[0].Add(note));
                notes.Clear();
                (wasEmpty, end) = (false, row + 1);
                if (last >= guesses.Count && guesses.Count > 0)
                {
                    problem ??= CsvRows.At(file, dialect, reader, CsvRows.TooLong(last + 1, guesses.Count));
                    continue;
                }

                for (var i = 0; i <= last; i++)
                {
                    guesses[i].Add(reader.GetSpan(i));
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

        return new Rows(dialect, names, guesses, end, notes.Count, problem);
    }

    private static T? OnlyOne<T>(IEnumerable<T?> values)
        where T : struct
    {
        var found = values.Where(value => value is not null).Distinct().Take(2).ToList();
        return found.Count == 1 ? found[0] : null;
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

    private sealed record Rows(CsvDialect Dialect, byte[] Header, List<ColumnGuess> Guesses, long End, int Notes, string? Problem);
}
