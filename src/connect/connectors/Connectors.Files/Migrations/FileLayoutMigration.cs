using System.Globalization;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Finds the <see cref="FileLayout"/> with which a release up to 0.5.0 has begun a file. The file's next offset stores
/// it.
/// </summary>
/// <remarks>
/// <code>
/// version     begun by        its offset lacks
/// none, 1     0.2.0           the separator, which it guessed differently; without a version, also the table's start
/// 2           0.3.0           the separator, which today's guess repeats
/// 3           0.4.0, 0.5.0    the same
/// </code>
/// None has the character set. Workers of 0.5.0 read the current version as 3.
/// </remarks>
internal sealed class FileLayoutMigration(FileFormat format, ConfigValues config, SpoolSettings settings)
{
    private const long FirstVersion = 1;
    private const int HeadBytes = 1024;

    /// <summary>Adds to the layout of a partly read file what its offset lacks.</summary>
    /// <exception cref="ConnectException">The rest of the file may be read differently than its start.</exception>
    public void CompleteLayout(OpenedFile file, FileOffset offset, CancellationToken cancellation)
    {
        // An offset that a user has set has no fingerprint, and counts records as they are read now.
        var version = offset.Version ?? (offset.Print.Length > 0 ? FirstVersion : FileOffset.CurrentVersion);
        if (version >= FileOffset.CurrentVersion || format is AvroFileFormat or BinaryFormat)
        {
            return;
        }

        var charsetSetting = format is CsvFormat ? CsvConfig.Charset : SpoolConfig.Charset;
        if (config.Find(charsetSetting) is null && file.Layout.Charset is null)
        {
            var charset = FindWideCharset(file) ?? FindCodePage(file, charsetSetting, cancellation);
            file.Layout = file.Layout with { Charset = charset };
        }

        if (version == FirstVersion && format is CsvFormat)
        {
            CompleteCsvLayout(file, offset, cancellation);
        }
        else if (version == FirstVersion && format is (JsonFormat or PlainJsonFormat))
        {
            RequireNoJsonComments(file, offset, cancellation);
        }
    }

    /// <summary>Recognizes UTF-16 and UTF-32 without a byte order mark, by the zeros beside ASCII characters.</summary>
    private static Encoding? FindWideCharset(OpenedFile file)
    {
        using var content = file.OpenContent();
        var head = new byte[HeadBytes];
        head = head[..content.ReadAtLeast(head, head.Length, throwOnEndOfStream: false)];
        var zerosAtEven = head.Where((value, index) => value == 0 && index % 2 == 0).Count();
        var zerosAtOdd = head.Where((value, index) => value == 0 && index % 2 == 1).Count();
        return head switch
        {
            [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..] or [0, 0, 0xFE, 0xFF, ..] or [0xEF, 0xBB, 0xBF, ..] => null,
            [not 0, 0, 0, 0, not 0, 0, 0, 0, ..] => Encoding.UTF32,
            [0, 0, 0, not 0, 0, 0, 0, not 0, ..] => new UTF32Encoding(bigEndian: true, byteOrderMark: true),
            [not 0, 0, not 0, 0, ..] => Encoding.Unicode,
            [0, not 0, 0, not 0, ..] => Encoding.BigEndianUnicode,
            _ when zerosAtOdd > head.Length / 4 && zerosAtEven < zerosAtOdd / 8 => Encoding.Unicode,
            _ when zerosAtEven > head.Length / 4 && zerosAtOdd < zerosAtEven / 8 => Encoding.BigEndianUnicode,
            _ => null,
        };
    }

    /// <summary>
    /// Those releases chose among code pages by other rules. They preferred the Western one, so only that guess is
    /// taken for theirs.
    /// </summary>
    /// <returns>Null for a file in Unicode.</returns>
    private static Encoding? FindCodePage(OpenedFile file, string setting, CancellationToken cancellation)
    {
        var guess = Charsets.ResolveEncoding(file, given: null, setting, out var notices, cancellation);
        using var content = file.OpenContent();
        if (notices.Count == 0 || InvalidBytes.Find(content, Encoding.UTF8, cancellation) is { IsDamage: true })
        {
            return null;
        }

        if (guess.WebName.ToLowerInvariant() is "windows-1252" or "iso-8859-1" or "iso-8859-15")
        {
            return CodePagesEncodingProvider.Instance.GetEncoding(Charsets.WesternCodePage);
        }

        throw new ConnectException(
            $"A release up to 0.5.0 has begun {file.Name}, which is not in UTF-8, and has not stored which character "
            + $"set it guessed. Name it in {setting}, or add it to the file's offset as \"charset\".");
    }

