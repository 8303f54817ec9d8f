using System.Numerics;
using System.Text;
using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connectors.Tests.ClickHouse;

/// <summary>
/// Random tables and rows. The server returns each value bit for bit, and rows with a value that does not fit are
/// rejected.
/// </summary>
public sealed partial class ClickHouseSinkTests
{
    /// <summary>The column types to test. Day 49,672 and second 4,291,747,199 are the end of the year 2105.</summary>
    private static readonly Kind[] Kinds =
    [
        .. Enumerable.Range(0, 4).Select(power => 8 << power).SelectMany(bits => new[]
        {
            Integer($"Int{bits}", bits, -BigInteger.Pow(2, bits - 1), BigInteger.Pow(2, bits - 1) - 1),
            Integer($"UInt{bits}", bits, 0, BigInteger.Pow(2, bits) - 1),
        }),
        Decimal(9, 2, 32),
        Decimal(18, 0, 64),
        Decimal(38, 10, 128),
        new("Float64", random =>
        {
            var number = Pick(random, 0.1, -1.5e300, double.MaxValue, random.Next() / 1024.0);
            return (number, BitConverter.GetBytes(number));
        }, ["1x"]),
        new("Float32", random =>
        {
            var number = Pick(random, 0.1f, float.MaxValue, float.Epsilon, random.NextSingle());
            return (number, BitConverter.GetBytes(number));
        }, [1e300]),
        new("String", random =>
        {
            var text = Pick(random, "", "\0\t\n\\\"'", "Köln 😀\u2028", "\\N", new string('x', random.Next(100_000)));
            using var bytes = new MemoryStream();
            using var writer = new BinaryWriter(bytes, Encoding.UTF8);
            writer.Write(text);
            return (text, bytes.ToArray());
        }, []),
        new("FixedString(4)", random =>
        {
            var bytes = ToLittleEndian(random.NextInt64(), 32);
            return (bytes, bytes);
        }, ["12345"]),
        new("UUID", random =>
        {
            var high = ~random.NextInt64();
            var low = random.NextInt64();
            return (Guid.Parse($"{high:x16}{low:x16}").ToString(),
                [.. ToLittleEndian(high, 64), .. ToLittleEndian(low, 64)]);
        }, ["zzf0c404-5cb3-11e7-907b-a6006ad3dba0", "1"]),
        new("Enum8('a' = 1, 'b' = 2)", random => random.Next(2) == 0 ? ("a", [1]) : ("b", [2]), ["c"]),
        new("Date", random =>
        {
            var days = Pick(random, 0, 1, 49_672, random.Next(49_672));
            return (new DateOnly(1970, 1, 1).AddDays(days), ToLittleEndian(days, 16));
        }, [new DateOnly(1969, 12, 31), new DateOnly(2149, 6, 7), "2025-02-30", "soon"]),
        new("DateTime", random =>
        {
            var seconds = Pick(random, 0, 1, 4_291_747_199, random.NextInt64(4_291_747_199));
            return (DateTime.UnixEpoch.AddSeconds(seconds), ToLittleEndian(seconds, 32));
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
        var columns = Kinds.Select(
            (kind, index) =>
                (Name: $"c{index}", Kind: Pick(random, kind, kind, Nullable(kind), ArrayOf(kind)))).ToList();
        await using var sink = await StartAsync();
        await server.RunAsync(
            $"CREATE TABLE {table} (id Int64, {string.Join(", ", columns.Select(column => $"{column.Name} {column.Kind.Type}"))}) ENGINE = Memory");
        var records = new List<SinkRecord>();
        var expected = new List<List<(object? Value, byte[] Bytes)>>();
        var invalidIds = new List<long>();
        for (var id = 0L; id < 60; id++)
        {
            var cells = columns.ConvertAll(column => column.Kind.Next(random));
            // In about a third of the rows, replace one cell with a value that does not fit its column.
            var invalidColumn = random.Next(columns.Count * 3);
            if (invalidColumn < columns.Count
                && columns[invalidColumn].Kind.Mismatches is { Length: > 0 } invalidValues)
            {
                cells[invalidColumn] = (Pick(random, invalidValues), []);
                invalidIds.Add(id);
            }
            else
            {
                expected.Add(cells);
            }

            records.Add(
                Record(table, [("id", id), .. columns.Zip(cells, (column, cell) => (column.Name, cell.Value))]));
        }

        await sink.PutAsync([.. records]);

        Assert.Equal(invalidIds, sink.Rejected.Select(rejected => rejected.Offset).Order());
        foreach (var (index, (name, kind)) in columns.Index())
        {
            var stored = await server.ReadAsync($"SELECT {name} FROM {table} ORDER BY id FORMAT RowBinary");
            Assert.Equal(
                $"{kind.Type} {string.Concat(expected.Select(row => Convert.ToHexString(row[index].Bytes)))}",
                $"{kind.Type} {Convert.ToHexString(stored)}");
        }
    }

    private static T Pick<T>(Random random, params T[] values) => values[random.Next(values.Length)];

    private static byte[] ToLittleEndian(BigInteger number, int bits) =>
        [.. Enumerable.Range(0, bits / 8).Select(index => (byte)((number >> (8 * index)) & 0xFF))];

    private static Kind Integer(string type, int bits, BigInteger min, BigInteger max) => new(type, random =>
    {
        var number = Pick(random, min, max, 0, min + ((max - min) * random.Next(1000) / 1000));
        return (number <= long.MaxValue ? (long)number : $"{number}", ToLittleEndian(number, bits));
    }, [$"{min - 1}", $"{max + 1}", 0.5]);

    private static Kind Decimal(int digits, int scale, int bits) => new($"Decimal({digits}, {scale})", random =>
    {
        var unscaled = Pick(random, BigInteger.Pow(10, digits) - 1, 0, 1, random.Next(999_999_999))
            * Pick(random, 1, -1);
        return (new BigDecimal(unscaled, scale), ToLittleEndian(unscaled, bits));
    }, [new BigDecimal(BigInteger.Pow(10, digits), scale), new BigDecimal(1, scale + 1)]);

    private static Kind Nullable(Kind kind) => new($"Nullable({kind.Type})", random =>
    {
        var (value, bytes) = kind.Next(random);
        return random.Next(3) == 0 ? (null, [1]) : (value, [0, .. bytes]);
    }, kind.Mismatches);

    private static Kind ArrayOf(Kind kind) => new($"Array({kind.Type})", random =>
    {
        var items = Enumerable.Range(0, random.Next(4)).Select(_ => kind.Next(random)).ToList();
        return (items.ConvertAll(item => item.Value), [(byte)items.Count, .. items.SelectMany(item => item.Bytes)]);
    }, [.. kind.Mismatches.Select(misfit => new[] { misfit }), new object?[] { null }]);

    /// <param name="Next">Generates a valid value, and its bytes in the <c>RowBinary</c> format.</param>
    /// <param name="Mismatches">Values that the column type must reject.</param>
    private sealed record Kind(string Type, Func<Random, (object? Value, byte[] Bytes)> Next, object[] Mismatches);
}
