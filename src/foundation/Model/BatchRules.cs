namespace Milena.Model;

/// <summary>What a topic's settings and the sender's role demand of a batch.</summary>
public readonly record struct BatchRules()
{
    /// <summary><c>max.message.bytes</c>, header included; also checked after recompression.</summary>
    public int MaxMessageBytes { get; init; } = int.MaxValue;

    /// <summary>The topic is compacted, so that every record needs a key.</summary>
    public bool Compacted { get; init; }

    /// <summary>The topic's <c>message.timestamp.type</c>.</summary>
    public TimestampType TimestampType { get; init; }

    /// <summary>UTC milliseconds; the broker's clock when the request came.</summary>
    public required long NowMs { get; init; }

    /// <summary>How many milliseconds a record's timestamp may lie before <see cref="NowMs"/>.</summary>
    public long TimestampBeforeMaxMs { get; init; } = long.MaxValue;

    /// <summary>How many milliseconds a record's timestamp may lie after <see cref="NowMs"/>.</summary>
    public long TimestampAfterMaxMs { get; init; } = TimeSpan.MillisecondsPerHour;

    /// <summary>The topic's <c>compression.type</c>; null is <c>producer</c>, which keeps the sender's.</summary>
    public CompressionCodec? TargetCodec { get; init; }

    /// <summary>Null is the target codec's default.</summary>
    public int? CompressionLevel { get; init; }

    /// <summary>Coordinators write control batches and their own sequences; clients may not.</summary>
    public bool FromCoordinator { get; init; }

    /// <summary>
    /// Whether the batch is copied from another log with its original offsets. It may then have a nonzero base offset,
    /// gaps between offsets, or no records at all.
    /// </summary>
    public bool KeepsOffsets { get; init; }

    /// <summary>An additional, topic-specific check of each record; null for none.</summary>
    public IRecordCheck? RecordCheck { get; init; }

    /// <summary>
    /// Bytes that a compressed batch may unpack to; 0 is <see cref="Compression.DecompressedBound"/>.
    /// </summary>
    public int MaxDecompressedBytes { get; init; }
}

/// <summary>A condition that every record of a batch has to meet, beyond Kafka's own.</summary>
public interface IRecordCheck
{
    /// <summary>Checks one record.</summary>
    /// <returns>What is wrong with the record, in a sentence for the client; null where nothing is.</returns>
    string? FindProblem(in RecordView record);
}

/// <summary>One refused record of a batch, for Produce v8 and up (KIP-467).</summary>
internal readonly record struct RecordError(int BatchIndex, string Message);

/// <summary>What <see cref="BatchValidator"/> found.</summary>
internal readonly struct BatchValidation
{
    /// <summary>Why the batch is refused; <see cref="ErrorCode.None"/> if it is valid.</summary>
    public ErrorCode Error { get; init; }

    /// <summary>A sentence for the client; null without an error.</summary>
    public string? Message { get; init; }

    /// <summary>Null unless individual records caused the error.</summary>
    public IReadOnlyList<RecordError>? RecordErrors { get; init; }

    /// <summary>The latest timestamp in the batch, in UTC milliseconds since 1970.</summary>
    public long MaxTimestamp { get; init; }

    /// <summary>
    /// The offset delta of the first record with the maximum timestamp; of the last record for LogAppendTime.
    /// </summary>
    public int OffsetDeltaOfMaxTimestamp { get; init; }

    /// <summary>The number of records in the batch.</summary>
    public int RecordCount { get; init; }

    /// <summary>The batch to store instead, when it was recompressed. The receiver disposes it.</summary>
    public PooledBytes? Replacement { get; init; }

    /// <summary>Whether the batch may be stored.</summary>
    public bool IsValid => Error == ErrorCode.None;
}
