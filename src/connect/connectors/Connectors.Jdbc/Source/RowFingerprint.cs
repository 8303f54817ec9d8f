using System.Globalization;
using System.Runtime.InteropServices;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// A fingerprint to recognise a row later: a 24-bit hash of its column names, followed by a 24-bit hash of its values.
/// </summary>
/// <remarks>
/// It is stored in offsets, so every process and version must compute the same value, and a JSON number must hold it
/// exactly.
/// </remarks>
internal struct RowFingerprint
{
    private const int Bits = 24;
    private const ulong Multiplier = 0x9E3779B97F4A7C15;

    private readonly long _columnsHash;
    private ulong _hash;

    /// <summary>Starts a fingerprint without values. Copy it for each row.</summary>
    public RowFingerprint(IEnumerable<Column> columns)
    {
        Add(string.Join(',', columns.Select(column => column.Name)));
        _columnsHash = Value;
        _hash = 0;
    }

    public readonly long Value => (_columnsHash << Bits) | (long)(_hash >> (64 - Bits));

    public static bool HaveSameColumns(long left, long right) => left >> Bits == right >> Bits;

    public void Add(object? value)
    {
        switch (value)
        {
            case null:
                Mix(-1);
                break;
            case long or int or short or sbyte or bool:
                Mix(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            case double or float:
                Mix(BitConverter.DoubleToInt64Bits(Convert.ToDouble(value, CultureInfo.InvariantCulture)));
                break;
            case DateTime time:
                Mix(time.Ticks);
                break;
            case DateTimeOffset moment:
                Mix(moment.UtcTicks);
                break;
            case byte[] bytes:
                Mix(bytes);
                break;
            default:
                Mix(MemoryMarshal.AsBytes(Convert.ToString(value, CultureInfo.InvariantCulture).AsSpan()));
                break;
        }
    }

    private void Mix(ReadOnlySpan<byte> bytes)
    {
        Mix(bytes.Length);
        foreach (var word in MemoryMarshal.Cast<byte, long>(bytes))
        {
            Mix(word);
        }

        foreach (var rest in bytes[^(bytes.Length % sizeof(long))..])
        {
            Mix(rest);
        }
    }

    private void Mix(long word) => _hash = ((ulong.RotateLeft(_hash, Bits) ^ (ulong)word) + 1) * Multiplier;
}
