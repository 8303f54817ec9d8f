using System.Buffers;
using System.Runtime.InteropServices;

namespace Milena.Streams;

/// <summary>
/// Holds the rows of an append-only relation until the next flush, and forwards those with equal keys as copies of the
/// first. It needs no store. Later steps must not depend on the order of rows, or on what their keys leave out.
/// </summary>
internal sealed class CombineRows<T>(RowOutput<T> output, Action<T, ArrayBufferWriter<byte>> writeKey)
    : RelationStep<T, T>(output)
{
    private const int MaxHeldBytes = 2 << 20;
    private const int RowOverheadBytes = 256;

    /// <summary>If holding has not halved the rows, this many times as many pass before it is tried again.</summary>
    private const int PauseFactor = 16;

    private readonly Dictionary<byte[], RowChange<T>>.AlternateLookup<ReadOnlySpan<byte>> _held =
        new Dictionary<byte[], RowChange<T>>(ByteKeys.Instance).GetAlternateLookup<ReadOnlySpan<byte>>();

    private readonly ArrayBufferWriter<byte> _keyBuffer = new();
    private long _heldBytes;
    private long _receivedCount;
    private long _rowsToPass;

    public override bool HoldsChanges => true;

    public override void Change(T row, long count)
    {
        if (_rowsToPass > 0)
        {
            _rowsToPass--;
            Output.Change(row, count);
            return;
        }

        Hold(row, count);
        if (_heldBytes > MaxHeldBytes)
        {
            var isWorthHolding = _receivedCount >= 2L * _held.Dictionary.Count;
            _rowsToPass = isWorthHolding ? 0 : PauseFactor * _receivedCount;
            Flush();
        }
    }

    public override void Advance(long watermarkMs)
    {
        Flush();
        Output.Advance(watermarkMs);
    }

    public override bool Flush()
    {
        if (_receivedCount == 0)
        {
            return false;
        }

        foreach (var (row, count) in _held.Dictionary.Values)
        {
            Output.Change(row, count);
        }

        _held.Dictionary.Clear();
        _heldBytes = 0;
        _receivedCount = 0;
        return true;
    }

    private void Hold(T row, long count)
    {
        _keyBuffer.ResetWrittenCount();
        writeKey(row, _keyBuffer);
        ref var held = ref CollectionsMarshal.GetValueRefOrAddDefault(_held, _keyBuffer.WrittenSpan, out var isHeld);
        if (isHeld)
        {
            held = held with { Count = checked(held.Count + count) };
        }
        else
        {
            held = new RowChange<T>(row, count);
            _heldBytes += RowOverheadBytes + (2L * _keyBuffer.WrittenCount);
        }

        _receivedCount++;
    }
}
