using System.Numerics;

namespace Milena.Sql.Columns;

/// <summary>The values of one column in a batch.</summary>
/// <param name="Codes">
/// A buffer from <see cref="Scratch"/> with one code (a value encoded in 64 bits) per row. Elements after the last row
/// are undefined.
/// </param>
/// <param name="Dictionary">
/// For <see cref="ValueKind.Object"/>, the values that the codes index. It may contain duplicates and unused entries.
/// </param>
internal sealed record ColumnVector(Layout Layout, long[] Codes, object[]? Dictionary = null)
{
    public object? this[int row]
    {
        get
        {
            var code = Codes[row];
            if (code == Layout.Null)
            {
                return null;
            }

            return Dictionary?[code] ?? Layout.Decode(code);
        }
    }

    /// <summary>
    /// Encodes boxed values in the layout of the first value. Falls back to dictionary encoding if that layout cannot
    /// represent every value.
    /// </summary>
    /// <param name="indexes">
    /// For each row, an index into the values or <see cref="Layout.Null"/>. The result takes this array over.
    /// </param>
    /// <param name="defaultLayout">The layout if there are no values.</param>
    public static ColumnVector Of(List<object> values, long[] indexes, int count, Layout defaultLayout, Scratch scratch)
    {
        var layout = values.Count == 0 ? defaultLayout : Layout.Of(values[0]);
        var codes = scratch.Rent(values.Count);
        var fits = layout.Kind != ValueKind.Object;
        for (var i = 0; fits && i < values.Count; i++)
        {
            fits = layout.TryEncode(values[i], out codes[i]);
        }

        if (!fits)
        {
            return new ColumnVector(default, indexes, [.. values]);
        }

        foreach (ref var index in indexes.AsSpan(0, count))
        {
            if (index != Layout.Null)
            {
                index = codes[index];
            }
        }

        return new ColumnVector(layout, indexes);
    }
}

/// <summary>
/// The buffer pool of one reader. The buffers are reused for each batch, so a batch is valid only until the reader
/// produces the next batch.
/// </summary>
internal sealed class Scratch(MemoryAccount memory) : IDisposable
{
    /// <summary>
    /// Spare elements at the end of each buffer. SIMD loops process whole vectors, so they can run past the last row by
    /// up to this many elements.
    /// </summary>
    public const int Padding = 64;

    private readonly List<long[]> _buffers = [];
    private readonly PeakMemory _valueMemory = new(memory);
    private long _valueBytes;

    /// <summary>How many buffers are rented.</summary>
    public int RentedCount { get; private set; }

    /// <returns>An uncleared buffer of at least <paramref name="length"/> + <see cref="Padding"/> elements.</returns>
    /// <exception cref="SqlException">The memory budget is exhausted.</exception>
    public long[] Rent(int length)
    {
        if (RentedCount == _buffers.Count)
        {
            _buffers.Add([]);
        }

        if (_buffers[RentedCount].Length < length + Padding)
        {
            var size = (int)BitOperations.RoundUpToPowerOf2((uint)length) + Padding;
            memory.Add(sizeof(long) * (size - _buffers[RentedCount].LongLength));
            _buffers[RentedCount] = new long[size];
        }

        return _buffers[RentedCount++];
    }

    /// <summary>Reserves memory for boxed values that were computed for the current batch.</summary>
    /// <exception cref="SqlException">The memory budget is exhausted.</exception>
    public void ReserveValueBytes(long bytes)
    {
        _valueBytes += bytes;
        _valueMemory.EnsureReserved(_valueBytes);
    }

    /// <summary>Returns the most recently rented buffers to the pool.</summary>
    /// <param name="rentedBefore">
    /// An earlier value of <see cref="RentedCount"/>. The buffers rented since then are released.
    /// </param>
    /// <param name="bufferToKeep">A buffer that stays rented, or null.</param>
    public void Release(int rentedBefore, long[]? bufferToKeep = null)
    {
        var index = bufferToKeep is null
            ? -1
            : _buffers.IndexOf(bufferToKeep, rentedBefore, RentedCount - rentedBefore);
        RentedCount = rentedBefore;
        if (index >= 0)
        {
            (_buffers[rentedBefore], _buffers[index]) = (_buffers[index], _buffers[rentedBefore]);
            RentedCount++;
        }
    }

    public void Reset()
    {
        RentedCount = 0;
        _valueBytes = 0;
    }

    public void Dispose()
    {
        memory.Add(-sizeof(long) * _buffers.Sum(buffer => buffer.LongLength));
        _buffers.Clear();
        _valueMemory.Dispose();
        Reset();
    }
}
