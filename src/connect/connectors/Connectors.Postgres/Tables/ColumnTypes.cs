using System.Globalization;
using System.Text;

namespace Milena.Connectors.Postgres;

/// <summary>
/// The schemas that Debezium gives to PostgreSQL's types. Other types become strings in the server's text format.
/// </summary>
internal sealed class ColumnTypes(CaptureSettings settings) : CommonTypes(settings)
{
    private const int NoModifier = -1;
    private const int DecimalHeader = 4;
    private const decimal DaysPerMonth = 365.25m / 12;

    private static readonly Schema VariableDecimal = Schema.OfStruct(
        "io.debezium.data.VariableScaleDecimal",
        new Field("scale", Schema.Int32),
        new Field("value", Schema.Bytes)) with
    {
        Version = 1,
        Doc = "Variable scaled decimal",
    };

    private readonly string _unavailablePlaceholder = settings.UnavailablePlaceholder;
    private readonly bool _hasNumericIntervals = settings.HasNumericIntervals;

    /// <param name="modifier">The length or precision of the column; -1 for none.</param>
    public ColumnType ResolveType(IReadOnlyDictionary<uint, DatabaseType> types, uint number, int modifier)
    {
        if (!types.TryGetValue(number, out var type))
        {
            // The type was dropped after the change was made, as when the column got another type.
            return CreateStringType(Schema.String);
        }

        if (type.Base != 0)
        {
            return ResolveType(types, type.Base, type.BaseModifier);
        }

        if (type.Element != 0)
        {
            return CreateArrayType(ResolveType(types, type.Element, modifier));
        }

        if (type.Labels.Count > 0)
        {
            return CreateStringType(
                Named(Schema.String, "io.debezium.data.Enum", ("allowed", string.Join(',', type.Labels))));
        }

        return CreateTypeByName(type.Name, modifier);
    }

    private ColumnType CreateTypeByName(string name, int modifier) => name switch
    {
        "bool" => new ColumnType(Schema.Boolean, text => text == "t", false),
        "int2" => new ColumnType(Schema.Int16, text => short.Parse(text, CultureInfo.InvariantCulture), (short)0),
        "int4" => new ColumnType(Schema.Int32, text => int.Parse(text, CultureInfo.InvariantCulture), 0),
        "int8" or "oid" => new ColumnType(Schema.Int64, text => long.Parse(text, CultureInfo.InvariantCulture), 0L),
        "float4" => new ColumnType(Schema.Float32, text => float.Parse(text, CultureInfo.InvariantCulture), 0f),
        "float8" => new ColumnType(Schema.Float64, text => ReadDouble(text), 0d),
        "numeric" => CreateNumericType(modifier),
        "money" => Decimal(
            2,
            null,
            text => text.Replace("$", "", StringComparison.Ordinal).Replace(",", "", StringComparison.Ordinal)),
        "json" or "jsonb" => CreateStringType(Named(Schema.String, "io.debezium.data.Json")),
        "hstore" =>
            new ColumnType(
                Named(Schema.String, "io.debezium.data.Json"), HstoreText.ToJson, "{}", _unavailablePlaceholder),
        "xml" => CreateStringType(Named(Schema.String, "io.debezium.data.Xml")),
        "uuid" => CreateStringType(Named(Schema.String, "io.debezium.data.Uuid")),
        "ltree" => CreateStringType(Named(Schema.String, "io.debezium.data.Ltree")),
        "bytea" => Binary(ReadBytes, Encoding.UTF8.GetBytes(_unavailablePlaceholder)),
        "bit" when modifier == 1 => new ColumnType(Schema.Boolean, text => text == "1", false),
        "bit" or "varbit" => CreateBitsType(modifier),
        "point" => new ColumnType(Point, ReadPoint, PointOf(0, 0)),
        "date" or "time" or "timestamp" => Time(name, modifier),
        "timetz" => new ColumnType(
            Named(Schema.String, "io.debezium.time.ZonedTime"), SpanText.ConvertZonedTimeToUtc, "00:00:00Z"),
        "timestamptz" => new ColumnType(
            Named(Schema.String, "io.debezium.time.ZonedTimestamp"), TimeText.ZonedTimestamp, "1970-01-01T00:00:00Z"),
        "interval" when _hasNumericIntervals =>
            new ColumnType(Named(Schema.Int64, "io.debezium.time.MicroDuration"), ReadDuration, 0L),
        "interval" =>
            new ColumnType(Named(Schema.String, "io.debezium.time.Interval"), WriteInterval, "P0Y0M0DT0H0M0S"),
        _ => CreateStringType(Schema.String),
    };

