using System.Buffers;
using Milena.Client;

namespace Milena.Akka.Persistence.Storage;

/// <summary>A type that the application has added to the options, with its serde.</summary>
internal abstract class NamedType
{
    public static NamedType Json(Type type, string name) => (NamedType)Activator.CreateInstance(typeof(NamedType<>).MakeGenericType(type), name)!;

    public abstract ValueTask<KeyRecord<byte[]>> WriteAsync(object payload, string topic, CancellationToken cancellation);

    public abstract ValueTask<object?> ReadAsync(byte[] bytes, RecordPart part, CancellationToken cancellation);
}

internal sealed class NamedType<T>(string name, ISerde<T> serde) : NamedType
{
    public NamedType(string name)
        : this(name, Serdes.Json<T>())
    {
    }

    public override async ValueTask<KeyRecord<byte[]>> WriteAsync(object payload, string topic, CancellationToken cancellation)
    {
        var part = new RecordPart(topic, isKey: false, [Headers.Of(Headers.TypeName, name)]);
        var bytes = new ArrayBufferWriter<byte>();
        if (serde is IRecordSerde<T> ofRecord)
        {
            await ofRecord.PrepareToWriteAsync((T)payload, part, cancellation).ConfigureAwait(false);
            ofRecord.Write((T)payload, bytes, ref part);
        }
        else
        {
            serde.Write((T)payload, bytes);
        }

        return new KeyRecord<byte[]>(bytes.WrittenSpan.ToArray(), part.Headers);
    }

    public override async ValueTask<object?> ReadAsync(byte[] bytes, RecordPart part, CancellationToken cancellation) =>
        await serde.ReadAsync(bytes, part, cancellation).ConfigureAwait(false);
}
