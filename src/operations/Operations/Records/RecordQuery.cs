namespace Milena.Operations.Records;

/// <summary>Where reading begins.</summary>
public enum RecordStart
{
    /// <summary>The last records of all partitions, the newest first.</summary>
    Newest,

    Oldest,

    /// <summary>The same offset in every partition that is read.</summary>
    Offset,

    Time,
}

/// <summary>Which records of a topic are wanted.</summary>
public sealed record RecordQuery(string Topic)
{
    public RecordStart Start { get; init; }

    /// <summary>For <see cref="RecordStart.Offset"/>.</summary>
    public long Offset { get; init; }

    /// <summary>For <see cref="RecordStart.Time"/>.</summary>
    public DateTimeOffset Time { get; init; }

    /// <summary>The partitions to read; null for all.</summary>
    public IReadOnlyCollection<int>? Partitions { get; init; }

    public RecordFilter Filter { get; init; } = RecordFilter.None;

    /// <summary>
    /// Whether aborted records are left out, and a partition ends at its first open transaction. The reader reports
    /// what lies behind that as an <see cref="UnstableRange"/>.
    /// </summary>
    public bool ReadCommitted { get; init; } = true;

    /// <summary>The format of keys. <see cref="PartFormat.Automatic"/> detects it for each record.</summary>
    public PartFormat KeyFormat { get; init; }

    /// <summary>The format of values. <see cref="PartFormat.Automatic"/> detects it for each record.</summary>
    public PartFormat ValueFormat { get; init; }

    /// <summary>The maximum number of records to return.</summary>
    public int MaxRecords { get; init; } = 50;

    /// <summary>A search also ends when the records that it returns have this size.</summary>
    public long MaxBytes { get; init; } = long.MaxValue;

    /// <summary>Keys, values and headers are cut to this many characters, after the filter was applied.</summary>
    public int MaxText { get; init; } = int.MaxValue;

    /// <summary>Where an earlier search ended (<see cref="RecordPage.Next"/>), for the records that follow.</summary>
    public IReadOnlyDictionary<int, long>? From { get; init; }

    internal bool IsLimitReached(int records, long bytes) => records >= MaxRecords || bytes >= MaxBytes;
}

/// <summary>Why a search ended.</summary>
public enum SearchEnd
{
    /// <summary>There is nothing more to search.</summary>
    Complete,

    /// <summary><see cref="RecordQuery.MaxRecords"/> or <see cref="RecordQuery.MaxBytes"/> were found.</summary>
    Enough,

    Stopped,
}

/// <summary>The progress of a search.</summary>
/// <param name="Records">The number of records read.</param>
/// <param name="Bytes">The size of their keys, values and headers.</param>
/// <param name="Share">The fraction of the offsets that has been searched, from 0 to 1.</param>
/// <param name="Found">The records found so far. Their order is final only in the <see cref="RecordPage"/>.</param>
public sealed record SearchProgress(
    long Records, long Bytes, double Share, TimeSpan Elapsed, IReadOnlyList<ShownRecord> Found);

/// <param name="Next">The offset at which a further search continues, for each partition.</param>
/// <param name="Unavailable">Partitions that do not respond. The others were read.</param>
/// <param name="Unstable">The wanted offsets that open transactions kept the search from reading.</param>
public sealed record RecordPage(
    SearchProgress Progress,
    SearchEnd End,
    IReadOnlyDictionary<int, long> Next,
    IReadOnlyList<int> Unavailable,
    IReadOnlyList<UnstableRange> Unstable)
{
    /// <summary>
    /// The records, merged by timestamp across partitions. Records of the same partition stay in offset order.
    /// </summary>
    public IReadOnlyList<ShownRecord> Records => Progress.Found;
}
