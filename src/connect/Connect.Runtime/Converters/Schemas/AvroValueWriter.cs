using System.Globalization;
using System.Numerics;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>
/// Writes values of Connect in Avro's binary encoding. The type need not be the one that follows from their schema: fields are found by name.
/// </summary>
internal static class AvroValueWriter
{
    private static readonly int Epoch = DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;

    /// <exception cref="DataException">The value does not fit the type.</exception>
    public static void Write(ref AvroEncoder to, AvroType type, object? value)
    {
        switch (type.Kind, value)
        {
            case (AvroKind.Union, _):
                var branch = FindBranch(type, ref value);
                to.WriteBranch(branch);
                Write(ref to, type.Parts[branch], value);
                break;
            case (AvroKind.Null, null):
                to.WriteNull();
                break;
            case (AvroKind.Boolean, bool flag):
                to.WriteBoolean(flag);
                break;
            case (AvroKind.Int or AvroKind.Long, not null)
                when FindWhole(type, value) is { } number && (type.Kind == AvroKind.Long || number == (int)number):
                to.WriteLong(number);
                break;
            case (AvroKind.Float, float number):
                to.WriteFloat(number);
                break;
            case (AvroKind.Double, float or double or sbyte or short or int):
                to.WriteDouble(Convert.ToDouble(value, CultureInfo.InvariantCulture));
                break;
            case (AvroKind.String, string text):
                to.WriteString(text);
                break;
            case (AvroKind.Enum, string text) when type.FindSymbol(text) is var symbol and >= 0:
                to.WriteLong(symbol);
                break;
            case (AvroKind.Bytes, byte[] bytes):
                to.WriteBytes(bytes);
                break;
            case (AvroKind.Bytes, BigDecimal number) when AvroNames.ScaleOf(type) is { } scale:
                to.WriteBytes(number.WithScale(scale).Unscaled.ToByteArray(isBigEndian: true));
                break;
            case (AvroKind.Fixed, byte[] bytes) when bytes.Length == type.Size:
                to.WriteFixed(bytes);
                break;
            case (AvroKind.Fixed, BigDecimal number) when AvroNames.ScaleOf(type) is { } scale:
                to.WriteFixed(Filled(number.WithScale(scale).Unscaled, type));
                break;
            case (AvroKind.Array, IReadOnlyList<object?> list):
                to.BeginItems(list.Count);
                foreach (var item in list)
                {
                    Write(ref to, type.Parts[0], item);
                }

                to.EndItems();
                break;
            case (AvroKind.Array, IReadOnlyDictionary<object, object?> map) when AvroNames.IsMapEntry(type.Parts[0]):
                to.BeginItems(map.Count);
                foreach (var (key, item) in map)
                {
                    foreach (var field in type.Parts[0].Fields)
                    {
                        Write(ref to, field.Type, field.Name == AvroNames.Key ? key : item);
                    }
                }

                to.EndItems();
                break;
            case (AvroKind.Map, IReadOnlyDictionary<object, object?> map):
                to.BeginItems(map.Count);
                foreach (var (key, item) in map)
                {
                    to.WriteString(key as string ?? throw new DataException($"Avro's maps have texts for keys, and this is {key.GetType().Name}."));
                    Write(ref to, type.Parts[0], item);
                }

                to.EndItems();
                break;
            case (AvroKind.Record, Struct record):
                WriteRecord(ref to, type, record);
                break;
            default:
                throw new DataException(
                    $"{(value is null ? "Null" : $"{JavaText.Of(value)} ({value.GetType().Name})")} is no value of the Avro type "
                    + $"'{type.BranchName}'.");
        }
    }

