using System.Globalization;
using System.Text;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Tests.Columns;

/// <summary>Generates JSON records for <see cref="Columns"/>.</summary>
/// <param name="oddity">The share of values and records that are extreme, malformed or oddly formatted.</param>
internal sealed class RandomRecords(Random random, double oddity)
{
    public const string Columns = "i INT, j INT, b BIGINT, d DECIMAL(12,2), e DECIMAL(2,2), w DECIMAL(30,10), f DOUBLE, s STRING, u STRING, "
        + "ok BOOLEAN, ts TIMESTAMP, dt DATE, tm TIME, a ARRAY<INT>, `lower` INT, a_name_of_more_than_sixteen_bytes INT";

    private static readonly string[] Names =
        [
            "i", "j", "b", "d", "e", "w", "f", "s", "u", "ok", "ts", "dt", "tm", "a", "lower",
            "a_name_of_more_than_sixteen_bytes", "unknown",
        ];

    private static readonly string[] Texts =
        ["", "a", "b", "seven77", "eight888", "12", "süß 😀", "a text of more than thirty-two bytes in all"];

    private static readonly string[] OddFields = ["\"i\":5", "\"I\":6", "\"\\u0069\":7", "\"LOWER\":8", "\"ſ\":\"x\""];

    private static readonly string[] OddValues =
    [
        "0", "-0", "-0.0", "-0.00", "0.00", "1.0", "1.005", "-1.995", "0.995", "0.99", "1e2", "1E-2", "1.5e+1",
        "1e400", "1e-400", "2147483647",
        "-2147483648", "2147483648", "999999999", "999999999999999", "1234567890123456", "9223372036854775807",
        "-9223372036854775808",
        "-9223372036854775807", "9223372036854775808", "9999999999.99", "9999999999.995", "10000000000",
        "99999999.9999999999",
        "123456789012345678.5", "00", "-01.5", "tru",
        "0.1234567890123456789", "0.30000000000000004", "0.12345678901234567890123456789012345",
        "1.7976931348623157e308", "true", "false", "\"12\"",
        "\"NaN\"", "\"-Infinity\"", "\"a\\n\\\"b\\\\\"", "\"\\u0061\"", "\"\\ud83d\"", "\"\\ud83d\\ude00\"",
        "\"\u007f\"", "[]", "[1, null]",
        "[\"\\ud83d\"]", "{\"x\": {\"i\": 1}}", "{\"x\":\"\\udc00\"}", " 7", "7 ", "01", "-", "1.", ".5", "1.5.5",
        "+1", "1x", "1e",
        "truer", "nul", "nulll", "\"open", "\"a\tb\"", "\"ü\tb\"", "\"\\x\"", "[1,", "[1,]", "", "'a'",
        new string('[', 63) + new string(']', 63), new string('[', 64) + new string(']', 64),
    ];

    private bool ShouldInjectAnomaly => random.NextDouble() < oddity;

    /// <param name="hasIntKeys">True for INT keys, false for STRING keys.</param>
    public IEnumerable<StoredRecord> Generate(int count, int partitions, bool hasIntKeys)
    {
        var names = Names;
        var colon = ":";
        var comma = ",";
        for (var number = 0; number < count; number++)
        {
            // Occasionally change the layout: the set of fields, their case and order, and the whitespace.
            if (random.Next(100) == 0)
            {
                names =
                [
                    .. Names.Where(_ => random.Next(12) > 0)
                        .Select(name => random.Next(4) == 0 ? name.ToUpperInvariant() : name),
                ];
                random.Shuffle(names);
                (colon, comma) = Pick((":", ","), (": ", ", "), (" :\t", "\r\n                   ,"));
            }

            var fields = names.Select(name => $"\"{name}\"{colon}{GenerateValue(name.ToLowerInvariant())}").ToList();
            var value = ShouldInjectAnomaly
                ? Distort(fields)
                : Encoding.UTF8.GetBytes($"{{{string.Join(comma, fields)}}}");
            var key = GenerateKey(hasIntKeys);
            yield return new StoredRecord(key, value, 1_700_000_000_000 + random.Next(5000))
            {
                Partition = random.Next(partitions),
            };
        }
    }

    private T Pick<T>(params T[] items) => items[random.Next(items.Length)];

    private byte[]? GenerateKey(bool hasIntKeys)
    {
        if (random.Next(10) == 0)
        {
            return null;
        }

        if (ShouldInjectAnomaly)
        {
            return [0xFF, 1];
        }

        return hasIntKeys ? [0, 0, 0, (byte)random.Next(5)] : Encoding.UTF8.GetBytes(Pick(Texts));
    }

    private string GenerateValue(string name)
    {
        if (random.NextDouble() < oddity / 4)
        {
            return Pick(OddValues);
        }

        return random.Next(12) == 0 ? "null" : GenerateValidValue(name);
    }

    private string GenerateValidValue(string name) => name switch
    {
        "i" or "dt" => Text(random.Next(-3, 12)),
        "b" => Text(random.NextInt64(-1000, 1L << random.Next(1, 44))),
        "d" => Text(random.Next(-500, 100_000) * Pick(0.01m, 0.1m, 1m)),
        "e" => Text(random.Next(12) * 0.01m),
        "w" => Text(random.NextInt64(-1L << 40, 1L << 40) * 0.0000001m),
        "f" => Pick(
            Text(random.Next(-50, 50) * 0.1m),
            Text(random.NextDouble() * 100),
            Text(random.NextInt64(1L << 50) * 0.00001m)),
        "s" => $"\"{Pick(Texts)}\"",
        "u" => $"\"{random.Next(500)}{new string('x', random.Next(400) == 0 ? 70_000 : random.Next(20))}\"",
        "ok" => Pick("true", "false"),
        "ts" => Text(1_700_000_000_000 + (random.Next(100) * 3_600_000L)),
        "a" => $"[{random.Next(3)}]",
        "unknown" => Pick("1.5", "\"x\"", "true", "{\"i\":[2]}"),
        _ => Text(random.Next(1, 1 << random.Next(1, 16))),
    };

    private byte[]? Distort(List<string> fields)
    {
        var json = Encoding.UTF8.GetBytes($"{{{string.Join(',', fields)}}}");
        var position = random.Next(json.Length);

        // The cases in order: tombstone, truncation, changed byte, removed byte, byte order mark, trailing bytes,
        // JSON without fields, and an extra field with a duplicate or unusual name.
        return random.Next(9) switch
        {
            0 => null,
            1 => json[..position],
            2 => [.. json[..position], (byte)random.Next(256), .. json[(position + 1)..]],
            3 => [.. json[..position], .. json[(position + 1)..]],
            4 => [0xEF, 0xBB, 0xBF, .. json],
            5 => [.. json, .. Pick<byte[]>([0, 0], [(byte)' '], [(byte)'x'], json)],
            6 => Encoding.UTF8.GetBytes(Pick("null", "{}", " { } ", "[]", "7", "")),
            _ => Encoding.UTF8.GetBytes(
                $"{{{string.Join(',', fields.Append(Pick(OddFields)).OrderBy(_ => random.Next(2)))}}}"),
        };
    }

    private static string Text(IFormattable number) => number.ToString(null, CultureInfo.InvariantCulture);
}
