using System.Numerics;

namespace Milena.Sql.Columns;

/// <summary>The values of one column in a batch.</summary>
/// <param name="Codes">A buffer from <see cref="Scratch"/> with one code per row. The rest is undefined.</param>
/// <param name="Dictionary">
/// The values of the kind <see cref="ValueKind.Object"/>. They may repeat, and some may belong to no row.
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

    /// <summary>Encodes boxed values in the layout of the first, if that holds all of them.</summary>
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
/// The buffers of one reader. Each batch uses them again, so a batch is valid only until the reader is asked for the
/// next.
/// </summary>
internal sealed class Scratch(MemoryAccount memory) : IDisposable
{
    /// <summary>Loops run on to the end of a hardware vector, which has at most so many items.</summary>
    public const int Padding = 64;

    private readonly List<long[]> _buffers = [];
    private readonly PeakMemory _values = new(memory);
    private long _valueBytes;

    /// <summary>How many buffers are rented.</summary>
    public int Used { get; private set; }

    /// <returns>A buffer with any contents, and with at least <see cref="Padding"/> more items.</returns>
    /// <exception cref="SqlException">The budget lacks the bytes.</exception>
    public long[] Rent(int length)
    {
        if (Used == _buffers.Count)
        {
            _buffers.Add([]);
        }

        if (_buffers[Used].Length < length + Padding)
        {
            var size = (int)BitOperations.RoundUpToPowerOf2((uint)length) + Padding;
            memory.Add(sizeof(long) * (size - _buffers[Used].LongLength));
            _buffers[Used] = new long[size];
        }

        return _buffers[Used++];
    }

    /// <summary>Counts boxed values that were computed for the current batch.</summary>
    /// <exception cref="SqlException">The budget lacks the bytes.</exception>
    public void ReserveValueBytes(long bytes)
    {
        _valueBytes += bytes;
        _values.EnsureReserved(_valueBytes);
    }

    /// <summary>Takes back the buffers that were rented since <see cref="Used"/> had a value, except for one.</summary>
    public void Release(int used, long[]? kept = null)
    {
        var index = kept is null ? -1 : _buffers.IndexOf(kept, used, Used - used);
        Used = used;
        if (index >= 0)
        {
            (_buffers[used], _buffers[index]) = (_buffers[index], _buffers[used]);
            Used++;
        }
    }

    public void Reset()
    {
        Used = 0;
        _valueBytes = 0;
    }

    public void Dispose()
    {
        memory.Add(-sizeof(long) * _buffers.Sum(buffer => buffer.LongLength));
        _buffers.Clear();
        _values.Dispose();
        Reset();
    }
}
