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
    /// <summary>Null if the application has turned Akka's serialization on or off.</summary>
    private readonly KnownTypes? _knownTypes = options.IsAkkaSerializationImplicit ? new(system, options) : null;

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

        // With the transport, actor references get this system's address.
        return Serialization.WithTransport(system, () => CallAkka(serialization => Serialize(serialization, payload)));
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

        var manifest = record.Headers.GetText(Headers.SerializerManifest) ?? "";
        return CallAkka(serialization => serialization.Deserialize(bytes, checked((int)serializerId), manifest));
    }

    private static KeyRecord<byte[]> Serialize(Serialization serialization, object payload)
    {
        var serializer = serialization.FindSerializerFor(payload);
        var manifest = Serialization.ManifestFor(serializer, payload) ?? "";
        return new KeyRecord<byte[]>(
            serializer.ToBinary(payload),
            [
                Headers.Of(Headers.SerializerId, serializer.Identifier),
                Headers.Of(Headers.SerializerManifest, manifest),
            ]);
    }

    private T CallAkka<T>(Func<Serialization, T> call) =>
        _knownTypes is null ? call(system.Serialization) : _knownTypes.Restrict(call);
}
