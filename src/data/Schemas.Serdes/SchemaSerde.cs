using System.Buffers;
using Milena.Client;

namespace Milena.Schemas.Serdes;

/// <summary>Joins a <see cref="SchemaWriter{T}"/> and a <see cref="SchemaReader{T}"/>, which share keys.</summary>
internal sealed class SchemaSerde<T> : IRecordSerde<T>, IComparableSerde<T>, IDecryptingSerde
{
    private const int SubjectNotFound = 40401;

    private readonly ISchemaRegistry _registry;
    private readonly RecordRules _rules;
    private readonly SchemaWriter<T> _writer;
    private readonly SchemaReader<T> _reader;

    public SchemaSerde(ISchemaRegistry registry, DataFormat<T> format, SchemaSerdeOptions options)
    {
        _registry = registry;
        _rules = new RecordRules(options, (registry as SchemaRegistryClient)?.Keys);
        _writer = new SchemaWriter<T>(registry, format, options, _rules);
        _reader = new SchemaReader<T>(registry, format, options, _rules);
    }

    public ValueTask PrepareToWriteAsync(T value, RecordPart part, CancellationToken cancellation = default) =>
        _writer.PrepareToWriteAsync(value, part, cancellation);

    public void Write(T value, IBufferWriter<byte> destination, ref RecordPart part) =>
        _writer.Write(value, destination, ref part);

    public ValueTask PrepareToReadAsync(
        ReadOnlySpan<byte> bytes, RecordPart part, CancellationToken cancellation = default) =>
        _reader.PrepareToReadAsync(bytes, part, cancellation);

    public T Read(ReadOnlySpan<byte> bytes, RecordPart part) => _reader.Read(bytes, part);

    public byte[] SerializeForComparison(T value, RecordPart part) => _writer.SerializeForComparison(value, part);

    public async Task<bool> HasOtherDataAsync(
        byte[] stored, RecordPart storedPart, byte[] sent, RecordPart sentPart, CancellationToken cancellation)
    {
        var sentValue = await _reader.ReadUntypedValueAsync(sent, sentPart, cancellation).ConfigureAwait(false);
        if (sentValue is null)
        {
            return false;
        }

        var storedValue = await _reader.ReadUntypedValueAsync(stored, storedPart, cancellation).ConfigureAwait(false);
        return storedValue is null || !sentValue.Includes(storedValue);
    }

    public bool HasDecrypted(string topic) => _rules.HasDecrypted(topic);

    public async ValueTask<bool> IsEncryptedAsync(string topic, bool isKey)
    {
        try
        {
            var subject = SubjectNames.Topic(topic, isKey, null);
            var newest = await _registry.GetVersionAsync(subject).ConfigureAwait(false);
            return newest.Rules?.EncryptsDataOf(newest.Schema) == true;
        }
        catch (RegistryException e) when (e.ErrorCode == SubjectNotFound)
        {
            return false;
        }
    }
}
