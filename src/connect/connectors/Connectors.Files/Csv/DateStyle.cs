namespace Milena.Connectors.Files;

/// <summary>Finds what the dates and times of a column say beyond their values.</summary>
internal sealed class DateStyle
{
    // Bit N is set if the Nth number of some cell has a leading zero, or has one digit.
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
        Precise ??= fraction.TrimEnd((byte)'0').Length > 3 ? Example.Of(cell, line) : null;

        var rest = cell[..^(suffix.Length + fraction.Length)];
        for (var bit = 1; rest.IndexOfAnyInRange((byte)'0', (byte)'9') is var start and >= 0; bit <<= 1)
        {
            var number = rest[start..];
            rest = number.TrimStart("0123456789"u8);
            _padded |= number.Length - rest.Length == 2 && number[0] == '0' ? bit : 0;
            _unpadded |= number.Length - rest.Length == 1 ? bit : 0;
        }

        var zone = suffix.Trim(" AaPpMm"u8);
        _zone ??= zone.ToArray();
        Irregular ??= (_padded & _unpadded) != 0 || !zone.SequenceEqual(_zone) ? Example.Of(cell, line) : null;
    }
}
