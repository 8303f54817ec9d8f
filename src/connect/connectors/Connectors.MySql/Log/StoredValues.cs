using System.Globalization;
using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>Writes the decimals and times of the log as the server writes them in the results of queries.</summary>
internal static class StoredValues
{
    private const int DigitsPerGroup = 9;
    private const byte SignBit = 0x80;
    private const int MicrosBits = 24;

    private static ReadOnlySpan<byte> BytesByDigitCount => [0, 1, 1, 2, 2, 3, 3, 4, 4, 4];

    /// <summary>
    /// Reads a DECIMAL. It is stored in big-endian groups of nine digits, with a shorter group at each end. The first
    /// bit is set for a positive number; a negative number has all bits inverted.
    /// </summary>
    public static string ReadDecimal(ByteReader reader, int precision, int scale)
    {
        var integerDigits = precision - scale;
        var fullGroups = (integerDigits / DigitsPerGroup) + (scale / DigitsPerGroup);
        int[] groups =
            [integerDigits % DigitsPerGroup, .. Enumerable.Repeat(DigitsPerGroup, fullGroups), scale % DigitsPerGroup];
        var bytes = reader.ReadBytes(groups.Sum(digits => BytesByDigitCount[digits])).ToArray();
        var isNegative = (bytes[0] & SignBit) == 0;
        bytes[0] ^= SignBit;
        var magnitude = new ByteReader(isNegative ? Array.ConvertAll(bytes, value => (byte)~value) : bytes);
        var text = new StringBuilder();
        foreach (var digits in groups.Where(digits => digits > 0))
        {
            text.Append(
                magnitude.ReadBigEndian(BytesByDigitCount[digits])
                    .ToString(CultureInfo.InvariantCulture)
                    .PadLeft(digits, '0'));
        }

        var digitsBefore = text.ToString(0, integerDigits).TrimStart('0').PadLeft(1, '0');
        var sign = isNegative ? "-" : "";
        var point = scale > 0 ? "." : "";
        return $"{sign}{digitsBefore}{point}{text.ToString(integerDigits, scale)}";
    }

    public static string FormatDate(long stored)
    {
        var year = stored >> 9;
        var month = (stored >> 5) & 0xF;
        var day = stored & 0x1F;
        return $"{year:0000}-{month:00}-{day:00}";
    }

    /// <summary>Seconds since 1970 in UTC, where 0 is the zero date.</summary>
    public static string ReadTimestamp(ByteReader reader, int digits)
    {
        var seconds = reader.ReadBigEndian(4);
        var micros = ToMicroseconds(reader.ReadBigEndian(GetFractionBytes(digits)), digits);
        if (seconds == 0 && micros == 0)
        {
            return "0000-00-00 00:00:00" + FormatFraction(0, digits);
        }

        var time = DateTime.UnixEpoch.AddSeconds(seconds);
        return time.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture) + FormatFraction(micros, digits);
    }

    public static string ReadDateTime(ByteReader reader, int digits)
    {
        var withoutFraction = reader.ReadBigEndian(5) - 0x80_0000_0000;
        var micros = ToMicroseconds(reader.ReadBigEndian(GetFractionBytes(digits)), digits);
        return FormatDateTime((withoutFraction << MicrosBits) + micros, digits);
    }

    public static string FormatDateTime(long packed, int digits)
    {
        // Bits   Field
        //  0-23  microseconds
        // 24-29  second
        // 30-35  minute
        // 36-40  hour
        // 41-45  day
        // 46-    year * 13 + month
        var (year, month) = Math.DivRem(packed >> 46, 13);
        var day = (packed >> 41) & 0x1F;
        var time = packed & ((1L << 41) - 1);
        return $"{year:0000}-{month:00}-{day:00} {FormatTime(time, digits)}";
    }

    /// <summary>
    /// Reads a TIME. The time and its fraction are stored as one unsigned number, offset by half of its range.
    /// </summary>
    public static string ReadTime(ByteReader reader, int digits)
    {
        var fractionBytes = GetFractionBytes(digits);
        var fractionBits = 8 * fractionBytes;
        var stored = reader.ReadBigEndian(3 + fractionBytes) - (0x80_0000L << fractionBits);
        var magnitude = Math.Abs(stored);
        var withoutFraction = magnitude >> fractionBits;
        var fraction = magnitude & ((1L << fractionBits) - 1);
        var packed = (withoutFraction << MicrosBits) + ToMicroseconds(fraction, digits);
        return FormatTime(Math.Sign(stored) * packed, digits);
    }

    public static string FormatTime(long packed, int digits)
    {
        var sign = packed < 0 ? "-" : "";
        var magnitude = Math.Abs(packed);
        var hours = magnitude >> 36;
        var minutes = (magnitude >> 30) & 0x3F;
        var seconds = (magnitude >> MicrosBits) & 0x3F;
        var micros = magnitude & 0xFF_FFFF;
        return $"{sign}{hours:00}:{minutes:00}:{seconds:00}{FormatFraction(micros, digits)}";
    }

    private static int GetFractionBytes(int digits) => (digits + 1) / 2;

    /// <summary>A fraction is stored with two, four or six digits.</summary>
    private static long ToMicroseconds(long fraction, int digits) => digits switch
    {
        <= 2 => fraction * 10_000,
        <= 4 => fraction * 100,
        _ => fraction,
    };

    private static string FormatFraction(long micros, int digits) =>
        digits == 0 ? "" : $".{micros:000000}"[..(digits + 1)];
}
