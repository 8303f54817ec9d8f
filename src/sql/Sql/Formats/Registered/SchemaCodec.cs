using System.Buffers;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Serializes and deserializes values with one schema. Thread-safe.</summary>
/// <param name="schema">The schema in Connect's terms, with the names of its logical types.</param>
/// <param name="type">The SQL type that corresponds to the schema, with the schema's own field names.</param>
internal abstract class SchemaCodec(DataType schema, SqlType type)
{
    public DataType Schema => schema;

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
            return ForJson(new JsonSchemaTypes(SqlForm.Instance.Rules).MapType(json.Root), padsDecimals);
        }

        return new BinaryCodec(ValueCodec.Create(schema, messageIndexes, SqlForm.Instance));
    }

    public static SchemaCodec ForJson(DataType schema, bool padsDecimals = false) =>
        new JsonDocumentCodec(schema, new JsonShapes().GetOrCreateShape(schema), padsDecimals);

    private sealed class BinaryCodec(ValueCodec codec) : SchemaCodec(codec.Type, SqlForm.ToSqlType(codec.Type))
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
