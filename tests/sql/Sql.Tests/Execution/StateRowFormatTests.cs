using System.Buffers;
using Milena.Sql.Execution;
using Milena.Sql.Types;

namespace Milena.Sql.Tests.Execution;

/// <summary>Changelogs and internal topics hold these bytes, so they must never change.</summary>
public sealed class StateRowFormatTests
{
    [Fact]
    public void The_serialized_form_of_each_type_is_stable()
    {
        const string wide = "1234567890123456789012345678901.5";

        // Each value starts with a tag: 00 for null, 01 for a value, and 02 for a wide decimal stored as text.
        (SqlType Type, object? Value, string Hex)[] columns =
        [
            (SqlType.String, null, "00"),
            (SqlType.String, "é", "01" + "00000002" + "C3A9"),
            (SqlType.Boolean, true, "01" + "01"),
            (SqlType.Integer, -2, "01" + "FFFFFFFE"),
            (SqlType.Bigint, 258L, "01" + "0000000000000102"),
            (SqlType.Double, -1.5, "01" + "BFF8000000000000"),
            (SqlType.Bytes, new byte[] { 7 }, "01" + "00000001" + "07"),
            (new DecimalType(2, 1), 1.5m, "01" + "0000000F" + "00000000" + "00000000" + "00010000"),
            (new DecimalType(32, 1), Decimals.Parse(wide),
                "02" + "00000021" + Convert.ToHexString(System.Text.Encoding.UTF8.GetBytes(wide))),
            (new ArrayType(SqlType.String), new List<object?> { "", null }, "01" + "00000002" + "0100000000" + "00"),
            (new MapType(SqlType.String, SqlType.Date), new Dictionary<object, object?> { ["a"] = 1 },
                "0100000001" + "010000000161" + "0100000001"),
            (new StructType([("A", SqlType.Timestamp)]), new object?[] { 1L }, "01" + "010000000000000001"),
        ];
        var serde = new RowSerde([.. columns.Select(column => column.Type)]);
        object?[] row = [.. columns.Select(column => column.Value)];
        var bytes = new ArrayBufferWriter<byte>(1);
        serde.Write(row, bytes);
        Assert.Equal(string.Concat(columns.Select(column => column.Hex)), Convert.ToHexString(bytes.WrittenSpan));
        Assert.True(Values.AreEqual(row, serde.Read(bytes.WrittenSpan)));
    }
}
