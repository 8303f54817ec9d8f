using System.Buffers;
using Milena.Schemas;

namespace Milena.Connectors.S3;

/// <summary>
/// Writes values in Avro's binary encoding, matching the schema that <see cref="FileAvroSchemaWriter"/> generates.
/// </summary>
internal static class AvroRows
{
    private static readonly int EpochDayNumber = DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;

    /// <param name="value">A value as <see cref="RowCodec"/> reads it.</param>
    public static void Write(IBufferWriter<byte> to, Schema schema, object? value)
    {
        var encoder = new AvroEncoder(to);
        Write(ref encoder, schema, value);
        encoder.Flush();
    }

    private static void Write(ref AvroEncoder encoder, Schema schema, object? value)
    {
        if (schema.IsOptional)
        {
            encoder.WriteBranch(value is null ? 0 : 1);
            if (value is null)
            {
                return;
            }
        }

        switch (value)
        {
            case bool flag:
                encoder.WriteBoolean(flag);
                break;
            case sbyte number:
                encoder.WriteLong(number);
                break;
            case short number:
                encoder.WriteLong(number);
                break;
            case int number:
                encoder.WriteLong(number);
                break;
            case long number:
                encoder.WriteLong(number);
                break;
            case float number:
                encoder.WriteFloat(number);
                break;
            case double number:
                encoder.WriteDouble(number);
                break;
            case string text:
                encoder.WriteString(text);
                break;
            case byte[] bytes:
                encoder.WriteBytes(bytes);
                break;
            case BigDecimal number:
                encoder.WriteBytes(
                    number.WithScale(LogicalTypes.ScaleOf(schema)).Unscaled.ToByteArray(isBigEndian: true));
                break;
            case DateOnly date:
                encoder.WriteLong(date.DayNumber - EpochDayNumber);
                break;
            case TimeOnly time:
                encoder.WriteLong(time.Ticks / TimeSpan.TicksPerMillisecond);
                break;
            case DateTime time:
                encoder.WriteLong(new DateTimeOffset(time.Ticks, TimeSpan.Zero).ToUnixTimeMilliseconds());
                break;
            case object?[] fields when schema.Type == SchemaType.Struct:
                for (var i = 0; i < fields.Length; i++)
                {
                    Write(ref encoder, schema.Fields[i].Schema, fields[i]);
                }

                break;
            case object?[] list:
                encoder.BeginItems(list.Length);
                foreach (var item in list)
                {
                    Write(ref encoder, schema.ValueSchema!, item);
                }

                encoder.EndItems();
                break;
            case KeyValuePair<object, object?>[] map:
                encoder.BeginItems(map.Length);
                foreach (var (key, item) in map)
                {
                    Write(ref encoder, schema.KeySchema!, key);
                    Write(ref encoder, schema.ValueSchema!, item);
                }

                encoder.EndItems();
                break;
            default:
                throw new DataException($"{schema} has no value, and its schema is not optional.");
        }
    }
}
