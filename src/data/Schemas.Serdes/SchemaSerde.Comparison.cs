using System.Buffers;
using Milena.Client;

namespace Milena.Schemas.Serdes;

internal sealed partial class SchemaSerde<T> : IComparableSerde<T>
{
    public byte[] SerializeForComparison(T value, RecordPart part)
    {
        var target = GetPreparedTarget(value, part);
        var data = new ArrayBufferWriter<byte>();
        data.Write(target.Frame);
        target.Write(value, data);
        return data.WrittenSpan.ToArray();
    }

    public async Task<bool> HasOtherDataAsync(
        byte[] stored, RecordPart storedPart, byte[] sent, RecordPart sentPart, CancellationToken cancellation)
    {
        if (await ReadUntypedValueAsync(sent, sentPart, cancellation).ConfigureAwait(false) is not { } sentValue)
        {
            return false;
        }

        var storedValue = await ReadUntypedValueAsync(stored, storedPart, cancellation).ConfigureAwait(false);
        return storedValue is null || !sentValue.Includes(storedValue);
    }

    /// <returns>Null if the bytes have no schema that this serde can read.</returns>
    private async Task<UntypedValue?> ReadUntypedValueAsync(
        byte[] bytes, RecordPart part, CancellationToken cancellation)
    {
        if (!TryReadFrame(bytes, part, out var frame, out var start))
        {
            return null;
        }

        var key = CreateSourceKey(frame, part);
        await PrepareFirstReadAsync(key, bytes, part, cancellation).ConfigureAwait(false);
        if (_sources[key] is not { IsReadable: true, WriterSchema: { } schema } source)
        {
            return null;
        }

        if (source.Rules is not { } rules)
        {
            return UntypedValue.Read(schema, frame.MessageIndexes, bytes.AsSpan(start));
        }

        var data = _rules.RunOnRead(rules, bytes, start, frame.MessageIndexes, part);
        return rules.Migration is { } migration
            ? UntypedValue.Read(source.MigratedSchema!, migration.IndexesAfter(frame.MessageIndexes), data.Span)
            : UntypedValue.Read(schema, frame.MessageIndexes, data.Span);
    }
}
