namespace Milena.Connectors.Files;

/// <summary>Finds details of a column's dates that parsing would lose: zones, leading zeros and precision.</summary>
internal sealed class DateStyle
{
    private const int MillisecondDigits = 3;

    // Bit N refers to the Nth number in a date. It is set in _padded if some cell writes that number with a leading
    // zero (05), and in _unpadded if some cell writes it as a single digit (5).
    private int _padded;
    private int _unpadded;
    private byte[]? _zone;

    /// <summary>A cell with another zone or other leading zeros than those before it; null if there is none.</summary>
    public Example? Irregular { get; private set; }

    /// <summary>The first time with a fraction of a millisecond.</summary>
    public Example? Precise { get; private set; }

    public void Add(ReadOnlySpan<byte> cell, long line)
    {
        var colon = cell.IndexOf((byte)':');
        var clock = colon >= 0 ? cell[colon..] : [];
        var suffix = clock.TrimStart("0123456789:."u8);
        var point = clock[..^suffix.Length].IndexOf((byte)'.');
        var fraction = point >= 0 ? clock[(point + 1)..^suffix.Length] : [];
        if (fraction.TrimEnd((byte)'0').Length > MillisecondDigits)
        {
            Precise ??= Example.Of(cell, line);
        }

        RecordPadding(cell[..^(suffix.Length + fraction.Length)]);

        var zone = suffix.Trim(" AaPpMm"u8);
        _zone ??= zone.ToArray();
        var hasMixedPadding = (_padded & _unpadded) != 0;
        if (hasMixedPadding || !zone.SequenceEqual(_zone))
        {
            Irregular ??= Example.Of(cell, line);
        }
    }

    private void RecordPadding(ReadOnlySpan<byte> text)
    {
        for (var bit = 1; ; bit <<= 1)
        {
            var start = text.IndexOfAnyInRange((byte)'0', (byte)'9');
            if (start < 0)
            {
                return;
            }

            var number = text[start..];
            text = number.TrimStart("0123456789"u8);
            var digitCount = number.Length - text.Length;
            if (digitCount == 2 && number[0] == '0')
            {
                _padded |= bit;
            }
            else if (digitCount == 1)
            {
                _unpadded |= bit;
            }
        }
    }
}
