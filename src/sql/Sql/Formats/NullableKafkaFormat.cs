using System.Buffers;

namespace Milena.Sql.Formats;

/// <summary>
/// A key in the form of Kafka's own serializers that can also be null, which is a group in PostgreSQL's dialect.
/// </summary>
/// <remarks>A compacted topic takes no record without a key, so null is a byte that no other key can be.</remarks>
internal sealed class NullableKafkaFormat(IReadOnlyList<Column> columns) : RowFormat(columns)
{
    /// <summary>Too short for a number, and no part of any UTF-8 text.</summary>
    private const byte Null = 0xFF;

    private readonly KafkaFormat _format = new(columns);

    public override bool IsBare => true;

    public static bool CanWrite(IReadOnlyList<Column> keys) => keys is [{ Type: var type }]
        && (type == SqlType.String || type == SqlType.Integer || type == SqlType.Bigint);

    public override void Write(object?[] value, IBufferWriter<byte> destination)
    {
        if (value[0] is null)
        {
            destination.Write([Null]);
            return;
        }

        _format.Write(value, destination);
    }

    public override object?[] Read(ReadOnlySpan<byte> bytes) => bytes is [Null] ? [null] : _format.Read(bytes);
}
