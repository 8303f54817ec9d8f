using System.Globalization;
using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>Writes the decimals and times of the log as the server writes them in the results of queries.</summary>
internal static class StoredValues
{
    private const int DigitsPerGroup = 9;

    private static ReadOnlySpan<byte> BytesOfDigits => [0, 1, 1, 2, 2, 3, 3, 4, 4, 4];

    /// <summary>
    /// Groups of nine digits, big-endian, with the shorter groups at both ends. The first bit is set for positive numbers, and negative ones have
    /// all bits inverted.
    /// </summary>
    public static string Decimal(ByteReader reader, int precision, int scale)
    {
        var whole = precision - scale;
        var fullGroups = (whole / DigitsPerGroup) + (scale / DigitsPerGroup);
        int[] groups = [whole % DigitsPerGroup, .. Enumerable.Repeat(DigitsPerGroup, fullGroups), scale % DigitsPerGroup];
        var bytes = reader.Take(groups.Sum(digits => BytesOfDigits[digits])).ToArray();
        var isNegative = ((bytes[0] ^= 0x80) & 0x80) != 0;
        var plain = new ByteReader(isNegative ? Array.ConvertAll(bytes, value => (byte)~value) : bytes);
        var text = new StringBuilder();
        foreach (var digits in groups.Where(digits => digits > 0))
        {
            text.Append(plain.Big(BytesOfDigits[digits]).ToString(CultureInfo.InvariantCulture).PadLeft(digits, '0'));
        }

        var digitsBefore = text.ToString(0, whole).TrimStart('0').PadLeft(1, '0');
        return $"{(isNegative ? "-" : "")}{digitsBefore}{(scale > 0 ? "." : "")}{text.ToString(whole, scale)}";
    }

    /// <summary>From the lowest bit: day 5, month 4, year 15.</summary>
    public static string Date(long stored) => $"{stored >> 9:0000}-{(stored >> 5) & 15:00}-{stored & 31:00}";

    /// <summary>Seconds since 1970 in UTC, where 0 is the zero date.</summary>
    public static string Timestamp(ByteReader reader, int digits)
    {
        var seconds = reader.Big(4);
        var micros = Micros(reader.Big((digits + 1) / 2), digits);
        return seconds == 0 && micros == 0
            ? "0000-00-00 00:00:00" + Fraction(0, digits)
            : DateTime.UnixEpoch.AddSeconds(seconds).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture) + Fraction(micros, digits);
    }

    public static string DateAndTime(ByteReader reader, int digits) =>
        DateAndTime(((reader.Big(5) - 0x80_0000_0000) << 24) + Micros(reader.Big((digits + 1) / 2), digits), digits);

    /// <summary>From the lowest bit: microseconds 24, second 6, minute 6, hour 5, day 5, and year times 13 plus month.</summary>
    public static string DateAndTime(long packed, int digits) =>
        $"{(packed >> 46) / 13:0000}-{(packed >> 46) % 13:00}-{(packed >> 41) & 31:00} {Time(packed & ((1L << 41) - 1), digits)}";

    /// <summary>The seconds and their fraction are one number, from which half of its range is subtracted.</summary>
    public static string Time(ByteReader reader, int digits)
    {
        var bits = 8 * ((digits + 1) / 2);
        var stored = reader.Big(3 + (bits / 8)) - (0x80_0000L << bits);
        var size = Math.Abs(stored);
        return Time(Math.Sign(stored) * (((size >> bits) << 24) + Micros(size & ((1L << bits) - 1), digits)), digits);
    }

    public static string Time(long packed, int digits)
    {
        var size = Math.Abs(packed);
        return $"{(packed < 0 ? "-" : "")}{size >> 36:00}:{(size >> 30) & 63:00}:{(size >> 24) & 63:00}{Fraction(size & 0xFF_FFFF, digits)}";
    }

    /// <summary>A fraction is stored with two, four or six digits.</summary>
    private static long Micros(long fraction, int digits) => fraction * (digits <= 2 ? 10_000 : digits <= 4 ? 100 : 1);

    private static string Fraction(long micros, int digits) => digits == 0 ? "" : $".{micros:000000}"[..(digits + 1)];
}
