using System.Buffers;
using Milena.Client;

namespace Milena.Akka.Persistence.Storage;

/// <summary>A type that the application has added to the options, with its serde.</summary>
internal abstract class NamedType
{
    public static NamedType Json(Type type, string name, StoreWarnings warnings) =>
        (NamedType)Activator.CreateInstance(typeof(NamedType<>).MakeGenericType(type), name, warnings)!;

    public abstract ValueTask PrepareAsync(object payload, string topic, CancellationToken cancellation);

    public abstract KeyRecord<byte[]> Write(object payload, string topic);

    public abstract ValueTask<object?> ReadAsync(byte[] bytes, RecordPart part, CancellationToken cancellation);
}

internal sealed class NamedType<T>(string name, ISerde<T> serde) : NamedType
{
    public NamedType(string name, StoreWarnings warnings)
        : this(name, new PlainJson<T>(warnings))
    {
    }

    public override ValueTask PrepareAsync(object payload, string topic, CancellationToken cancellation)
    {
        if (serde is not IRecordSerde<T> recordSerde)
        {
            return ValueTask.CompletedTask;
        }

        return recordSerde.PrepareToWriteAsync((T)payload, CreateValuePart(topic), cancellation);
    }

    public override KeyRecord<byte[]> Write(object payload, string topic)
    {
        var part = CreateValuePart(topic);
        var bytes = new ArrayBufferWriter<byte>();
        if (serde is IRecordSerde<T> recordSerde)
        {
            recordSerde.Write((T)payload, bytes, ref part);
        }
        else
        {
            serde.Write((T)payload, bytes);
        }

        return new KeyRecord<byte[]>(bytes.WrittenSpan.ToArray(), part.Headers);
    }

    public override async ValueTask<object?> ReadAsync(byte[] bytes, RecordPart part, CancellationToken cancellation) =>
        await serde.ReadAsync(bytes, part, cancellation).ConfigureAwait(false);

    private RecordPart CreateValuePart(string topic) => new(topic, isKey: false, [Headers.Of(Headers.TypeName, name)]);
}