    private static ColumnType CreateBitsType(int modifier)
    {
        var length = modifier == NoModifier ? int.MaxValue : modifier;
        var lengthParameter = ("length", length.ToString(CultureInfo.InvariantCulture));
        var schema = Named(Schema.Bytes, "io.debezium.data.Bits", lengthParameter);
        return new ColumnType(schema, ReadBits, Array.Empty<byte>());
    }

    private ColumnType CreateStringType(Schema schema) => new(schema, text => text, "", _unavailablePlaceholder);

    /// <summary>
    /// Creates an array type, whose elements are always nullable. In a numeric array, the placeholder for an
    /// unavailable value is written as its character codes, as in Debezium.
    /// </summary>
    private ColumnType CreateArrayType(ColumnType element)
    {
        object?[]? unavailable = element.Schema.Type switch
        {
            _ when element.Unavailable is { } text => [text],
            SchemaType.String => [_unavailablePlaceholder],
            SchemaType.Int16 => [.. _unavailablePlaceholder.Select(letter => (object)(short)letter)],
            SchemaType.Int32 when element.Missing is int =>
                [.. _unavailablePlaceholder.Select(letter => (object)(int)letter)],
            SchemaType.Int64 when element.Missing is long =>
                [.. _unavailablePlaceholder.Select(letter => (object)(long)letter)],
            SchemaType.Float32 => [.. _unavailablePlaceholder.Select(letter => (object)(float)letter)],
            SchemaType.Float64 => [.. _unavailablePlaceholder.Select(letter => (object)(double)letter)],
            _ => null,
        };
        return new ColumnType(
            Schema.OfArray(element.Schema.Optional()),
            text => ArrayText.Read(text).Select(item => item is null ? null : element.Read(item)).ToArray(),
            Array.Empty<object?>(), unavailable);
    }

    private ColumnType CreateNumericType(int modifier)
    {
        if (modifier == NoModifier)
        {
            if (Settings.DecimalMode != "precise")
            {
                return Decimal(0, null, text => text);
            }

            var zero = ToVariableScaleDecimal(new BigDecimal(0, 0));
            return new ColumnType(VariableDecimal, text => ToVariableScaleDecimal(ReadDecimal(text)), zero);
        }

        // Bits   Field
        //  0-10  scale, in two's complement
        // 16-31  precision
        const int ScaleSignBit = 1 << 10;
        var packed = modifier - DecimalHeader;
        var scale = ((packed & 0x7FF) ^ ScaleSignBit) - ScaleSignBit;
        var precision = (packed >> 16) & 0xFFFF;
        return Decimal(scale, precision, text => text);
    }

    private static Struct ToVariableScaleDecimal(BigDecimal value) =>
        new(VariableDecimal) { ["scale"] = value.Scale, ["value"] = value.Unscaled.ToByteArray(isBigEndian: true) };

    /// <summary>Reads bytes in the hexadecimal format, such as <c>\x0aff</c>.</summary>
    private static byte[] ReadBytes(string text) => Convert.FromHexString(text.AsSpan(2));

    /// <summary>The last digit is the lowest bit of the first byte.</summary>
    private static byte[] ReadBits(string text)
    {
        var bytes = new byte[(text.Length + 7) / 8];
        for (var bit = 0; bit < text.Length; bit++)
        {
            bytes[bit / 8] |= (byte)((text[^(bit + 1)] - '0') << (bit % 8));
        }

        return bytes;
    }

    /// <summary>Reads a point such as <c>(1.5,2)</c>.</summary>
    private static Struct ReadPoint(string text)
    {
        var comma = text.IndexOf(',');
        return PointOf(ReadDouble(text[1..comma]), ReadDouble(text[(comma + 1)..^1]));
    }

    private static object ReadDuration(string text)
    {
        var (years, months, days, hours, minutes, seconds) = SpanText.ParseInterval(text);
        var totalMonths = (years * 12m) + months;
        var totalDays = (totalMonths * DaysPerMonth) + days;
        var totalHours = (totalDays * 24) + hours;
        var totalMinutes = (totalHours * 60) + minutes;
        var micros = decimal.Truncate(totalMinutes * TimeSpan.MicrosecondsPerMinute)
            + (long)(seconds * TimeSpan.MicrosecondsPerSecond);
        if (micros is < long.MinValue or > long.MaxValue)
        {
            throw new DataException(
                $"{text} has more microseconds than an int64 holds: {CaptureConfig.Intervals}=string can write it.");
        }

        return (long)micros;
    }

    private static object WriteInterval(string text)
    {
        var (years, months, days, hours, minutes, seconds) = SpanText.ParseInterval(text);
        return string.Create(CultureInfo.InvariantCulture, $"P{years}Y{months}M{days}DT{hours}H{minutes}M{seconds}S");
    }
}
