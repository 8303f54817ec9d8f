using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// A converter that needs neither record headers nor a schema registry. As in Kafka, such a converter can also convert
/// header values.
/// </summary>
public abstract class PlainConverter : Converter
{
    public override ConfigDefinition Config { get; } = [];

    public override void Start(ConfigValues config, bool isKey)
    {
    }

    public sealed override ValueTask<byte[]?> WriteAsync(
        string topic,
        IList<KeyValuePair<string, byte[]?>> headers,
        SchemaAndValue data,
        CancellationToken cancellation) =>
        new(Write(data));

    public sealed override ValueTask<SchemaAndValue> ReadAsync(
        string topic,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        byte[]? bytes,
        CancellationToken cancellation) =>
        new(Read(bytes));

    /// <exception cref="DataException">The value does not fit.</exception>
    internal abstract byte[]? Write(SchemaAndValue data);

    /// <exception cref="DataException">The bytes cannot be read.</exception>
    internal abstract SchemaAndValue Read(byte[]? bytes);
}

/// <summary>Adapts a key or value converter for header values.</summary>
public abstract class PlainHeaderConverter : HeaderConverter
{
    private readonly PlainConverter _converter;

    private protected PlainHeaderConverter(PlainConverter converter) => _converter = converter;

    public override ConfigDefinition Config => _converter.Config;

    public override void Start(ConfigValues config) => _converter.Start(config, isKey: false);

    public override byte[]? Write(string topic, Header header) =>
        _converter.Write(new SchemaAndValue(header.Schema, header.Value));

    public override SchemaAndValue Read(string topic, string name, byte[]? bytes) => _converter.Read(bytes);
}
