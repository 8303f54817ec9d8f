using System.Text;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Milena.Client;

namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// An event as a record: the key is its persistence id, the value is the event itself, and all else is in
/// <see cref="Headers"/>.
/// </summary>
internal readonly struct StoredEvent(ConsumedRecord<string, byte[]> record)
{
    public string PersistenceId => record.Key ?? throw CreateMalformedEventError("a key");

    public long SequenceNr =>
        record.Headers.GetNumber(Headers.SequenceNr)
        ?? throw CreateMalformedEventError($"the header {Headers.SequenceNr}");

    public long Version => record.Offset;

    public bool IsFirst => record.Headers.GetText(Headers.First) is not null;

    public IEnumerable<string> Tags =>
        record.Headers.Where(header => header.Key == Headers.Tag)
            .Select(header => Encoding.UTF8.GetString(header.Value ?? []));

    public static object GetPayload(IPersistentRepresentation persistent) =>
        persistent.Payload is Tagged tagged ? tagged.Payload : persistent.Payload;

    public static KeyRecord<byte[]> Serialize(IPersistentRepresentation persistent, string topic, Payloads payloads)
    {
        var tags = persistent.Payload is Tagged tagged ? tagged.Tags : null;
        var record = payloads.Write(GetPayload(persistent), topic);
        List<KeyValuePair<string, byte[]?>> headers =
        [
            Headers.Of(Headers.SequenceNr, persistent.SequenceNr),
            .. record.Headers!,
            Headers.Of(Headers.Writer, persistent.WriterGuid ?? ""),
            .. tags?.Order(StringComparer.Ordinal).Select(tag => Headers.Of(Headers.Tag, tag)) ?? [],
        ];
        if (!string.IsNullOrEmpty(persistent.Manifest))
        {
            headers.Add(Headers.Of(Headers.AdapterManifest, persistent.Manifest));
        }

        return record with { Headers = headers };
    }

    public async ValueTask<IPersistentRepresentation> DeserializeAsync(
        Payloads payloads, CancellationToken cancellation) => new Persistent(
        await payloads.ReadAsync(record, cancellation).ConfigureAwait(false),
        SequenceNr,
        PersistenceId,
        record.Headers.GetText(Headers.AdapterManifest) ?? "",
        writerGuid: record.Headers.GetText(Headers.Writer) ?? "",
        timestamp: record.Timestamp.UtcTicks);

    private InvalidDataException CreateMalformedEventError(string missing) =>
        new($"The record at offset {record.Offset} of {record.TopicPartition} is no event of Akka.Persistence: it lacks {missing}.");
}
