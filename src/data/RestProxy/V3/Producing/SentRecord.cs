using Milena.RestProxy.Records;

namespace Milena.RestProxy.V3.Producing;

/// <summary>A record that has been passed to the producer, or that was rejected before that.</summary>
/// <param name="Sending">The pending send. It must be awaited only once.</param>
/// <param name="Error">The reason for the rejection; null if the record was sent.</param>
internal readonly record struct SentRecord(
    ValueTask<RecordPosition> Sending, DateTimeOffset Timestamp, SentPart Key, SentPart Value, RejectedException? Error)
{
    public SentRecord(RejectedException error)
        : this(default, default, default, default, error)
    {
    }

    /// <summary>The bytes that it counts against the limit for records in flight.</summary>
    public int Bytes => Key.Size + Value.Size;
}

/// <summary>A key or value as it was sent.</summary>
/// <param name="Writer">The writer that serialized it, with format and schema; null if the part is absent.</param>
internal readonly record struct SentPart(DataWriter? Writer, int Size);
