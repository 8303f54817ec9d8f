using System.Buffers;
using Milena.Client;

namespace Milena.Sql.Views;

/// <summary>Serializes only the given columns of a row. The other columns are null after deserialization.</summary>
internal sealed class RowCodec(ValueCodec values, int width, int[] columns) : ISerde<object?[]>
{
    public RowCodec(ValueCodec values, int width)
        : this(values, width, [.. Enumerable.Range(0, width)])
    {
    }

    public void Write(object?[] value, IBufferWriter<byte> destination)
    {
        foreach (var column in columns)
        {
            values.Write(value[column], destination);
        }
    }

    public object?[] Read(ReadOnlySpan<byte> bytes)
    {
        var row = new object?[width];
        foreach (var column in columns)
        {
            row[column] = values.Read(ref bytes);
        }

        return row;
    }
}

/// <summary>A view of a row's key columns, which avoids copying them.</summary>
internal readonly record struct RowKey(object?[] Row, int[] Columns)
{
    public object? this[int index] => Row[Columns[index]];
}

/// <summary>Writes equal keys as equal bytes.</summary>
internal sealed class KeyCodec(ValueCodec values) : ISerde<RowKey>
{
    public void Write(RowKey value, IBufferWriter<byte> destination)
    {
        foreach (var column in value.Columns)
        {
            values.Write(value.Row[column], destination, isKey: true);
        }
    }

    public RowKey Read(ReadOnlySpan<byte> bytes)
    {
        var row = new List<object?>();
        while (!bytes.IsEmpty)
        {
            row.Add(values.Read(ref bytes));
        }

        return new RowKey([.. row], [.. Enumerable.Range(0, row.Count)]);
    }
}

/// <summary>Writes any number of values.</summary>
internal sealed class ListCodec(ValueCodec values) : ISerde<object?[]>
{
    public void Write(object?[] value, IBufferWriter<byte> destination) => values.Write(value, destination);

    public object?[] Read(ReadOnlySpan<byte> bytes) => (object?[])values.Read(ref bytes)!;
}
