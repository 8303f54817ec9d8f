using System.Buffers;
using System.Buffers.Binary;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Serializes a table's changes for the repartition topic of a grouped table, in the format of Kafka Streams.</summary>
/// <remarks>
/// The last byte shows the content: 0 for the old value, 1 for the new value, 2 for both. With both, the new value comes first,
/// after its 32-bit length.
/// </remarks>
internal sealed class ChangeSerde<T>(ISerde<T> values) : ISerde<Change<T>>
{
    private const byte Old = 0;
    private const byte New = 1;
    private const byte Both = 2;

    private readonly SerdeBytes<T> _values = new(values, "", isKey: false);

    public void Write(Change<T> value, IBufferWriter<byte> destination)
    {
        if (value.New.Has && value.Old.Has)
        {
            using var bytes = _values.Write(value.New.Value);
            BinaryPrimitives.WriteInt32BigEndian(destination.GetSpan(sizeof(int)), bytes.Span.Length);
            destination.Advance(sizeof(int));
            destination.Write(bytes.Span);
        }
        else if (value.New.Has)
        {
            _values.WriteTo(value.New.Value, destination);
        }

        if (value.Old.Has)
        {
            _values.WriteTo(value.Old.Value, destination);
        }

        destination.Write([value.New.Has && value.Old.Has ? Both : value.New.Has ? New : Old]);
    }

    public Change<T> Read(ReadOnlySpan<byte> bytes)
    {
        var data = bytes[..^1];
        switch (bytes[^1])
        {
            case Old:
                return new Change<T>(default, new Maybe<T>(_values.Read(data)));
            case New:
                return new Change<T>(new Maybe<T>(_values.Read(data)), default);
            case Both:
                var length = BinaryPrimitives.ReadInt32BigEndian(data);
                return new Change<T>(
                    new Maybe<T>(_values.Read(data.Slice(sizeof(int), length))), new Maybe<T>(_values.Read(data[(sizeof(int) + length)..])));
            case var other:
                throw new FormatException($"A change of a table ends with 0, 1 or 2, and this one with {other}.");
        }
    }
}
