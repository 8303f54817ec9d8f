namespace Milena.Schemas.Serdes;

/// <summary>Avro for plain .NET types.</summary>
internal sealed class PlainAvro<T> : DataFormat<T>
{
    private readonly ClrType _type = ClrTypes.MapType(typeof(T));
    private readonly ValueSchema _schema;

    /// <exception cref="NotSupportedException">A part of the type has no Avro equivalent.</exception>
    public PlainAvro(SchemaDefinition? schema)
    {
        var text = schema?.Text
            ?? ClrTypes.FindDeclaredSchema(typeof(T))?.CanonicalText ?? AvroTypeSchema.Derive(_type);
        var recordName = _type.Kind == ClrKind.Record ? ClrTypes.GetAvroName(_type.Type) : null;
        _schema = new ValueSchema(new SchemaDefinition(SchemaFormat.Avro, text), recordName).WithOverride(schema);
    }

    public override SchemaFormat Format => SchemaFormat.Avro;

    public override bool NeedsWritersSchema => true;

    public override ValueSchema SchemaOf(T value) => _schema;

    public override DataWriter<T> CreateWriter(ParsedSchema schema)
    {
        var write = AvroWriterCompiler.Compile<T>(((AvroSchema)schema).Type, _type);
        return (value, destination) =>
        {
            var encoder = new AvroEncoder(destination);
            write(value, ref encoder);
            encoder.Flush();
        };
    }

    public override DataReader<T> CreateReader(ParsedSchema? writer)
    {
        var read = AvroReaderCompiler.Compile<T>(((AvroSchema)writer!).Type, _type);
        return data =>
        {
            var decoder = new AvroDecoder(data);
            var value = read(ref decoder);
            if (decoder.Remaining != 0)
            {
                throw new FormatException($"Behind the value stand {decoder.Remaining} more bytes.");
            }

            return value;
        };
    }
}
