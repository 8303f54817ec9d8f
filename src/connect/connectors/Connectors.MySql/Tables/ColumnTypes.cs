using System.Globalization;

namespace Milena.Connectors.MySql;

/// <summary>
/// Maps MySQL's types to the same schemas as Debezium. Input values are in the server's text format, except that
/// binary values are hexadecimal strings.
/// </summary>
internal sealed class ColumnTypes(MySqlSettings settings, CaptureWarnings warnings) : CommonTypes(settings)
{
    private const int SridBytes = 4;

    /// <summary>The byte order and the geometry type.</summary>
    private const int WkbHeaderBytes = 5;

    private static readonly Schema Geometry =
        Schema.OfStruct(
            "io.debezium.data.geometry.Geometry",
            new Field("wkb", Schema.Bytes),
            new Field("srid", Schema.Int32.Optional())) with
        {
            Version = 1,
            Doc = "Geometry",
        };

    private readonly bool _hasPreciseUnsigned = settings.HasPreciseUnsigned;

    public CapturedTable CreateCapturedTable(TableName name, TableDefinition table, Schema source)
    {
        var columns = table.Columns.Select(
            (column, i) => new CapturedColumn(
                column.Name, i, CreateTypeWithDateCheck(name, column), column.IsOptional, column.Default))
            .ToList();
        return new CapturedTable(
            Settings, source, name.Database, name.Name, columns, [.. table.Key.Select(i => columns[i])]);
    }

    private ColumnType CreateTypeWithDateCheck(TableName table, Column column)
    {
        var type = CreateType(column);
        var hasDate = column.Kind is ColumnKind.Date or ColumnKind.DateTime or ColumnKind.Timestamp;
        return hasDate ? type with { IsNull = IsInvalid } : type;

        bool IsInvalid(string date)
        {
            var isInvalid = column.IsInvalidDate(date);
            // The all-zero date means "no date" in MySQL, so replacing it loses nothing and needs no warning.
            if (isInvalid && !date.StartsWith("0000-00-00", StringComparison.Ordinal))
            {
                warnings.WarnOfInvalidDate($"{table}.{column.Name}", date[..10]);
            }

            return isInvalid;
        }
    }

    private ColumnType CreateType(Column column) => (column.Kind, column.IsUnsigned) switch
    {
        (ColumnKind.TinyInt, _) or (ColumnKind.SmallInt, false) =>
            new(Schema.Int16, text => short.Parse(text, CultureInfo.InvariantCulture), (short)0),
        (ColumnKind.SmallInt or ColumnKind.MediumInt, _) or (ColumnKind.Int, false) => CreateInt32Type(Schema.Int32),
        (ColumnKind.BigInt, true) when _hasPreciseUnsigned => PreciseDecimal(0, 20, TrimZeroFill),
        (ColumnKind.Int or ColumnKind.BigInt, _) => new(Schema.Int64, text => ReadLong(text), 0L),
        (ColumnKind.Float, _) when !column.IsWideFloat => new(Schema.Float32, text => (float)ReadDouble(text), 0f),
        (ColumnKind.Float or ColumnKind.Double, _) => new(Schema.Float64, text => ReadDouble(text), 0d),
        (ColumnKind.Decimal, _) => Decimal(column.Scale, column.Length, TrimZeroFill),
        (ColumnKind.Year, _) => CreateInt32Type(Named(Schema.Int32, "io.debezium.time.Year")),
        (ColumnKind.Bit, _) when column.Length == 1 => new(Schema.Boolean, text => text != "00", false),
        (ColumnKind.Bit, _) => CreateBitsType(column.Length),
        (ColumnKind.Date, _) => WithEpochAsFallback(Time("date", 0), "1970-01-01"),
        (ColumnKind.Time, _) => Time("time", column.Length),
        (ColumnKind.DateTime, _) => WithEpochAsFallback(Time("timestamp", column.Length), "1970-01-01 00:00:00"),
        (ColumnKind.Timestamp, _) =>
            new(Named(Schema.String, "io.debezium.time.ZonedTimestamp"), text =>
                $"{text.Replace(' ', 'T')}Z", "1970-01-01T00:00:00Z"),
        (ColumnKind.Enum, _) =>
            CreateStringType(Named(Schema.String, "io.debezium.data.Enum", CreateAllowedParameter(column))),
        (ColumnKind.Set, _) =>
            CreateStringType(Named(Schema.String, "io.debezium.data.EnumSet", CreateAllowedParameter(column))),
        (ColumnKind.Binary, _) => Binary(Convert.FromHexString),
        (ColumnKind.Json, _) => CreateStringType(Named(Schema.String, "io.debezium.data.Json")),
        (ColumnKind.Uuid, _) => CreateStringType(Named(Schema.String, "io.debezium.data.Uuid")),
        (ColumnKind.Vector, _) => CreateVectorType(),
        (ColumnKind.Point, _) => new(Point, text => ReadShape(Point, text), PointOf(0, 0)),
        (ColumnKind.Geometry, _) =>
            new(Geometry, text => ReadShape(Geometry, text), new Struct(Geometry) { ["wkb"] = Array.Empty<byte>() }),
        _ => CreateStringType(Schema.String),
    };

