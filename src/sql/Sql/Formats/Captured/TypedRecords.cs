using System.Collections.Concurrent;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Sql.Formats;

/// <summary>Reads keys or values that say which schema they have: Avro, JSON_SR, or JSON with a schema.</summary>
/// <remarks>
/// Each record decides, so a topic stays readable when its connector gets another converter. Thread-safe.
/// </remarks>
/// <param name="registry">Null if there is no schema registry.</param>
internal sealed class TypedRecords(ISchemaRegistry? registry)
{
    private readonly JsonWithSchema _json = new();
    private readonly ConcurrentDictionary<(int? Id, Guid? Guid), (SchemaCodec Codec, DataRules? Rules)> _schemas = [];

    /// <returns>Null if the bytes have no schema.</returns>
    /// <exception cref="FormatException">The bytes do not fit their schema, or are Protobuf.</exception>
    /// <exception cref="RegistryException">The schema cannot be fetched.</exception>
    public TypedValue? TryRead(ReadOnlySpan<byte> bytes)
    {
        if (registry is null || !SchemaFrame.TryRead(bytes, SchemaFormat.Avro, out var frame, out var frameLength))
        {
            return _json.TryRead(bytes);
        }

        var (codec, rules) = _schemas.GetOrAdd((frame!.Id, frame.Guid), FetchSchema, registry);
        var data = bytes[frameLength..];
        if (rules is not null)
        {
            data = rules.Run(data.ToArray(), []).Span;
        }

        return new TypedValue(codec.Schema, codec.Read(data), frameLength);
    }

    private static (SchemaCodec, DataRules?) FetchSchema((int? Id, Guid? Guid) name, ISchemaRegistry schemas)
    {
        var registered = SchemaLocation.Wait(
            name.Id is { } id ? schemas.GetAsync(id) : schemas.GetAsync(name.Guid!.Value));
        if (registered.Schema.Format == SchemaFormat.Protobuf)
        {
            throw new ChangeException("it is Protobuf, whose schemas do not say which fields are times");
        }

        return (SchemaCodec.Create(registered.Schema, []), DataRules.Of(registered, RuleMode.Read));
    }
}
