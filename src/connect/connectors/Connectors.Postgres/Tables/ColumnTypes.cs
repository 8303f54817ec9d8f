using System.Collections.ObjectModel;
using System.Globalization;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Postgres;

/// <summary>The schemas that Debezium gives to PostgreSQL's types. Other types become strings in the server's text format.</summary>
internal sealed class ColumnTypes(CaptureSettings settings)
{
    private const int NoModifier = -1;
    private const int DecimalHeader = 4;
    private const decimal DaysPerMonth = 365.25m / 12;

    private static readonly Schema VariableDecimal = Schema.OfStruct(
        "io.debezium.data.VariableScaleDecimal", new Field("scale", Schema.Int32), new Field("value", Schema.Bytes)) with
    {
        Version = 1,
        Doc = "Variable scaled decimal",
    };

    private static readonly Schema Point = Schema.OfStruct(
        "io.debezium.data.geometry.Point", new Field("x", Schema.Float64), new Field("y", Schema.Float64), new Field("wkb", Schema.Bytes.Optional()),
        new Field("srid", Schema.Int32.Optional())) with
    {
        Version = 1,
        Doc = "Geometry (POINT)",
    };

    /// <param name="modifier">The length or precision of the column; -1 for none.</param>
    public ColumnType Of(IReadOnlyDictionary<uint, DatabaseType> types, uint number, int modifier)
    {
        if (!types.TryGetValue(number, out var type))
        {
            // The type was dropped after the change was made, as when the column got another type.
            return Text(Schema.String);
        }

        if (type.Base != 0)
        {
            return Of(types, type.Base, type.BaseModifier);
        }

        if (type.Element != 0)
        {
            return ArrayOf(Of(types, type.Element, modifier));
        }

        return type.Labels.Count > 0
            ? Text(Named(Schema.String, "io.debezium.data.Enum", ("allowed", string.Join(',', type.Labels))))
            : Of(type.Name, modifier);
    }

    private ColumnType Of(string name, int modifier) => name switch
    {
        "bool" => new ColumnType(Schema.Boolean, text => text == "t", false),
        "int2" => new ColumnType(Schema.Int16, text => short.Parse(text, CultureInfo.InvariantCulture), (short)0),
        "int4" => new ColumnType(Schema.Int32, text => int.Parse(text, CultureInfo.InvariantCulture), 0),
        "int8" or "oid" => new ColumnType(Schema.Int64, text => long.Parse(text, CultureInfo.InvariantCulture), 0L),
        "float4" => new ColumnType(Schema.Float32, text => float.Parse(text, CultureInfo.InvariantCulture), 0f),
        "float8" => new ColumnType(Schema.Float64, text => ReadDouble(text), 0d),
        "numeric" => Numeric(modifier),
        "money" => Decimal(2, null, text => text.Replace("$", "", StringComparison.Ordinal).Replace(",", "", StringComparison.Ordinal)),
        "json" or "jsonb" => Text(Named(Schema.String, "io.debezium.data.Json")),
        "hstore" => new ColumnType(Named(Schema.String, "io.debezium.data.Json"), HstoreText.ToJson, "{}", settings.Unavailable),
        "xml" => Text(Named(Schema.String, "io.debezium.data.Xml")),
        "uuid" => Text(Named(Schema.String, "io.debezium.data.Uuid")),
        "ltree" => Text(Named(Schema.String, "io.debezium.data.Ltree")),
        "bytea" => Binary(),
        "bit" when modifier == 1 => new ColumnType(Schema.Boolean, text => text == "1", false),
        "bit"
            or "varbit" => new ColumnType(
                Named(
                    Schema.Bytes, "io.debezium.data.Bits",
                    ("length", (modifier == NoModifier ? int.MaxValue : modifier).ToString(CultureInfo.InvariantCulture))),
                ReadBits,
                Array.Empty<byte>()),
        "point" => new ColumnType(Point, ReadPoint, PointOf(0, 0)),
        "date" or "time" or "timestamp" => Time(name, modifier),
        "timetz" => new ColumnType(Named(Schema.String, "io.debezium.time.ZonedTime"), TimeText.ZonedTime, "00:00:00Z"),
        "timestamptz" => new ColumnType(Named(Schema.String, "io.debezium.time.ZonedTimestamp"), TimeText.ZonedTimestamp, "1970-01-01T00:00:00Z"),
        "interval" when settings.HasNumericIntervals => new ColumnType(Named(Schema.Int64, "io.debezium.time.MicroDuration"), ReadDuration, 0L),
        "interval" => new ColumnType(Named(Schema.String, "io.debezium.time.Interval"), WriteInterval, "P0Y0M0DT0H0M0S"),
        _ => Text(Schema.String),
    };

