using System.Buffers;
using System.Buffers.Binary;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Serializes a table's changes for the repartition topic of a grouped table, in the format of Kafka Streams.
/// </summary>
/// <remarks>
/// <code>
/// last byte  content before it
/// 0          old value
/// 1          new value
/// 2          length of the new value (int32, big-endian), new value, old value
/// </code>
/// </remarks>
internal sealed class ChangeSerde<T>(ISerde<T> values) : ISerde<Change<T>>
{
    private const byte OldOnly = 0;
    private const byte NewOnly = 1;
    private const byte NewAndOld = 2;

    private readonly SerdeBytes<T> _values = new(values, "", isKey: false);

    public void Write(Change<T> value, IBufferWriter<byte> destination)
    {
        var content = OldOnly;
        if (value.New.Has && value.Old.Has)
        {
            using var bytes = _values.Write(value.New.Value);
            BinaryPrimitives.WriteInt32BigEndian(destination.GetSpan(sizeof(int)), bytes.Span.Length);
            destination.Advance(sizeof(int));
            destination.Write(bytes.Span);
            content = NewAndOld;
        }
        else if (value.New.Has)
        {
            _values.WriteTo(value.New.Value, destination);
            content = NewOnly;
        }

        if (value.Old.Has)
        {
            _values.WriteTo(value.Old.Value, destination);
        }

        destination.Write([content]);
    }

    public Change<T> Read(ReadOnlySpan<byte> bytes)
    {
        var data = bytes[..^1];
        switch (bytes[^1])
        {
            case OldOnly:
                return new Change<T>(default, new Maybe<T>(_values.Read(data)));
            case NewOnly:
                return new Change<T>(new Maybe<T>(_values.Read(data)), default);
            case NewAndOld:
                var length = BinaryPrimitives.ReadInt32BigEndian(data);
                var newValue = _values.Read(data.Slice(sizeof(int), length));
                var oldValue = _values.Read(data[(sizeof(int) + length)..]);
                return new Change<T>(new Maybe<T>(newValue), new Maybe<T>(oldValue));
            case var other:
                throw new FormatException($"A change of a table ends with 0, 1 or 2, and this one with {other}.");
        }
    }
}
