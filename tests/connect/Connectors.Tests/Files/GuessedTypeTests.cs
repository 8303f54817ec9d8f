using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Connectors.Files;
using Milena.Support;
using static Milena.Connectors.Tests.Files.RandomTable;

namespace Milena.Connectors.Tests.Files;

/// <summary>
/// Type inference must not lose information silently: either a single format reproduces a column's original cells from
/// the parsed values, or a notice mentions the column.
/// </summary>
public class GuessedTypeTests
{
    private const int Columns = 8;

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static readonly string[] NumberFormats =
    [
        .. from whole in new[] { "0", "#,##0", "#", "#,###" }
           from decimals in new[] { "", ".0", ".00", ".000", ".######", ".0#####" }
           select whole + decimals,
    ];

    private static readonly string[] ExponentFormats =
    [
        .. from mantissa in new[] { "0", "0.0", "0.00", "0.######", "0.0#####" }
           from exponent in new[] { "E0", "e0", "E+0", "e+0", "E+00", "e+00" }
           select mantissa + exponent,
    ];

    private static readonly string[] DateFormats =
    [
        "yyyy-MM-dd", "d.M.yyyy", "dd.MM.yyyy", "d.MM.yyyy", "dd.M.yyyy", "yyyy.M.d", "yyyy.MM.dd", "yyyy.M.dd",
        "yyyy.MM.d",
        "yyyy-MM-dd'T'HH:mm:ss.fffzzz", "yyyy-MM-dd HH:mm:ss.ffffff",
    ];

    [Fact]
    public async Task Type_inference_loses_no_information_without_a_notice()
    {
        var typed = 0;
        var reported = 0;
        foreach (var seed in TestProfile.Seeds(150, 5_000))
        {
            var random = new Random(seed);
            var count = Pick(random, 1, 2, 3, 10);
            var columns = Enumerable.Range(0, Columns).Select(_ => GenerateColumn(random, count)).ToList();
            var (rows, notice) = await ReadAsync(columns);

            foreach (var (index, cells) in columns.Index())
            {
                var values = rows.ConvertAll(row => row[$"c{index}"]);
                if (notice.Contains($"'c{index}'", StringComparison.Ordinal))
                {
                    reported++;
                    continue;
                }

                typed += values[0] is string ? 0 : 1;
                Assert.True(
                    CanReproduceCells(cells, values),
                    $"Seed {seed}: {string.Join(" | ", cells)} became {Rows.Of(values)}. Notice: {notice}");
            }
        }

        // The check is meaningful only if enough columns get a non-string type without a notice.
        Assert.InRange(typed, reported, int.MaxValue);
    }

    [Theory]
    [InlineData("3.9 3.10 3.1", "float64", "'3.10' in line 3")]
    [InlineData("2310009E13 2610028E06 17", "string", "'2310009E13' in line 2")]
    [InlineData("25E3 0.5", "float64", "'25E3' in line 2")]
    [InlineData("0.5 1e-400", "float64", "'1e-400' in line 3")]
    [InlineData("1 NA NaN", "int64", "'NaN' in line 4")]
    [InlineData("2025-01-31T10:00:00.0001Z", "timestamp", "milliseconds")]
    [InlineData("3.10 4.25 -0.50", "float64", "")]
    [InlineData("3.0 4.25 1e-07 1.5e+20", "float64", "")]
    [InlineData("3 4.25 1.5E-07 NULL NULL", "float64", "")]
    [InlineData("0.000000e+00 1.500000e+02 -2.000000e-03", "float64", "")]
    [InlineData("2025-01-31T10:00:00.120000+01:00 2025-01-31T10:00:01+01:00", "timestamp", "")]
    public async Task Only_inconsistent_or_lossy_formats_cause_a_notice(string cells, string type, string expected)
    {
        var (rows, notice) = await ReadAsync([cells.Split(' ')]);

        var schema = rows[0].Schema.FieldOf("c0")!.Schema;
        Assert.EndsWith(type, schema.Name ?? $"{schema.Type}", StringComparison.OrdinalIgnoreCase);
        Assert.True(
            expected.Length == 0 ? notice.Length == 0 : notice.Contains(expected, StringComparison.Ordinal), notice);
    }

    [Theory]
    [InlineData(false, "0.12345678901234567890", true)]
    [InlineData(false, "1e999", true)]
    [InlineData(false, "0.30000000000000004", false)]
    [InlineData(false, "0.0", false)]
    [InlineData(true, "1e-400", true)]
    [InlineData(true, "1.5e-7", false)]
    public async Task A_rounded_JSON_number_causes_a_notice(bool hasSchema, string number, bool isRounded)
    {
        await using var source = hasSchema
            ? FolderSource.Of<SpoolDirJsonSourceConnector>()
            : FolderSource.Of<SpoolDirSchemaLessJsonSourceConnector>();
        await source.StartAsync();
        source.Write("a.json", $$"""{"n": [{{number}}]}""");

        await source.ReadAsync(1);

        Assert.Equal(
            isRounded,
            source.Reported.GetValueOrDefault("a.json", "")
                .Contains($"'{number}' are rounded", StringComparison.Ordinal));
    }

