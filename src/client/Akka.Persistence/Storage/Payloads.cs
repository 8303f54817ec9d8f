using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Milena.Client;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Turns events and snapshots into a value with the headers that tell its format, and back.</summary>
/// <remarks>
/// A type name in a record is only looked up among the added types. Akka's serializers resolve their own manifests.
/// </remarks>
internal sealed class Payloads(ExtendedActorSystem system, PersistenceOptions options)
{
    /// <summary>The id of Akka's serializer for Newtonsoft.Json.</summary>
    private const int DefaultSerializerId = 1;

    /// <summary>Lets the serde fetch what <see cref="Write"/> needs, such as a schema from a registry.</summary>
    public ValueTask PrepareAsync(object payload, string topic, CancellationToken cancellation) =>
        options.Find(payload.GetType())?.PrepareAsync(payload, topic, cancellation) ?? default;

    public KeyRecord<byte[]> Write(object payload, string topic)
    {
        if (options.Find(payload.GetType()) is { } named)
        {
            return named.Write(payload, topic);
        }

        if (!options.AkkaSerialization)
        {
            throw new SerializationException(
                $"The type {payload.GetType()} was not added to the options, and Akka's serialization is off.");
        }

        var serializer = system.Serialization.FindSerializerFor(payload);
        var manifest = Serialization.ManifestFor(serializer, payload) ?? "";
        // With the transport, actor references get this system's address.
        var bytes = Serialization.WithTransport(system, () => serializer.ToBinary(payload));
        return new KeyRecord<byte[]>(
            bytes,
            [
                Headers.Of(Headers.SerializerId, serializer.Identifier),
                Headers.Of(Headers.SerializerManifest, manifest),
            ]);
    }

    /// <exception cref="SerializationException">The record cannot be read. The message says where it is.</exception>
    public async ValueTask<object> ReadAsync(ConsumedRecord<string, byte[]> record, CancellationToken cancellation)
    {
        try
        {
            return await DeserializeAsync(record, cancellation).ConfigureAwait(false)
                ?? throw new SerializationException("Its value is null.");
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            throw new SerializationException(
                $"The record at offset {record.Offset} of {record.TopicPartition} cannot be read. {e.Message}", e);
        }
    }

    private async ValueTask<object?> DeserializeAsync(
        ConsumedRecord<string, byte[]> record, CancellationToken cancellation)
    {
        if (record.Value is not { } bytes)
        {
            return null;
        }

        if (record.Headers.GetText(Headers.TypeName) is { } name)
        {
            var named = options.Find(name)
                ?? throw new SerializationException($"No type was added to the options as '{name}'.");
            return await named.ReadAsync(
                bytes, new RecordPart(record.Topic, isKey: false, record.Headers), cancellation).ConfigureAwait(false);
        }

        var serializerId = record.Headers.GetNumber(Headers.SerializerId)
            ?? throw new SerializationException(
                $"It has neither the header {Headers.TypeName} nor {Headers.SerializerId}.");
        if (!options.AkkaSerialization)
        {
            throw new SerializationException("It needs Akka's serialization, which is off.");
        }

        if (serializerId == DefaultSerializerId && options.IsAkkaSerializationImplicit)
        {
            options.Warnings.ReportDefaultSerializer(record.Topic, options.HasAddedTypes);
        }

        return system.Serialization.Deserialize(
            bytes, checked((int)serializerId), record.Headers.GetText(Headers.SerializerManifest) ?? "");
    }
}
