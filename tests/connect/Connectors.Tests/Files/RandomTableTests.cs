using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Connectors.Tests.Files;

/// <summary>
/// Saves random tables as CSV and reads them back. Any difference from the original must be explained by a notice.
/// </summary>
public class RandomTableTests(ITestOutputHelper output)
{
    [Fact]
    public async Task No_file_is_misread_without_a_notice()
    {
        var files = 0;
        var reported = 0;
        var rejected = 0;
        var faults = new List<string>();
        foreach (var seed in TestProfile.Seeds(300, 5_000))
        {
            var reading = await ReadAsync(seed, isPlain: false);
            files++;
            reported += reading.Notice.Length > 0 ? 1 : 0;
            rejected += reading.IsRejected ? 1 : 0;
            if (reading.FindUnreportedDifference() is { } difference)
            {
                faults.Add(reading.Describe(seed, difference));
            }
        }

        output.WriteLine(
            $"{files} files: {faults.Count} misread without a notice; {reported} with a notice, of which {rejected} are refused.");
        Assert.True(faults.Count == 0, string.Join('\n', faults.Take(12)));
    }

    [Fact]
    public async Task Standard_CSV_files_are_read_unchanged_and_without_a_notice()
    {
        var files = 0;
        var faults = new List<string>();
        foreach (var seed in TestProfile.Seeds(100, 1_500))
        {
            var reading = await ReadAsync(seed, isPlain: true);
            if (reading.HasTwoReadings)
            {
                continue;
            }

            files++;
            var fault = reading.Notice.Length > 0 ? "a notice" : reading.FindUnreportedDifference();
            if (fault is not null)
            {
                faults.Add(reading.Describe(seed, fault));
            }
        }

        output.WriteLine($"{files} plain files: {faults.Count} misread or with a notice.");
        Assert.True(faults.Count == 0, string.Join('\n', faults.Take(12)));
    }

    private static async Task<Reading> ReadAsync(int seed, bool isPlain)
    {
        var random = new Random(seed);
        var table = RandomTable.Generate(random);
        var hasSchema = random.Next(3) == 0;
        var saved = new SavedTable(table, random, isPlain);
        await using var source = await FolderSource.OfCsv(
            hasSchema ? ("value.schema", table.WriteSchema()) : ("schema.generation.types", "all")).StartAsync();
        source.Write("t.csv", saved.Text, saved.Encoding);
        var records = new List<SourceRecord>();
        while (source.Files().Count > 0)
        {
            records.AddRange(await source.PollAsync());
        }

        var rows = records.Select(record => (Struct)record.Value!).ToList();
        return new Reading(
            table,
            saved,
            hasSchema,
            rows,
            source.Reported.GetValueOrDefault("t.csv", ""),
            source.Files("error").Count > 0);
    }

    private sealed record Reading(
        RandomTable Table, SavedTable Saved, bool HasSchema, List<Struct> Records, string Notice, bool IsRejected)
    {
        /// <summary>
        /// Whether the file is ambiguous even as standard CSV: its column names are numeric sizes such as 36, or all
        /// cells are text and one repeats the header, or all decimal points could be thousands separators.
        /// </summary>
        public bool HasTwoReadings => HasSizesAsNames || HasOnlyTextsAndRepeatsHeader || HasOnlyDecimalsLikeThousands;

        private bool HasSizesAsNames => Table.Columns[^1].Name is [>= '3' and <= '4', _];

        private bool HasOnlyTextsAndRepeatsHeader =>
            Table.Columns.All(column => column.Type == typeof(string)) && Table.Rows.Any(row => row[0] is "name");

        private bool HasOnlyDecimalsLikeThousands =>
            Table.Rows.SelectMany(row => row).OfType<decimal>().ToList() is [_, ..] numbers
            && numbers.All(number => number.Scale == 3 && Math.Abs(number) is >= 1 and < 1000);

        public string Describe(int seed, string fault) =>
            $"Seed {seed}{(HasSchema ? ", with a schema" : "")}: {fault}. Notice: {Notice}\n{Saved.Text[..Math.Min(Saved.Text.Length, 250)]}\n";

        public string? FindUnreportedDifference()
        {
            if (NoticeContains("csv.file.charset") && !NoticeContains(Saved.Encoding.WebName))
            {
                // The notice names a wrong character set, which may garble any cell.
                return null;
            }

            if (IsRejected)
            {
                var hasNonDataCells = Saved.HasPlaceholder
                    || (Saved.UnitsLine ?? Saved.TotalsLine ?? Saved.FooterLine) is not null;
                var isUnclear = NoticeContains("day and month are unclear") || NoticeContains("csv.decimal.char about");
                var hasCause = Saved.HasUnquotedSeparator || (HasSchema && (hasNonDataCells || isUnclear));
                return hasCause && NoticeContains(", line ") ? null : "refused without a cause";
            }

            if (Saved.HasUnquotedSeparator)
            {
                return NoticeContains("more cells") || NoticeContains("csv.separator.char")
                    ? null
                    : "cells are shifted";
            }

            var names = Table.Columns.Select(GetExpectedName);
            var firstDataRow = Saved.UnitsLine is null ? 0 : 1;
            var footers = Records.Count - firstDataRow - Table.Rows.Count - (Saved.TotalsLine is null ? 0 : 1);
            var hasFooter = Saved.FooterLine is not null
                && Records is [.., var last]
                && Rows.Of(last).Contains("Source", StringComparison.Ordinal);
            if (footers != (hasFooter ? 1 : 0)
                || !names.SequenceEqual(Records[0].Schema.Fields.Select(field => field.Name)))
            {
                return NoticeContains("csv.first.row.as.header") ? null : "other names, or another number of rows";
            }

            if (new[] { Saved.UnitsLine, Saved.TotalsLine, hasFooter ? Saved.FooterLine : null }
                .FirstOrDefault(
                    line => line is not null && !Regex.IsMatch(Notice, $@"\b[Ll]ine {line}\b")) is { } extra)
            {
                return $"line {extra} is a record";
            }

            return names.SelectMany(
                (name, i) => Table.Rows.Select((row, at) => Compare(name, row[i], Records[firstDataRow + at][name])))
                .FirstOrDefault(difference => difference is not null);
        }

        private string GetExpectedName(RandomTable.Column column, int index)
        {
            if (HasSchema)
            {
                return column.FieldName;
            }

            return Saved.HasHeader ? column.Name : $"column{index + 1:00}";
        }

        private string? Compare(string column, object? expected, object? actual)
        {
            var isSame = (expected, actual) switch
            {
                (decimal number, double other) => (double)number == other,
                (long number, double other) => number == other,
                (null, "") => true,
                _ => Equals(expected, actual),
            };
            return isSame || NoticeContains($"'{column}'")
                ? null
                : $"'{column}' has {Rows.Of(actual)} ({actual?.GetType().Name}) for {Rows.Of(expected)}";
        }

        private bool NoticeContains(string words) => Notice.Contains(words, StringComparison.Ordinal);
    }
}
