using System.Collections.ObjectModel;
using System.Globalization;

namespace Milena.Connectors.Changes;

/// <summary>
/// Maps decimals, bytes, times and points to Debezium's database-independent schemas, according to the configured
/// handling modes.
/// </summary>
internal abstract class CommonTypes(ChangeSettings settings)
{
    protected static readonly Schema Point = Schema.OfStruct(
        "io.debezium.data.geometry.Point",
        new Field("x", Schema.Float64),
        new Field("y", Schema.Float64),
        new Field("wkb", Schema.Bytes.Optional()),
        new Field("srid", Schema.Int32.Optional())) with
    {
        Version = 1,
        Doc = "Geometry (POINT)",
    };

    protected ChangeSettings Settings { get; } = settings;

    protected static Schema Named(
        Schema schema, string name, params IEnumerable<(string Name, string Value)> parameters) => schema with
        {
            Name = name,
            Version = 1,
            Parameters = new ReadOnlyDictionary<string, string>(
            parameters.ToDictionary(parameter => parameter.Name, parameter => parameter.Value)),
        };

    protected static double ReadDouble(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    protected ColumnType Decimal(int scale, int? precision, Func<string, string> clean) => Settings.DecimalMode switch
    {
        "double" => new ColumnType(Schema.Float64, text => ReadDouble(clean(text)), 0d),
        "string" => new ColumnType(Schema.String, text => clean(text), "0"),
        _ => PreciseDecimal(scale, precision, clean),
    };

    protected static ColumnType PreciseDecimal(int scale, int? precision, Func<string, string> clean)
    {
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

    protected static BigDecimal ReadDecimal(string text)
    {
        if (!BigDecimal.TryParse(text, out var value))
        {
            throw new DataException(
                $"{text} is no number with digits: {ChangeConfig.DecimalMode}=double or string can write it.");
        }

        return value;
    }

    /// <param name="placeholder">Stands for a value that the server has not sent; null if it sends all.</param>
    protected ColumnType Binary(Func<string, byte[]> read, byte[]? placeholder = null)
    {
        Func<byte[], string>? write = Settings.BinaryMode switch
        {
            "base64" => Convert.ToBase64String,
            "base64-url-safe" => bytes => Convert.ToBase64String(bytes).Replace('+', '-').Replace('/', '_'),
            "hex" => Convert.ToHexStringLower,
            _ => null,
        };
        if (write is null)
        {
            return new ColumnType(Schema.Bytes, read, Array.Empty<byte>(), placeholder);
        }

        var encodedPlaceholder = placeholder is null ? null : write(placeholder);
        return new ColumnType(Schema.String, text => write(read(text)), "", encodedPlaceholder);
    }

    /// <summary>
    /// A point, including its well-known binary (WKB) form: the byte order, the type 1, and the coordinates.
    /// </summary>
    protected static Struct PointOf(double x, double y) =>
        new(Point)
        {
            ["x"] = x,
            ["y"] = y,
            ["wkb"] = (byte[])[1, 1, 0, 0, 0, .. BitConverter.GetBytes(x), .. BitConverter.GetBytes(y)],
        };

    /// <param name="name">date, time or timestamp, each without a zone.</param>
    /// <param name="modifier">The digits of a second's fraction, up to 7; -1 for microseconds.</param>
    protected ColumnType Time(string name, int modifier)
    {
        var isMilliseconds = modifier is >= 0 and <= 3;
        return (Settings.TimePrecisionMode, name) switch
        {
            ("connect", "date") => new ColumnType(
                LogicalTypes.DateSchema, text => TimeText.ReadFinite(text).ToDate(), default(WideTime).ToDate()),
            ("connect", "time") => new ColumnType(LogicalTypes.TimeSchema, ReadTimeOfDay, TimeOnly.MinValue),
            ("connect", _) => new ColumnType(
                LogicalTypes.TimestampSchema,
                text => WideTime.OfMilliseconds(TimeText.ReadFinite(text).Milliseconds).ToTimestamp(),
                DateTime.UnixEpoch),
            ("isostring", "date") =>
                new ColumnType(
                    Named(Schema.String, "io.debezium.time.IsoDate"),
                    text => TimeText.Read(text).ToString("'Z'"),
                    "1970-01-01Z"),
            ("isostring", "time") =>
                new ColumnType(Named(Schema.String, "io.debezium.time.IsoTime"), text => $"{text}Z", "00:00:00Z"),
            ("isostring", _) =>
                new ColumnType(
                    Named(Schema.String, "io.debezium.time.IsoTimestamp"),
                    TimeText.ZonedTimestamp,
                    "1970-01-01T00:00:00Z"),
            (_, "date") =>
                new ColumnType(Named(Schema.Int32, "io.debezium.time.Date"), text => TimeText.Read(text).Days, 0),
            ("adaptive", "time") when isMilliseconds =>
                new ColumnType(
                    Named(Schema.Int32, "io.debezium.time.Time"), text => (int)(TimeText.Time(text) / 1000), 0),
            ("adaptive", "time") when modifier > 6 =>
                new ColumnType(
                    Named(Schema.Int64, "io.debezium.time.NanoTime"), text => TimeText.NanosecondsOfDay(text), 0L),
            (_, "time") =>
                new ColumnType(Named(Schema.Int64, "io.debezium.time.MicroTime"), text => TimeText.Time(text), 0L),
            _ when modifier > 6 => new ColumnType(
                Named(Schema.Int64, "io.debezium.time.NanoTimestamp"), text => TimeText.Nanoseconds(text), 0L),
            _ when isMilliseconds => new ColumnType(
                Named(Schema.Int64, "io.debezium.time.Timestamp"), text => TimeText.Read(text).Milliseconds, 0L),
            _ => new ColumnType(
                Named(Schema.Int64, "io.debezium.time.MicroTimestamp"), text => TimeText.Microseconds(text), 0L),
        };
    }

    private static object ReadTimeOfDay(string text)
    {
        var micros = TimeText.TimeOfDay(text);
        if (micros >= TimeText.MicrosPerDay)
        {
            return LogicalTypes.EndOfDay;
        }

        return new TimeOnly(micros * TimeSpan.TicksPerMicrosecond);
    }
}
