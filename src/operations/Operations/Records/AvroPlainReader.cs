using System.Globalization;
using System.Numerics;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Operations.Records;

/// <summary>Reads Avro data as plain JSON: a union's value has no wrapper, and logical types become dates, times and decimal numbers.</summary>
/// <remarks>For display only: values that Avro's JSON encoding distinguishes by branch name look the same here.</remarks>
internal sealed class AvroPlainReader(AvroType type) : IJsonReader
{
    public void Read(ReadOnlySpan<byte> data, Utf8JsonWriter json)
    {
        var from = new AvroDecoder(data);
        Read(type, ref from, json, depth: 0);
        if (from.Remaining > 0)
        {
            throw new FormatException($"{from.Remaining} bytes follow the data.");
        }
    }

    private static void Read(AvroType type, ref AvroDecoder from, Utf8JsonWriter json, int depth)
    {
        if (depth > DataPlace.MaxDepth)
        {
            throw new FormatException($"Values are nested more than {DataPlace.MaxDepth} levels deep.");
        }

        var logical = type.Properties.GetValueOrDefault("logicalType") is { Kind: JsonKind.Text } name ? name.Text : null;
        switch (type.Kind)
        {
            case AvroKind.Null:
                from.ReadNull();
                json.WriteNullValue();
                break;
            case AvroKind.Boolean:
                json.WriteBooleanValue(from.ReadBoolean());
                break;
            case AvroKind.Int:
                WriteNumber(json, from.ReadInt(), logical);
                break;
            case AvroKind.Long:
                WriteNumber(json, from.ReadLong(), logical);
                break;
            case AvroKind.Float:
                WriteNumber(json, from.ReadFloat());
                break;
            case AvroKind.Double:
                WriteNumber(json, from.ReadDouble());
                break;
            case AvroKind.String:
                json.WriteStringValue(from.ReadString());
                break;
            case AvroKind.Bytes:
                WriteBytes(type, json, from.ReadBytes(), logical);
                break;
            case AvroKind.Fixed:
                WriteBytes(type, json, from.ReadFixed(type.Size), logical);
                break;
            case AvroKind.Enum:
                json.WriteStringValue(type.Symbols[from.ReadSymbol(type.Symbols.Count)]);
                break;
            case AvroKind.Union:
                Read(type.Parts[from.ReadBranch(type.Parts.Count)], ref from, json, depth + 1);
                break;
            case AvroKind.Record:
                json.WriteStartObject();
                foreach (var field in type.Fields)
                {
                    json.WritePropertyName(field.Name);
                    Read(field.Type, ref from, json, depth + 1);
                }

                json.WriteEndObject();
                break;
            default:
                ReadItems(type, ref from, json, depth);
                break;
        }
    }

    private static void ReadItems(AvroType type, ref AvroDecoder from, Utf8JsonWriter json, int depth)
    {
        var isMap = type.Kind == AvroKind.Map;
        if (isMap)
        {
            json.WriteStartObject();
        }
        else
        {
            json.WriteStartArray();
        }

        while (from.ReadBlock() is > 0 and var count)
        {
            for (var i = 0; i < count; i++)
            {
                if (isMap)
                {
                    json.WritePropertyName(from.ReadString());
                }

                Read(type.Parts[0], ref from, json, depth + 1);
            }
        }

        if (isMap)
        {
            json.WriteEndObject();
        }
        else
        {
            json.WriteEndArray();
        }
    }

    private static void WriteNumber(Utf8JsonWriter json, double number)
    {
        if (double.IsFinite(number))
        {
            json.WriteNumberValue(number);
        }
        else
        {
            json.WriteStringValue(number.ToString(CultureInfo.InvariantCulture));
        }
    }

    private static void WriteNumber(Utf8JsonWriter json, long number, string? logical)
    {
        var ticks = logical switch
        {
            "date" => (Int128)number * TimeSpan.TicksPerDay,
            "timestamp-millis" or "local-timestamp-millis" or "time-millis" => (Int128)number * TimeSpan.TicksPerMillisecond,
            "timestamp-micros" or "local-timestamp-micros" or "time-micros" => (Int128)number * TimeSpan.TicksPerMicrosecond,
            "timestamp-nanos" or "local-timestamp-nanos" => number / 100,
            _ => Int128.MaxValue,
        };
        var moment = ticks + DateTime.UnixEpoch.Ticks;
        if (ticks == Int128.MaxValue || moment < 0 || moment > DateTime.MaxValue.Ticks)
        {
            json.WriteNumberValue(number);
            return;
        }

        var time = new DateTime((long)moment, DateTimeKind.Utc);
        json.WriteStringValue(logical switch
        {
            "date" => time.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture),
            ['t', 'i', 'm', 'e', '-', ..] => time.ToString("HH:mm:ss.FFFFFF", CultureInfo.InvariantCulture),
            ['l', ..] => time.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFF", CultureInfo.InvariantCulture),
            _ => time.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFFZ", CultureInfo.InvariantCulture),
        });
    }

    private static void WriteBytes(AvroType type, Utf8JsonWriter json, ReadOnlySpan<byte> bytes, string? logical)
    {
        // Longer decimals are disproportionately slow to format, and have no practical use.
        const int maxDecimal = 60;
        if (logical == "decimal"
            && bytes.Length is > 0 and <= maxDecimal
            && int.TryParse(type.Properties.GetValueOrDefault("scale")?.Text ?? "0", NumberStyles.None, CultureInfo.InvariantCulture, out var scale)
            && scale <= 150)
        {
            var unscaled = new BigInteger(bytes, isUnsigned: false, isBigEndian: true);
            var digits = BigInteger.Abs(unscaled).ToString(CultureInfo.InvariantCulture).PadLeft(scale + 1, '0');
            json.WriteRawValue($"{(unscaled.Sign < 0 ? "-" : "")}{digits[..^scale]}{(scale > 0 ? "." : "")}{digits[^scale..]}");
        }
        else
        {
            json.WriteBase64StringValue(bytes);
        }
    }
}
