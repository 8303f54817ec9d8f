using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Sql.Formats;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Types;
using Milena.Support;

namespace Milena.Sql.Tests.Formats;

/// <summary>Keys are compared as bytes, so the formats must write exactly what the general writer does.</summary>
public sealed class JsonRowWriterTests
{
    private static readonly string[] Names = ["A", "lower", "größe", "a\"b\\c", "<&'+>", "\n", new('N', 300)];

    private static readonly object[] Numbers =
    [
        0m, 0.00m, decimal.Negate(0.0m), 1.5m, -1.50m, 12.345m, decimal.MinValue, -0.0000000000000000000000000001m,
        Decimals.Parse("1234567890123456789012345678901234567890.5"),
    ];

    private static readonly (SqlType Type, object[] Values)[] Samples =
    [
        (SqlType.Boolean, [true, false]),
        (SqlType.Integer, [0, -7, int.MinValue, int.MaxValue]),
        (SqlType.Bigint, [0L, 12L, long.MinValue, long.MaxValue]),
        (SqlType.Double, [0.0, -0.0, 1.0, -0.0012345678901234567, 1e-4, 9999999.0, 1e7, double.NaN, double.MinValue]),
        (SqlType.String, ["", "a b<&'+>`~", "Jörg 🙂", "a\"b", "\\", "\u007f", "\t", new string('x', 5000)]),
        (SqlType.Bytes, [Array.Empty<byte>(), new byte[] { 251, 255 }]),
        (new DecimalType(60, 2), Numbers),
        (new ArrayType(SqlType.String), [new List<object?>(), new List<object?> { "a", null }]),
    ];

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 2, nightly: 50)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Rows_have_the_bytes_of_the_general_writer(int seed)
    {
        var random = new Random(seed);
        for (var i = 0; i < 1000; i++)
        {
            var samples = random.GetItems(Samples, random.Next(5));
            var columns = Array.ConvertAll(samples, sample => new Column(random.GetItems(Names, 1)[0], sample.Type));
            var row = Array.ConvertAll(
                samples, sample => random.Next(8) == 0 ? null : random.GetItems(sample.Values, 1)[0]);
            var isKey = random.Next(2) == 0;
            var rowType = new StructType([.. columns.Select(column => (column.Name, column.Type))]);
            var expected = isKey && columns.Length == 1
                ? WriteWithGeneralWriter(row[0], columns[0].Type, isKey)
                : WriteWithGeneralWriter(row, rowType, isKey);
            Assert.Equal(expected, Write(new JsonFormat(columns, isWrapped: !isKey, isKey), row));
            Assert.Equal(expected, Write(new PgJsonFormat(columns, isKey), row));
        }
    }

    [Fact]
    public void A_numeric_keeps_its_own_scale()
    {
        var format = new PgJsonFormat([new Column("N", PgTypes.Numeric)], isKey: false);
        Assert.All(Numbers, number => Assert.Equal($"{{\"N\":{Decimals.Format(number, 0)}}}", Write(format, [number])));
    }

    private static string Write(RowFormat format, object?[] row)
    {
        // The smallest buffer has to grow in the middle of rows.
        var bytes = new ArrayBufferWriter<byte>(initialCapacity: 1);
        format.Write(row, bytes);
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    private static string WriteWithGeneralWriter(object? value, SqlType type, bool isKey)
    {
        var bytes = new ArrayBufferWriter<byte>();
        var options = new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
        using var writer = new Utf8JsonWriter(bytes, options);
        SqlJsonCodec.Write(writer, value, type, padsDecimals: !isKey);
        writer.Flush();
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }
}