    private static Schema Named(Schema schema, string name, params IEnumerable<(string Name, string Value)> parameters) => schema with
    {
        Name = name,
        Version = 1,
        Parameters = new ReadOnlyDictionary<string, string>(parameters.ToDictionary(one => one.Name, one => one.Value)),
    };

    private static double ReadDouble(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private ColumnType Text(Schema schema) => new(schema, text => text, "", settings.Unavailable);

    /// <summary>
    /// The type of an array, whose elements may always be null. In arrays of numbers, the placeholder becomes its character codes, as in Debezium.
    /// </summary>
    private ColumnType ArrayOf(ColumnType element)
    {
        object?[]? unavailable = element.Schema.Type switch
        {
            _ when element.Unavailable is { } text => [text],
            SchemaType.String => [settings.Unavailable],
            SchemaType.Int16 => [.. settings.Unavailable.Select(letter => (object)(short)letter)],
            SchemaType.Int32 when element.Missing is int => [.. settings.Unavailable.Select(letter => (object)(int)letter)],
            SchemaType.Int64 when element.Missing is long => [.. settings.Unavailable.Select(letter => (object)(long)letter)],
            SchemaType.Float32 => [.. settings.Unavailable.Select(letter => (object)(float)letter)],
            SchemaType.Float64 => [.. settings.Unavailable.Select(letter => (object)(double)letter)],
            _ => null,
        };
        return new ColumnType(
            Schema.OfArray(element.Schema.Optional()), text => ArrayText.Read(text).Select(one => one is null ? null : element.Read(one)).ToArray(),
            Array.Empty<object?>(), unavailable);
    }

    private ColumnType Numeric(int modifier)
    {
        if (modifier == NoModifier)
        {
            return settings.Decimals == "precise"
                ? new ColumnType(VariableDecimal, text => VariableOf(ReadDecimal(text)), VariableOf(new BigDecimal(0, 0)))
                : Decimal(0, null, text => text);
        }

        // Eleven bits hold the scale, which may be negative.
        var scale = (((modifier - DecimalHeader) & 0x7FF) ^ 1024) - 1024;
        return Decimal(scale, ((modifier - DecimalHeader) >> 16) & 0xFFFF, text => text);
    }

    private ColumnType Decimal(int scale, int? precision, Func<string, string> clean)
    {
        switch (settings.Decimals)
        {
            case "double":
                return new ColumnType(Schema.Float64, text => ReadDouble(clean(text)), 0d);
            case "string":
                return new ColumnType(Schema.String, text => clean(text), "0");
            default:
                var schema = LogicalTypes.DecimalSchema(scale);
                if (precision is { } digits)
                {
                    schema = schema with
                    {
                        Parameters = new ReadOnlyDictionary<string, string>(
                            new Dictionary<string, string>(schema.Parameters)
                            {
                                ["connect.decimal.precision"] = digits.ToString(CultureInfo.InvariantCulture)
                            })
                    };
                }

                return new ColumnType(schema, text => ReadDecimal(clean(text)).WithScale(scale), new BigDecimal(0, scale));
        }
    }

    private static BigDecimal ReadDecimal(string text) =>
        BigDecimal.TryParse(text, out var value)
            ? value
            : throw new DataException($"{text} is no number with digits: {CaptureConfig.Decimals}=double or string can write it.");

    private static Struct VariableOf(BigDecimal value) =>
        new(VariableDecimal) { ["scale"] = value.Scale, ["value"] = value.Unscaled.ToByteArray(isBigEndian: true) };

    private ColumnType Binary()
    {
        var placeholder = Encoding.UTF8.GetBytes(settings.Unavailable);
        Func<byte[], string>? write = settings.Binaries switch
        {
            "base64" => Convert.ToBase64String,
            "base64-url-safe" => bytes => Convert.ToBase64String(bytes).Replace('+', '-').Replace('/', '_'),
            "hex" => Convert.ToHexStringLower,
            _ => null,
        };
        return write is null
            ? new ColumnType(Schema.Bytes, ReadBytes, Array.Empty<byte>(), placeholder)
            : new ColumnType(Schema.String, text => write(ReadBytes(text)), "", write(placeholder));
    }

    /// <summary>As in <c>\x0aff</c>.</summary>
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

    /// <summary>As in <c>(1.5,2)</c>.</summary>
    private static Struct ReadPoint(string text)
    {
        var comma = text.IndexOf(',');
        return PointOf(ReadDouble(text[1..comma]), ReadDouble(text[(comma + 1)..^1]));
    }

    /// <summary>With the well-known binary form: the byte order, the type 1, and the coordinates.</summary>
    private static Struct PointOf(double x, double y) =>
        new(Point) { ["x"] = x, ["y"] = y, ["wkb"] = (byte[])[1, 1, 0, 0, 0, .. BitConverter.GetBytes(x), .. BitConverter.GetBytes(y)] };

    private ColumnType Time(string name, int modifier)
    {
        var isMilliseconds = modifier is >= 0 and <= 3;
        return (settings.Times, name) switch
        {
            ("connect", "date") => new ColumnType(LogicalTypes.DateSchema, text => TimeText.Finite(text).ToDate(), default(WideTime).ToDate()),
            ("connect", "time") => new ColumnType(
                LogicalTypes.TimeSchema,
                text => TimeText.Time(text) is var micros and < TimeText.MicrosPerDay
                    ? new TimeOnly(micros * TimeSpan.TicksPerMicrosecond)
                    : LogicalTypes.EndOfDay,
                TimeOnly.MinValue),
            ("connect", _) => new ColumnType(
                LogicalTypes.TimestampSchema, text => WideTime.OfMilliseconds(TimeText.Finite(text).Milliseconds).ToTimestamp(), DateTime.UnixEpoch),
            ("isostring", "date") =>
                new ColumnType(Named(Schema.String, "io.debezium.time.IsoDate"), text => TimeText.Read(text).ToString("'Z'"), "1970-01-01Z"),
            ("isostring", "time") => new ColumnType(Named(Schema.String, "io.debezium.time.IsoTime"), text => $"{text}Z", "00:00:00Z"),
            ("isostring", _) =>
                new ColumnType(Named(Schema.String, "io.debezium.time.IsoTimestamp"), TimeText.ZonedTimestamp, "1970-01-01T00:00:00Z"),
            (_, "date") => new ColumnType(Named(Schema.Int32, "io.debezium.time.Date"), text => TimeText.Read(text).Days, 0),
            ("adaptive", "time") when isMilliseconds =>
                new ColumnType(Named(Schema.Int32, "io.debezium.time.Time"), text => (int)(TimeText.Time(text) / 1000), 0),
            (_, "time") => new ColumnType(Named(Schema.Int64, "io.debezium.time.MicroTime"), text => TimeText.Time(text), 0L),
            _ when isMilliseconds => new ColumnType(Named(Schema.Int64, "io.debezium.time.Timestamp"), text => TimeText.Read(text).Milliseconds, 0L),
            _ => new ColumnType(Named(Schema.Int64, "io.debezium.time.MicroTimestamp"), text => TimeText.Microseconds(text), 0L),
        };
    }

    private static object ReadDuration(string text)
    {
        var (years, months, days, hours, minutes, seconds) = TimeText.Interval(text);
        var micros = decimal.Truncate((((((((years * 12m) + months) * DaysPerMonth) + days) * 24) + hours) * 60 + minutes) * 60_000_000)
            + (long)(seconds * 1_000_000);
        return micros is >= long.MinValue and <= long.MaxValue
            ? (long)micros
            : throw new DataException($"{text} has more microseconds than an int64 holds: {CaptureConfig.Intervals}=string can write it.");
    }

    private static object WriteInterval(string text)
    {
        var (years, months, days, hours, minutes, seconds) = TimeText.Interval(text);
        return string.Create(CultureInfo.InvariantCulture, $"P{years}Y{months}M{days}DT{hours}H{minutes}M{seconds}S");
    }
}