    private static void WriteRecord(ref AvroEncoder to, AvroType type, Struct record)
    {
        if (type.Fields.Count == 0)
        {
            to.WriteNull();
        }

        foreach (var field in type.Fields)
        {
            var index = record.Schema.IndexOf(field.Name);
            if (index < 0)
            {
                to.WriteFixed(
                    field.Default is null
                        ? throw new DataException($"The registered schema needs the field '{field.Name}', which {record.Schema} does not have.")
                        : field.DefaultData);
                continue;
            }

            try
            {
                Write(ref to, field.Type, record[index]);
            }
            catch (DataException e) when (e.InnerException is null)
            {
                throw new DataException($"{field.Name}: {e.Message}");
            }
        }
    }

    /// <param name="value">If it is a struct that stands for a union, it is replaced with that struct's only value.</param>
    private static int FindBranch(AvroType union, ref object? value)
    {
        if (value is Struct { Schema.Name: AvroNames.Union } choice)
        {
            var field = choice.Schema.Fields.FirstOrDefault(one => choice[one.Name] is not null);
            value = field is null ? null : choice[field.Name];
            for (var i = 0; i < union.Parts.Count && field is not null; i++)
            {
                if (field.Name == AvroNames.FieldOf(union.Parts[i], isEnhanced: false) || field.Name == union.Parts[i].BranchName)
                {
                    return i;
                }
            }
        }

        for (var i = 0; i < union.Parts.Count; i++)
        {
            if (value is null ? union.Parts[i].Kind == AvroKind.Null : AvroNames.FindOptional(union) == union.Parts[i] || Fits(union.Parts[i], value))
            {
                return i;
            }
        }

        throw new DataException(
            value is null ? "A value is missing." : $"No branch of the union takes {JavaText.Of(value)} ({value.GetType().Name}).");
    }

    private static bool Fits(AvroType type, object value) => type.Kind switch
    {
        AvroKind.Boolean => value is bool,
        AvroKind.Int => value is sbyte or short or int or DateOnly or TimeOnly,
        AvroKind.Long => value is sbyte or short or int or long or DateTime,
        AvroKind.Float => value is float,
        AvroKind.Double => value is float or double,
        AvroKind.String => value is string,
        AvroKind.Enum => value is string text && type.HasSymbol(text),
        AvroKind.Bytes => value is byte[] or BigDecimal,
        AvroKind.Fixed => value is BigDecimal || (value is byte[] bytes && bytes.Length == type.Size),
        AvroKind.Array => value is IReadOnlyList<object?> || (value is IReadOnlyDictionary<object, object?> && AvroNames.IsMapEntry(type.Parts[0])),
        AvroKind.Map => value is IReadOnlyDictionary<object, object?>,
        AvroKind.Record => value is Struct record && (record.Schema.Name is null || record.Schema.Name == type.Name!.Full),
        _ => false,
    };

    private static long? FindWhole(AvroType type, object value) => value switch
    {
        sbyte or short or int or long => Convert.ToInt64(value, CultureInfo.InvariantCulture),
        DateOnly date => date.DayNumber - Epoch,
        TimeOnly time => time.Ticks / (AvroNames.TextOf(type, AvroNames.LogicalType) == AvroNames.TimeMicros
            ? TimeSpan.TicksPerMicrosecond
            : TimeSpan.TicksPerMillisecond),
        DateTime moment => (long)Math.Floor(
            (moment - DateTime.UnixEpoch).Ticks / (decimal)(
                AvroNames.TextOf(type, AvroNames.LogicalType) == AvroNames.TimestampMicros
                    ? TimeSpan.TicksPerMicrosecond
                    : TimeSpan.TicksPerMillisecond)),
        _ => null,
    };

    private static byte[] Filled(BigInteger number, AvroType type)
    {
        var digits = number.ToByteArray(isBigEndian: true);
        var bytes = new byte[type.Size];
        if (digits.Length > bytes.Length)
        {
            throw new DataException($"{number} has too many digits for the Avro type '{type.BranchName}'.");
        }

        bytes.AsSpan().Fill(number.Sign < 0 ? byte.MaxValue : byte.MinValue);
        digits.CopyTo(bytes, bytes.Length - digits.Length);
        return bytes;
    }
}
