using System.Numerics;
using System.Text;
using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connectors.Tests.ClickHouse;

/// <summary>Random tables and rows. The server's own query returns each value that fits its column, and rows with other values are rejected.</summary>
public sealed partial class ClickHouseSinkTests
{
    private static readonly Kind[] Kinds =
    [
        .. new[] { 8, 16, 32, 64 }.SelectMany(bits => new[]
        {
            Integer($"Int{bits}", -BigInteger.Pow(2, bits - 1), BigInteger.Pow(2, bits - 1) - 1),
            Integer($"UInt{bits}", 0, BigInteger.Pow(2, bits) - 1),
        }),
        Decimal(9, 2),
        Decimal(18, 0),
        Decimal(38, 10),
        new("Float64", "reinterpretAsInt64(reinterpretAsString(#))", random =>
        {
            var number = Pick(random, 0.1, -1.5e300, double.MaxValue, 1e-300, random.NextDouble(), random.NextDouble() * 1e9);
            return (number, $"{BitConverter.DoubleToInt64Bits(number)}");
        }, ["1x"]),
        new("Float32", "reinterpretAsInt32(reinterpretAsString(#))", random =>
        {
            var number = Pick(random, 0.1f, float.MaxValue, float.Epsilon, random.NextSingle());
            return (number, $"{BitConverter.SingleToInt32Bits(number)}");
        }, [1e300]),
        new("String", "hex(#)", random =>
        {
            var text = Pick(random, "", "\0\t\n\\\"'", "Köln 😀\u2028", "\\N", new string('x', random.Next(100_000)));
            return (text, Convert.ToHexString(Encoding.UTF8.GetBytes(text)));
        }, []),
        new("FixedString(4)", "hex(#)", random =>
        {
            var bytes = BitConverter.GetBytes(random.Next() * 3);
            return (bytes, Convert.ToHexString(bytes));
        }, ["12345"]),
        new("UUID", "#", random =>
        {
            var text = new Guid(random.Next(), 1, -1, BitConverter.GetBytes(random.NextInt64())).ToString();
            return (text, text);
        }, ["zzf0c404-5cb3-11e7-907b-a6006ad3dba0", "1"]),
        new("Enum8('a' = 1, 'b' = 2)", "#", random => random.Next(2) == 0 ? ("a", "a") : ("b", "b"), ["c"]),
        new("Date", "toUInt16(#)", random =>
        {
            var days = Pick(random, 0, 1, 49_672, random.Next(49_672));
            return (new DateOnly(1970, 1, 1).AddDays(days), $"{days}");
        }, [new DateOnly(1969, 12, 31), new DateOnly(2149, 6, 7), "2025-02-30", "soon"]),
        new("DateTime", "toUInt32(#)", random =>
        {
            var seconds = Pick(random, 0, 1, 4_291_747_199, random.NextInt64(4_291_747_199));
            return (DateTime.UnixEpoch.AddSeconds(seconds), $"{seconds}");
        }, [DateTime.UnixEpoch.AddSeconds(-1), new DateTime(2106, 2, 8), "2025-02-30 10:00:00", "soon"]),
    ];

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(2, 60)];

    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public async Task The_server_returns_what_was_written(int seed)
    {
        var random = new Random(seed);
        var table = $"random{seed}";
        var columns = Kinds.Select((kind, index) => (Name: $"c{index}", Kind: random.Next(4) switch
        {
            0 => Nullable(kind),
            1 => ArrayOf(kind),
            _ => kind,
        })).ToList();
        await using var sink = await StartAsync();
        await server.RunAsync(
            $"CREATE TABLE {table} (id Int64, {string.Join(", ", columns.Select(column => $"{column.Name} {column.Kind.Type}"))}) ENGINE = Memory");
        var records = new List<SinkRecord>();
        var expected = new List<string>();
        var bad = new List<long>();
        for (var id = 0L; id < 60; id++)
        {
            var cells = columns.ConvertAll(column => column.Kind.Next(random));
            var spoiled = random.Next(columns.Count * 3);
            if (spoiled < columns.Count && columns[spoiled].Kind.Misfits is { Length: > 0 } misfits)
            {
                cells[spoiled] = (Pick(random, misfits), "");
                bad.Add(id);
            }
            else
            {
                expected.Add($"{id}\t{string.Join('\t', cells.Select(cell => cell.Text))}");
            }

            records.Add(Record(table, [("id", id), .. columns.Zip(cells, (column, cell) => (column.Name, cell.Value))]));
        }

        await sink.PutAsync([.. records]);

        var select = string.Join(", ", columns.Select(column => column.Kind.Select.Replace("#", column.Name, StringComparison.Ordinal)));
        var rows = (await server.RunAsync($"SELECT id, {select} FROM {table} ORDER BY id")).Split('\n');
        Assert.Equal(bad, sink.Rejected.Select(rejected => rejected.Offset).Order());
        Assert.Equal(expected.SelectMany(row => row.Split('\t')), rows.SelectMany(row => row.Split('\t')));
    }

    private static T Pick<T>(Random random, params T[] values) => values[random.Next(values.Length)];

    private static Kind Integer(string type, BigInteger min, BigInteger max) => new(type, "#", random =>
    {
        var number = Pick(random, min, max, 0, min + ((max - min) * random.Next(1000) / 1000));
        return (number <= long.MaxValue ? (long)number : $"{number}", $"{number}");
    }, [$"{min - 1}", $"{max + 1}", 0.5]);

    private static Kind Decimal(int digits, int scale) => new($"Decimal({digits}, {scale})", "#", random =>
    {
        // Servers differ in the zeros that they print at the end, so there are none.
        var unscaled = Pick(random, BigInteger.Pow(10, digits) - 1, 1, (random.Next(99_999_999) * 10) + 1) * Pick(random, 1, -1);
        var number = new BigDecimal(unscaled, scale);
        return (number, number.ToString());
    }, [new BigDecimal(BigInteger.Pow(10, digits), scale), new BigDecimal(1, scale + 1)]);

    private static Kind Nullable(Kind kind) => kind with
    {
        Type = $"Nullable({kind.Type})",
        Next = random => random.Next(3) == 0 ? (null, "\\N") : kind.Next(random),
    };

    private static Kind ArrayOf(Kind kind) => new(
        $"Array({kind.Type})",
        $"arrayStringConcat(arrayMap(x -> concat(toString({kind.Select.Replace("#", "x", StringComparison.Ordinal)}), ';'), #))",
        random =>
        {
            var items = Enumerable.Range(0, random.Next(4)).Select(_ => kind.Next(random)).ToList();
            return (items.ConvertAll(item => item.Value), string.Concat(items.Select(item => $"{item.Text};")));
        },
        [.. kind.Misfits.Select(misfit => new[] { misfit }), new object?[] { null }]);

    /// <param name="Select">The expression that reads the column <c>#</c>.</param>
    /// <param name="Next">Makes a value that fits, and what the expression returns for it.</param>
    private sealed record Kind(string Type, string Select, Func<Random, (object? Value, string Text)> Next, object[] Misfits);
}
