using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Transactions;

/// <summary>A record that a transaction writes when it commits.</summary>
internal sealed record PendingRecord(string Topic, byte[]? Key, byte[]? Value)
{
    /// <summary>The partition in which queries see a record that is not written yet.</summary>
    public const int NoPartition = -1;

    /// <summary>Null for the time of the commit.</summary>
    public long? TimestampMs { get; init; }

    public IReadOnlyList<KeyValuePair<string, byte[]?>> Headers { get; init; } = [];

    /// <summary>Whether the record is a table's row that no UPDATE has made from an earlier record.</summary>
    public bool IsInsertedRow { get; init; }

    /// <summary>Null if the record does not depend on the row that its key had.</summary>
    public RowClaim? Claim { get; init; }

    /// <summary>The record's place in its <see cref="WriteLog"/>.</summary>
    public long Position { get; init; }

    public long Bytes => (Key?.LongLength ?? 0) + (Value?.LongLength ?? 0)
        + Headers.Sum(header => (long)header.Key.Length + (header.Value?.Length ?? 0));

    public static PendingRecord Read(BinaryReader reader)
    {
        var position = reader.BaseStream.Position;
        var topic = reader.ReadString();
        var key = ReadBytes(reader);
        var value = ReadBytes(reader);
        long? timestampMs = reader.ReadBoolean() ? reader.ReadInt64() : null;
        var isInsertedRow = reader.ReadBoolean();
        var claim = reader.ReadBoolean() ? ReadClaim(reader) : null;
        var headers = new KeyValuePair<string, byte[]?>[reader.Read7BitEncodedInt()];
        for (var i = 0; i < headers.Length; i++)
        {
            headers[i] = KeyValuePair.Create(reader.ReadString(), ReadBytes(reader));
        }

        return new PendingRecord(topic, key, value)
        {
            TimestampMs = timestampMs,
            IsInsertedRow = isInsertedRow,
            Claim = claim,
            Headers = headers,
            Position = position,
        };
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(Topic);
        WriteBytes(writer, Key);
        WriteBytes(writer, Value);
        writer.Write(TimestampMs is not null);
        if (TimestampMs is { } timestampMs)
        {
            writer.Write(timestampMs);
        }

        writer.Write(IsInsertedRow);
        writer.Write(Claim is not null);
        if (Claim is not null)
        {
            writer.Write(Claim.ReadIndex);
            writer.Write(Claim.Partition);
            writer.Write(Claim.MinTimestampMs);
        }

        writer.Write7BitEncodedInt(Headers.Count);
        foreach (var (name, value) in Headers)
        {
            writer.Write(name);
            WriteBytes(writer, value);
        }
    }

    /// <summary>The record as the transaction's own queries see it.</summary>
    public StoredRecord ToStoredRecord(long defaultTimestampMs) =>
        new(Key, Value, TimestampMs ?? defaultTimestampMs, Headers) { Partition = NoPartition, Offset = Position };

    private static RowClaim ReadClaim(BinaryReader reader) =>
        new(ReadIndex: reader.ReadInt32(), Partition: reader.ReadInt32(), MinTimestampMs: reader.ReadInt64());

    private static byte[]? ReadBytes(BinaryReader reader)
    {
        var length = reader.ReadInt32();
        return length < 0 ? null : reader.ReadBytes(length);
    }

    private static void WriteBytes(BinaryWriter writer, byte[]? bytes)
    {
        writer.Write(bytes?.Length ?? -1);
        writer.Write(bytes ?? []);
    }
}

/// <summary>Says that a record may be written only if its key has not changed since the transaction read it.</summary>
/// <param name="ReadIndex">The index in <see cref="SessionTransaction.TableReads"/> of the state that was read.</param>
/// <param name="Partition">Where the row lies, or where a new row goes.</param>
/// <param name="MinTimestampMs">
/// The timestamp that the record needs to prevail over the key's older records in other partitions.
/// </param>
internal sealed record RowClaim(int ReadIndex, int Partition, long MinTimestampMs);
