using System.Buffers;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Serializes and deserializes values with one schema. Thread-safe.</summary>
/// <param name="type">The SQL type that corresponds to the schema, with the schema's own field names.</param>
internal abstract class SchemaCodec(SqlType type)
{
    public SqlType Type => type;

    /// <exception cref="FormatException">The value does not fit the schema.</exception>
    public abstract void Write(object? value, IBufferWriter<byte> destination);

    /// <exception cref="FormatException">The data is damaged.</exception>
    public abstract object? Read(ReadOnlySpan<byte> data);

    /// <param name="messageIndexes">Selects the message type within a Protobuf file.</param>
    /// <param name="padsDecimals">For writing JSON, as in <see cref="SqlJsonCodec"/>.</param>
    /// <exception cref="FormatException">SQL has no types for the schema.</exception>
    public static SchemaCodec Create(ParsedSchema schema, IReadOnlyList<int> messageIndexes, bool padsDecimals = false)
    {
        if (schema is JsonSchema json)
        {
            return new JsonDocumentCodec(new JsonShapes().Of(json.Root), padsDecimals);
        }

        return new BinaryCodec(ValueCodec.Create(schema, messageIndexes, SqlForm.Instance));
    }

    private sealed class BinaryCodec(ValueCodec codec) : SchemaCodec(SqlForm.ToSqlType(codec.Type))
    {
        public override void Write(object? value, IBufferWriter<byte> destination) => codec.Write(value, destination);

        public override object? Read(ReadOnlySpan<byte> data) => codec.Read(data);
    }
}

/// <summary>A 32-bit floating-point number. It occurs only in schemas; columns use DOUBLE.</summary>
internal sealed record FloatType : SqlType
{
    public static FloatType Instance { get; } = new();

    protected override string Text => "DOUBLE";
}
