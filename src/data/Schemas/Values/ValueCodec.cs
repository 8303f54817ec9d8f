using System.Buffers;

namespace Milena.Schemas;

/// <summary>Converts the data of one Avro or Protobuf schema to values and back. Thread-safe.</summary>
internal abstract class ValueCodec(DataType type)
{
    public DataType Type => type;

    /// <param name="messageIndexes">Protobuf only: the position of the data's message in the file.</param>
    /// <exception cref="FormatException">The form has no types for the schema.</exception>
    public static ValueCodec Create(ParsedSchema schema, IReadOnlyList<int> messageIndexes, ValueForm form) =>
        schema switch
        {
            AvroSchema avro => new AvroCodec(avro.Type, form),
            ProtobufSchema file => CreateProtobufCodec(file, messageIndexes, form),
            _ => throw new ArgumentException($"There is no such codec for {schema.Format}.", nameof(schema)),
        };

    /// <exception cref="FormatException">The value does not fit the schema.</exception>
    public abstract void Write(object? value, IBufferWriter<byte> destination);

    /// <exception cref="FormatException">The data is damaged, or has a value that the form cannot hold.</exception>
    public abstract object? Read(ReadOnlySpan<byte> data);

    private static ProtobufCodec CreateProtobufCodec(
        ProtobufSchema file, IReadOnlyList<int> messageIndexes, ValueForm form)
    {
        var messageName = file.GetMessageShape(messageIndexes).Name;
        var plan = new ProtoPlans(file, form.Rules).GetOrCreatePlan(messageName);
        return new ProtobufCodec(plan, form);
    }

    private sealed class AvroCodec(AvroType schema, ValueForm form) : ValueCodec(new AvroTypes(form).MapType(schema))
    {
        public override void Write(object? value, IBufferWriter<byte> destination)
        {
            var writer = new AvroValueWriter(destination, form);
            writer.Write(schema, Type, value);
            writer.Flush();
        }

        public override object? Read(ReadOnlySpan<byte> data) => AvroValueReader.ReadAll(data, schema, Type, form);
    }

    private sealed class ProtobufCodec(ProtoMessagePlan message, ValueForm form) : ValueCodec(message.Type)
    {
        private readonly ProtoValueReader _reader = new(form);

        public override void Write(object? value, IBufferWriter<byte> destination)
        {
            if (value is null || !form.IsStruct(value))
            {
                var description = value is null ? "null" : form.Describe(value);
                throw new FormatException($"Protobuf has messages only, and this is {description}.");
            }

            using var encoder = new ProtoEncoder();
            new ProtoValueWriter(encoder, form).Write(message, value);
            destination.Write(encoder.Written);
        }

        public override object? Read(ReadOnlySpan<byte> data) => _reader.Read(message, Type, data, depth: 0);
    }
}
