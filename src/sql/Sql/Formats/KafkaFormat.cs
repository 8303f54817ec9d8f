using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace Milena.Sql.Formats;

/// <summary>One column in the form of Kafka's own serializers.</summary>
internal sealed class KafkaFormat : RowFormat
{
    private static readonly SqlType[] SupportedTypes =
        [SqlType.Integer, SqlType.Bigint, SqlType.Double, SqlType.String, SqlType.Bytes];

    private readonly SqlType _type;

    /// <exception cref="SqlException">There are several columns, or the type is not simple.</exception>
    public KafkaFormat(IReadOnlyList<Column> columns)
        : base(columns)
    {
        if (columns.Count > 1)
        {
            throw new SqlException(
                "The format KAFKA holds one column, and here are several: "
                    + $"{string.Join(", ", columns.Select(column => $"`{column.Name}` {column.Type}"))}. Choose another one, as in WITH "
                    + "(KEY_FORMAT='JSON').");
        }

        _type = columns.Count == 0 ? SqlType.Bytes : columns[0].Type;
        if (!SupportedTypes.Contains(_type))
        {
            throw new SqlException(
                $"The format KAFKA has no way to write the {_type} in `{columns[0].Name}`. Choose another one, such as JSON.");
        }
    }

    public override bool IsBare => true;

    public override void Write(object?[] value, IBufferWriter<byte> destination)
    {
        switch (value[0])
        {
            case int number:
                BinaryPrimitives.WriteInt32BigEndian(destination.GetSpan(sizeof(int)), number);
                destination.Advance(sizeof(int));
                break;
            case long number:
                BinaryPrimitives.WriteInt64BigEndian(destination.GetSpan(sizeof(long)), number);
                destination.Advance(sizeof(long));
                break;
            case double number:
                BinaryPrimitives.WriteDoubleBigEndian(destination.GetSpan(sizeof(double)), number);
                destination.Advance(sizeof(double));
                break;
            case string text:
                Encoding.UTF8.GetBytes(text, destination);
                break;
            case byte[] bytes:
                destination.Write(bytes);
                break;
        }
    }

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        if (Columns.Count == 0)
        {
            return [];
        }

        object value = _type switch
        {
            _ when _type == SqlType.String => Encoding.UTF8.GetString(bytes),
            _ when _type == SqlType.Bytes => bytes.ToArray(),
            _ when _type == SqlType.Integer && bytes.Length == sizeof(int) =>
                BinaryPrimitives.ReadInt32BigEndian(bytes),
            _ when _type == SqlType.Bigint && bytes.Length == sizeof(long) =>
                BinaryPrimitives.ReadInt64BigEndian(bytes),
            _ when _type == SqlType.Double && bytes.Length == sizeof(double) =>
                BinaryPrimitives.ReadDoubleBigEndian(bytes),
            _ => throw FieldException.Of(
                Columns[0].Name, _type, new FormatException($"{bytes.Length} bytes are no {_type}.")),
        };
        return [value];
    }
}
