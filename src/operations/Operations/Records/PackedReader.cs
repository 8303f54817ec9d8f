using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Json;

namespace Milena.Operations.Records;

/// <summary>
/// Reads bytes in sequence and writes them as JSON, for MessagePack. Every length is checked against the remaining
/// bytes.
/// </summary>
/// <remarks>A method returns false if the bytes are not valid in the format.</remarks>
internal ref struct PackedReader(ReadOnlySpan<byte> data)
{
    public const int MaxDepth = 200;

    private ReadOnlySpan<byte> _remaining = data;

    public readonly int RemainingBytes => _remaining.Length;

    public delegate bool Reading(ref PackedReader from, Utf8JsonWriter json, int depth);

    /// <returns>Null if the bytes are not valid in the format, or more bytes follow the value.</returns>
    public static string? ToJson(ReadOnlySpan<byte> data, Reading read)
    {
        var reader = new PackedReader(data);
        var buffer = new ArrayBufferWriter<byte>(Math.Max(256, data.Length));
        using (var json = new Utf8JsonWriter(buffer, RecordDecoder.PlainJson))
        {
            if (!read(ref reader, json, 0) || reader.RemainingBytes > 0)
            {
                return null;
            }
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    public bool TryTake(long length, out ReadOnlySpan<byte> bytes)
    {
        if (length < 0 || length > _remaining.Length)
        {
            bytes = [];
            return false;
        }

        bytes = _remaining[..(int)length];
        _remaining = _remaining[(int)length..];
        return true;
    }

    /// <summary>Reads an unsigned big-endian number.</summary>
    /// <param name="size">1, 2, 4 or 8 bytes.</param>
    public bool TryTakeNumber(int size, out ulong number)
    {
        number = 0;
        if (!TryTake(size, out var bytes))
        {
            return false;
        }

        foreach (var value in bytes)
        {
            number = (number << 8) | value;
        }

        return true;
    }

    public bool TryWriteText(long length, Utf8JsonWriter json, bool isName = false)
    {
        if (!TryTake(length, out var text) || !System.Text.Unicode.Utf8.IsValid(text))
        {
            return false;
        }

        if (isName)
        {
            json.WritePropertyName(text);
        }
        else
        {
            json.WriteStringValue(text);
        }

        return true;
    }

    public bool TryWriteBytes(long length, Utf8JsonWriter json)
    {
        if (!TryTake(length, out var bytes))
        {
            return false;
        }

        json.WriteBase64StringValue(bytes);
        return true;
    }

    public bool TryWriteDecimal(int size, Utf8JsonWriter json)
    {
        if (!TryTake(size, out var bytes))
        {
            return false;
        }

        WriteDouble(
            size == sizeof(float)
                ? BinaryPrimitives.ReadSingleBigEndian(bytes)
                : BinaryPrimitives.ReadDoubleBigEndian(bytes),
            json);
        return true;
    }

    /// <summary>Writes NaN and the infinities as strings, because JSON has no such numbers.</summary>
    public static void WriteDouble(double number, Utf8JsonWriter json)
    {
        if (double.IsFinite(number))
        {
            json.WriteNumberValue(number);
        }
        else
        {
            json.WriteStringValue(number.ToString(System.Globalization.CultureInfo.InvariantCulture));
        }
    }
}