    private void CompleteCsvLayout(OpenedFile file, FileOffset offset, CancellationToken cancellation)
    {
        var csv = CsvSettings.FromConfig(config);
        var encoding = FileCharset.Resolve(file, csv.Charset, CsvConfig.Charset, out _, cancellation);
        var sample = CsvSniffer.ChooseByWidths(CsvSniffer.ListSplits(file, csv, encoding));
        var table = file.Layout.Table ?? FindTableStart(sample, csv);
        var header = table.HasNames ? sample.Rows.ElementAtOrDefault(sample.RowsBefore(table.Line) - 1) : null;
        if (header?.Length < sample.Width)
        {
            // 0.2.0 made up names for the other cells. Such rows are bad records now.
            throw CreateError(file, offset, "its rows have more cells than its header");
        }

        file.Layout = file.Layout with { Separator = sample.Dialect.Separator, Table = table };
    }

    private TableStart FindTableStart(CsvSample sample, CsvSettings csv)
    {
        var first = csv.HasHeader == false ? 0 : CsvHeader.CountTitles(sample, csv);
        var hasNames = first < sample.Rows.Count && (csv.HasHeader ?? WasTakenForHeader(sample.Rows, first));
        return new TableStart(sample.LineOf(hasNames ? first + 1 : first), hasNames);
    }

    /// <summary>The header guess of 0.2.0: one cell that looks like data makes the row data.</summary>
    private bool WasTakenForHeader(IReadOnlyList<string[]> rows, int at)
    {
        var row = rows[at];
        var schemas = SchemaSettings.FromConfig(config, settings.Timestamps);
        if (schemas.Value?.Fields.Select(field => field.Name).ToList() is [_, ..] fields)
        {
            var matches = row.Count(cell => fields.Contains(cell, StringComparer.OrdinalIgnoreCase));
            return matches > 0 && matches * 2 >= Math.Min(fields.Count, row.Count(cell => cell.Length > 0));
        }

        var isUnique = row.Distinct().Count() == row.Length;
        var below = rows.Skip(at + 1).Where(other => !isUnique || !other.SequenceEqual(row)).ToList();
        var years = new HashSet<long>();
        foreach (var (index, cell) in row.Index())
        {
            var others = below.Where(other => index < other.Length).Select(other => other[index]).ToList();
            var column = GuessColumn(others, schemas.Dates);
            bool isName;
            if (GuessColumn([cell], schemas.Dates).IsText)
            {
                isName = cell.Length == 0 || !column.IsText || !others.Contains(cell);
            }
            else
            {
                var isYear = long.TryParse(cell, CultureInfo.InvariantCulture, out var year) && IsYear(year);
                isName = isYear && !IsYear(column.MinInteger) && years.Add(year);
            }

            if (!isName)
            {
                return false;
            }
        }

        return true;

        static bool IsYear(long number) => number is >= 1800 and <= 2200;
    }

    private static ColumnGuess GuessColumn(List<string> cells, DateNotations dates)
    {
        var column = new ColumnGuess(dates);
        foreach (var cell in cells.Select(Encoding.UTF8.GetBytes))
        {
            // For 0.2.0, a number with a trailing or typographic minus was a text.
            var isPlain = NumberNotation.NormalizeMinus(cell).SequenceEqual(cell);
            column.Add(isPlain ? cell : "text"u8, line: 0);
        }

        return column;
    }

    /// <summary>0.2.0 counted a comment and the array behind it as one record, and some comments as bad ones.</summary>
    private void RequireNoJsonComments(OpenedFile file, FileOffset offset, CancellationToken cancellation)
    {
        var encoding = FileCharset.Resolve(
            file, SpoolConfig.FindCharset(config), SpoolConfig.Charset, out _, cancellation);
        using var values = new JsonSplitter(Charsets.OpenText(file, encoding));
        for (var count = 0L; count < offset.Offset && TrySkipValue(values); count++)
        {
            cancellation.ThrowIfCancellationRequested();
        }

        if (values.FirstCommentLine is { } line)
        {
            throw CreateError(file, offset, $"it has a comment in line {line}");
        }
    }

    private static bool TrySkipValue(JsonSplitter values)
    {
        try
        {
            return values.TryRead(out _);
        }
        catch (DataException)
        {
            // A malformed value counts as a record. The format's reader reports it.
            return true;
        }
    }

    private static ConnectException CreateError(OpenedFile file, FileOffset offset, string reason) => new(
        $"Release 0.2.0 has begun {file.Name}, and {offset.Offset} of its records are read. The rest would be split "
        + $"differently, because {reason}. Move the file out of the folder, and put its unread records into a file "
        + "with a new name.");
}