    private static ColumnType CreateBitsType(int length)
    {
        var lengthParameter = ("length", length.ToString(CultureInfo.InvariantCulture));
        var schema = Named(Schema.Bytes, "io.debezium.data.Bits", lengthParameter);
        return new ColumnType(schema, ReadBits, Array.Empty<byte>());

        static byte[] ReadBits(string hex) => [.. Enumerable.Reverse(Convert.FromHexString(hex))];
    }

    private static ColumnType CreateVectorType()
    {
        var schema = Named(Schema.OfArray(Schema.Float32), "io.debezium.data.FloatVector");
        return new ColumnType(schema, ReadVector, Array.Empty<object?>());

        static object?[] ReadVector(string hex) =>
            [.. Convert.FromHexString(hex).Chunk(sizeof(float)).Select(bytes => (object?)BitConverter.ToSingle(bytes))];
    }

    private static ColumnType CreateInt32Type(Schema schema) =>
        new(schema, text => int.Parse(text, CultureInfo.InvariantCulture), 0);

    private static ColumnType CreateStringType(Schema schema) => new(schema, text => text, "");

    /// <summary>A zero date in a column that is NOT NULL becomes the start of 1970.</summary>
    private static ColumnType WithEpochAsFallback(ColumnType type, string epoch) =>
        type with { Missing = type.Read(epoch) };

    private static (string, string) CreateAllowedParameter(Column column) =>
        ("allowed",
            string.Join(',', column.Labels.Select(label => label.Replace(",", "\\,", StringComparison.Ordinal))));

    private static string TrimZeroFill(string text)
    {
        var rest = text.TrimStart('0');
        return rest is "" or ['.', ..] ? $"0{rest}" : rest;
    }

    private static long ReadLong(string text)
    {
        if (!long.TryParse(text, CultureInfo.InvariantCulture, out var value))
        {
            throw new DataException($"{text} is too large for an int64: {MySqlConfig.Unsigned}=precise can write it.");
        }

        return value;
    }

    /// <summary>
    /// Reads a geometry value: the spatial reference id (SRID), followed by little-endian well-known binary (WKB).
    /// </summary>
    private static Struct ReadShape(Schema schema, string text)
    {
        var bytes = Convert.FromHexString(text);
        var shape = new Struct(schema) { ["wkb"] = bytes[SridBytes..] };
        var srid = BitConverter.ToInt32(bytes);
        shape["srid"] = srid == 0 ? null : srid;
        if (ReferenceEquals(schema, Point))
        {
            shape["x"] = BitConverter.ToDouble(bytes, SridBytes + WkbHeaderBytes);
            shape["y"] = BitConverter.ToDouble(bytes, SridBytes + WkbHeaderBytes + sizeof(double));
        }

        return shape;
    }
}
