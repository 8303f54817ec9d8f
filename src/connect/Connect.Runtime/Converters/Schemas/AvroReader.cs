using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Reads Avro for sources, with the codec of <see cref="AvroConverter"/>.</summary>
public sealed class AvroReader : IAvroReader
{
    private readonly ConnectForm _form = new(ConnectForm.Connect);
    private readonly AvroType _writerType;
    private readonly DataType _type;

    /// <inheritdoc cref="ISourceTaskContext.CreateAvroReader"/>
    public AvroReader(string schema)
    {
        try
        {
            _writerType = ((AvroSchema)ParsedSchema.Parse(SchemaFormat.Avro, schema)).Type;
            _type = new AvroTypes(_form).MapType(_writerType);
            Schema = _form.SchemaOf(_type);
        }
        catch (Exception e) when (e is InvalidSchemaException or FormatException or OverflowException)
        {
            throw new DataException(e.Message, e);
        }
    }

    public Schema Schema { get; }

    public object? Read(ReadOnlySpan<byte> data, out int length)
    {
        try
        {
            return AvroValueReader.ReadFirst(data, _writerType, _type, _form, out length);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw new DataException(e.Message, e);
        }
    }
}