    private static async Task<(List<Struct> Rows, string Notice)> ReadAsync(List<string[]> columns)
    {
        await using var source = await FolderSource.OfCsv(
            ("schema.generation.types", "all"),
            ("csv.first.row.as.header", "true"),
            ("csv.separator.char", "9"),
            ("csv.decimal.char", "."))
            .StartAsync();
        var lines = Enumerable.Range(0, columns[0].Length)
            .Select(row => $"{row}\t{string.Join('\t', columns.Select(cells => cells[row]))}\n");
        source.Write(
            "a.csv", $"id\t{string.Join('\t', columns.Select((_, index) => $"c{index}"))}\n{string.Concat(lines)}");
        var records = await source.ReadAsync(columns[0].Length);
        return ([.. records.Select(record => (Struct)record.Value!)], source.Reported.GetValueOrDefault("a.csv", ""));
    }

    /// <summary>
    /// Draws from a few values in one or two formats, so that cells often differ only in their formatting.
    /// </summary>
    private static string[] GenerateColumn(Random random, int count)
    {
        var kind = random.Next(7);
        var writers = new[] { CreateCellGenerator(random, kind), CreateCellGenerator(random, kind) };
        // About one cell in four uses the second format.
        return [.. Enumerable.Range(0, count).Select(_ => writers[random.Next(4) / 3]())];
    }

    /// <param name="kind">
    /// 0 to 2: numbers; 3: numbers that may have exponents; 4: dates; 5: booleans; 6: edge cases.
    /// </param>
    private static Func<string> CreateCellGenerator(Random random, int kind)
    {
        var format = Pick(
            random,
            kind switch { < 3 => NumberFormats, 3 => Pick(random, NumberFormats, ExponentFormats), _ => DateFormats });
        var zone = TimeSpan.FromHours(random.Next(2));
        return kind switch
        {
            <= 3 => GenerateNumber,
            4 => () => new DateTimeOffset(2025, Pick(random, 1, 11), Pick(random, 2, 20), 9, 0, 0, zone)
                .AddTicks(Pick(random, 0, 10_000, 10_010))
                .ToString(format, Invariant),
            5 => () => Pick(random, "true", "false", Pick(random, "true", "TRUE", "False")),
            _ => () => Pick(
                random, "7", "7", "12", "007", "+7", "-0", "0", "2E10", "2310009E13", "0E12", "1e-400",
                "9007199254740993", "12345678901234567890",
                "0.1234567890123456789", "7.0", "7-", "\u22127", "-7"),
        };

        string GenerateNumber()
        {
            var fraction = kind == 3 ? 0.0015 : 0.5;
            var text = Pick(random, 1, 3.1, 3.9, 31, 1500, 1500.25, -2.5, 1234567, fraction)
                .ToString(format, Invariant);
            return text.Length > 0 ? text : "0";
        }
    }

    private static bool CanReproduceCells(string[] cells, List<object?> values)
    {
        return values[0] switch
        {
            string => cells.SequenceEqual(values),
            bool => cells.Distinct().Count() == values.Distinct().Count(),
            DateOnly => DateFormats.Any(
                format => MatchesCells(value => ((DateOnly)value).ToDateTime(default).ToString(format, Invariant))),
            // Timestamps in a topic have only millisecond precision.
            DateTime => DateFormats.Any(
                format => Enumerable.Range(0, 2).Any(hours => MatchesCells(value => DateTimeOffset
                    .FromUnixTimeMilliseconds(((WideTime)(DateTime)value).Milliseconds)
                    .ToOffset(TimeSpan.FromHours(hours))
                    .ToString(format, Invariant)))),
            _ => NumberFormats.Any(format => MatchesCells(value => FormatNumber(value, format)))
                || MatchesCellsWithExponents(),
        };

        bool MatchesCells(Func<object, string> write) => cells.SequenceEqual(values.Select(value => write(value!)));

        // Use the same minus character as the column, and write "0" where the format would give an empty string.
        string FormatNumber(object value, string format) =>
            Regex.Replace(((IFormattable)value).ToString(format, Invariant), "^$", "0")
                .Replace('-', string.Concat(cells).Contains('\u2212') ? '\u2212' : '-');

        // Also accept a plain format for numbers within some range, combined with an exponent format outside it.
        bool MatchesCellsWithExponents()
        {
            var parts = cells.Zip(values)
                .ToLookup(pair => pair.First.ContainsAny('e', 'E'), pair => (Cell: pair.First, Value: pair.Second!));
            var plainMagnitudes = parts[false].Select(pair => Math.Abs(Convert.ToDouble(pair.Value, Invariant)))
                .Where(size => size > 0)
                .ToList();
            return parts[true].Any()
                && NumberFormats.Any(format => parts[false].All(pair => FormatNumber(pair.Value, format) == pair.Cell))
                && ExponentFormats.Any(format => parts[true].All(pair => FormatNumber(pair.Value, format) == pair.Cell))
                && parts[true].Select(pair => Math.Abs((double)pair.Value))
                    .All(size => plainMagnitudes.TrueForAll(other => other < size)
                        || plainMagnitudes.TrueForAll(other => other > size));
        }
    }
}
