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

/// <summary>Which records of a topic are wanted, and how much may be read to find them.</summary>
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

    /// <summary>A search ends after it has read this much.</summary>
    public long MaxBytes { get; init; } = 256 << 20;

    /// <summary>A search ends after this time.</summary>
    public TimeSpan MaxTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Keys, values and headers are cut to this many characters, after the filter was applied.</summary>
    public int MaxText { get; init; } = int.MaxValue;

    /// <summary>Where an earlier search ended (<see cref="RecordPage.Next"/>), for the records that follow.</summary>
    public IReadOnlyDictionary<int, long>? From { get; init; }
}

/// <summary>Why a search ended.</summary>
public enum SearchEnd
{
    /// <summary>There is nothing more to search.</summary>
    Complete,

    /// <summary><see cref="RecordQuery.MaxRecords"/> were found.</summary>
    Records,

    /// <summary><see cref="RecordQuery.MaxBytes"/> were read.</summary>
    Bytes,

    /// <summary><see cref="RecordQuery.MaxTime"/> has passed.</summary>
    Time,
}

/// <summary>What a search has done until now.</summary>
/// <param name="Records">How many it has read.</param>
/// <param name="Bytes">The size of their keys, values and headers.</param>
/// <param name="Reached">The time of the record that was read last in the search's direction; null before the first.</param>
public sealed record SearchProgress(long Records, long Bytes, int Found, DateTimeOffset? Reached);

/// <param name="Records">In the order of time as far as it is known: records of one partition keep the order of their offsets.</param>
/// <param name="Next">The offset at which a further search continues, for each partition.</param>
/// <param name="Unavailable">Partitions that do not answer. The others were read.</param>
public sealed record RecordPage(
    IReadOnlyList<ShownRecord> Records, SearchProgress Progress, SearchEnd End, IReadOnlyDictionary<int, long> Next, IReadOnlyList<int> Unavailable);
