using System.Numerics;

namespace Milena.Sql.Formats;

/// <summary>Decimals as Avro and Protobuf encode them: a big-endian unscaled integer, whose scale is given by the schema.</summary>
internal static class UnscaledNumbers
{
    private const int MaxBytes = 64;
    private const int MaxScale = 200;
    private const int MaxOwnScale = 28;

    private static readonly BigInteger Max = (BigInteger.One << 96) - 1;

    public static BigInteger Write(decimal value, int scale)
    {
        var rounded = Math.Round(value, Math.Min(scale, MaxOwnScale), MidpointRounding.AwayFromZero);
        var bits = decimal.GetBits(rounded);
        var unscaled = (new BigInteger((uint)bits[2]) << 64) + (new BigInteger((uint)bits[1]) << 32) + (uint)bits[0];
        unscaled *= BigInteger.Pow(10, scale - rounded.Scale);
        return rounded < 0 ? -unscaled : unscaled;
    }

    /// <exception cref="FormatException">The number has more digits than a DECIMAL holds here.</exception>
    public static decimal Read(ReadOnlySpan<byte> bytes, int scale)
    {
        if (bytes.Length > MaxBytes || scale is < 0 or > MaxScale)
        {
            throw new FormatException($"A decimal of {bytes.Length} bytes with {scale} decimals has too many digits.");
        }

        var number = new BigInteger(bytes, isBigEndian: true);
        var isNegative = number.Sign < 0;
        var unscaled = BigInteger.Abs(number);
        for (; scale > MaxOwnScale || (unscaled > Max && scale > 0); scale--)
        {
            unscaled = BigInteger.DivRem(unscaled, 10, out var digit);
            if (!digit.IsZero)
            {
                break;
            }
        }

        return scale <= MaxOwnScale && unscaled <= Max
            ? new decimal(
                (int)(uint)(unscaled & uint.MaxValue),
                (int)(uint)((unscaled >> 32) & uint.MaxValue),
                (int)(uint)(unscaled >> 64),
                isNegative,
                (byte)scale)
            : throw new FormatException($"The decimal {number}E-{scale} has more than 28 digits.");
    }
}
