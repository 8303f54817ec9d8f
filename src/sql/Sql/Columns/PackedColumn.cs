using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Milena.Sql.Columns;

/// <summary>
/// An immutable column with frame-of-reference compression. Each code (a value encoded in 64 bits) is stored as its
/// distance from the smallest code, in 1, 2, 4 or 8 bytes. Null is stored as 0.
/// </summary>
internal sealed class PackedColumn
{
    private const int OverheadBytes = 128;

    private readonly byte[] _packed;
    private readonly int _bytesPerValue;

    public PackedColumn(ColumnVector column, int count)
    {
        var codes = column.Codes.AsSpan(0, count);
        Layout = column.Layout;
        Dictionary = column.Dictionary;
        (Min, Max) = Kernels.FindRange(codes);
        var spread = Min > Max ? 0 : (ulong)(Max - Min);
        // The bounds are exclusive, because distances are stored plus 1 to leave 0 for null.
        _bytesPerValue = spread switch
        {
            < byte.MaxValue => 1,
            < ushort.MaxValue => 2,
            < uint.MaxValue => 4,
            _ => 8,
        };
        _packed = new byte[(count * _bytesPerValue) + Scratch.Padding];
        switch (_bytesPerValue)
        {
            case 1:
                Pack<byte>(codes);
                break;
            case 2:
                Pack<ushort>(codes);
                break;
            case 4:
                Pack<uint>(codes);
                break;
            default:
                Pack<ulong>(codes);
                break;
        }

        Bytes = OverheadBytes + _packed.Length + (Dictionary is null ? 0 : Sizes.Of(Dictionary));
    }

    public Layout Layout { get; }

    public object[]? Dictionary { get; }

    /// <summary>The smallest code. It is above <see cref="Max"/> if all values are null.</summary>
    public long Min { get; }

    public long Max { get; }

    /// <summary>The estimated heap size of the column.</summary>
    public long Bytes { get; }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public ColumnVector Unpack(int from, int count, Scratch scratch)
    {
        var codes = scratch.Rent(count);
        var target = MemoryMarshal.Cast<long, Vector<long>>(codes.AsSpan());
        var source = MemoryMarshal.Cast<byte, Vector<byte>>(_packed.AsSpan(from * _bytesPerValue));
        var origin = new Vector<long>(Min - 1);

        // Each vector of packed values widens to 8, 4, 2 or 1 vectors of 64-bit codes.
        var targetsPerSource = sizeof(long) / _bytesPerValue;
        for (int i = 0, next = 0; next * Vector<long>.Count < count; i++, next += targetsPerSource)
        {
            switch (_bytesPerValue)
            {
                case 1:
                    Widen(Vector.WidenLower(source[i]), origin, target[next..]);
                    Widen(Vector.WidenUpper(source[i]), origin, target[(next + 4)..]);
                    break;
                case 2:
                    Widen(Vector.AsVectorUInt16(source[i]), origin, target[next..]);
                    break;
                case 4:
                    Widen(Vector.AsVectorUInt32(source[i]), origin, target[next..]);
                    break;
                default:
                    target[next] = RestoreCodes(Vector.AsVectorUInt64(source[i]), origin);
                    break;
            }
        }

        return new ColumnVector(Layout, codes, Dictionary);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Widen(Vector<ushort> distances, Vector<long> origin, Span<Vector<long>> target)
    {
        Widen(Vector.WidenLower(distances), origin, target);
        Widen(Vector.WidenUpper(distances), origin, target[2..]);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Widen(Vector<uint> distances, Vector<long> origin, Span<Vector<long>> target)
    {
        target[0] = RestoreCodes(Vector.WidenLower(distances), origin);
        target[1] = RestoreCodes(Vector.WidenUpper(distances), origin);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector<long> RestoreCodes(Vector<ulong> distances, Vector<long> origin)
    {
        var signedDistances = Vector.AsVectorInt64(distances);
        var isNull = Vector.Equals(signedDistances, Vector<long>.Zero);
        return Vector.ConditionalSelect(isNull, new Vector<long>(Layout.Null), signedDistances + origin);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Pack<T>(ReadOnlySpan<long> codes)
        where T : struct, IBinaryInteger<T>
    {
        var target = MemoryMarshal.Cast<byte, T>(_packed.AsSpan())[..codes.Length];
        var origin = Min - 1;
        for (var i = 0; i < codes.Length; i++)
        {
            target[i] = T.CreateTruncating(codes[i] == Layout.Null ? 0 : codes[i] - origin);
        }
    }
}
