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

    /// <summary>Null for all.</summary>
    public IReadOnlyCollection<int>? Partitions { get; init; }

    public RecordFilter Filter { get; init; } = RecordFilter.None;

    /// <summary>What the keys are. <see cref="PartFormat.Automatic"/> decides for each record.</summary>
    public PartFormat KeyFormat { get; init; }

    /// <summary>As <see cref="KeyFormat"/>.</summary>
    public PartFormat ValueFormat { get; init; }

    /// <summary>The most records to return.</summary>
    public int MaxRecords { get; init; } = 50;

    /// <summary>A search also ends when the records that it returns have this size.</summary>
    public long MaxBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// Whether a search may leave out where records of its condition are unlikely. <see cref="RecordPage.Guess"/> then
    /// says so. If the likely places have no such record, the search reads all.
    /// </summary>
    public bool MayGuess { get; init; }

    /// <summary>Keys, values and headers are cut to this many characters, after the filter was applied.</summary>
    public int MaxText { get; init; } = int.MaxValue;

    /// <summary>Where an earlier search ended (<see cref="RecordPage.Next"/>), for the records that follow.</summary>
    public IReadOnlyDictionary<int, long>? From { get; init; }

    internal bool IsEnough(int records, long bytes) => records >= MaxRecords || bytes >= MaxBytes;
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

/// <summary>What a search has left out, although records that fit can lie there.</summary>
[Flags]
public enum SearchGuess
{
    None = 0,

    /// <summary>
    /// Partitions that have the key only if partitions were added, or if a producer chooses them in its own way.
    /// </summary>
    Key = 1,

    /// <summary>What follows the first record that is too new. Records that were written late may lie there.</summary>
    Time = 2,
}

/// <summary>What a search has done until now.</summary>
/// <param name="Records">How many it has read.</param>
/// <param name="Bytes">The size of their keys, values and headers.</param>
/// <param name="Share">The part of its offsets that it has passed, from 0 to 1.</param>
/// <param name="Found">The records found so far. Their order is final only in the <see cref="RecordPage"/>.</param>
public sealed record SearchProgress(
    long Records, long Bytes, double Share, TimeSpan Elapsed, IReadOnlyList<ShownRecord> Found);

/// <param name="Next">The offset at which a further search continues, for each partition.</param>
/// <param name="Unavailable">Partitions that do not respond. The others were read.</param>
public sealed record RecordPage(
    SearchProgress Progress,
    SearchEnd End,
    IReadOnlyDictionary<int, long> Next,
    IReadOnlyList<int> Unavailable,
    SearchGuess Guess)
{
    /// <summary>
    /// In the order of time as far as it is known: records of one partition keep the order of their offsets.
    /// </summary>
    public IReadOnlyList<ShownRecord> Records => Progress.Found;
}
