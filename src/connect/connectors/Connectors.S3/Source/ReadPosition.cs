namespace Milena.Connectors.S3;

/// <summary>How far the objects of one partition in one folder have been read. It is the source offset.</summary>
/// <param name="Object">The offset in the name of the object that was read last.</param>
/// <param name="Next">
/// <paramref name="Object"/> plus the number of records read. A record's offset is estimated as its object's offset
/// plus its index, which never exceeds its real offset. A record whose estimate is below this value has been read, even
/// if the sink wrote it into a second object after a crash.
/// </param>
/// <param name="Written">
/// The latest modification time among the fully read objects, in milliseconds. If one of them now has a later time, it
/// was replaced.
/// </param>
/// <param name="IsDone">Whether <paramref name="Object"/> is read to its end.</param>
internal sealed record ReadPosition(long Object, long Next, long Written, bool IsDone)
{
    public static readonly ReadPosition Start = new(Object: 0, Next: 0, Written: 0, IsDone: false)
    {
        Ranges = ReadRanges.None,
    };

    private const string SeriesName = "objects";

    /// <summary>
    /// The real offsets that were read. Null after an object without <see cref="ObjectOffsets"/>, and in the offsets
    /// of users. <see cref="Next"/> decides then.
    /// </summary>
    public ReadRanges? Ranges { get; init; }

    /// <summary>Whether an object has begun after <see cref="Next"/>. Counting records is then unreliable.</summary>
    public bool HasSeenGap { get; init; }

    public static Dictionary<string, object?> CreateSourcePartition(string series) => new() { [SeriesName] = series };

    /// <exception cref="ConnectException">The offset is not valid for this connector.</exception>
    public static ReadPosition FromOffset(IReadOnlyDictionary<string, object?>? offset)
    {
        if (offset is null)
        {
            return Start;
        }

        var start = GetField<long>("object", fallback: null);
        if (start < 0)
        {
            throw CreateError();
        }

        ReadRanges? ranges = null;
        if (offset.ContainsKey("end"))
        {
            ranges = ReadRanges.TryParse(GetField<long>("end", fallback: null), GetField<string>("gaps", fallback: ""))
                ?? throw CreateError();
        }

        return new ReadPosition(
            Object: start,
            Next: GetField<long>("offset", fallback: start),
            Written: GetField<long>("written", fallback: 0L),
            IsDone: GetField<bool>("done", fallback: false))
        {
            Ranges = ranges,
            HasSeenGap = GetField<bool>("gap_seen", fallback: false),
        };

        T GetField<T>(string name, object? fallback)
        {
            if (offset.GetValueOrDefault(name, fallback) is not T value)
            {
                throw CreateError();
            }

            return value;
        }

        static ConnectException CreateError() =>
            new("""An offset names the object to begin with by the number in its name, such as {"object": 1000}.""");
    }

    /// <exception cref="ConnectException">The partition or the offset is invalid.</exception>
    public static void Check(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (offset is null)
        {
            return;
        }

        if (partition.Count != 1 || partition.GetValueOrDefault(SeriesName) is not string)
        {
            throw new ConnectException(
                $$"""A partition is what its objects' names begin with, such as {"{{SeriesName}}": "topics/orders/partition=0/orders+0+"}.""");
        }

        _ = FromOffset(offset);
    }

    /// <summary>Whether the object may have records that are not read yet.</summary>
    public bool HasUnreadRecordsIn(SinkObject stored)
    {
        var isPartlyRead = stored.Offset == Object && !IsDone;
        var wasReplaced = Written > 0 && stored.Written > Written;
        var beginsInGap = Ranges?.Covers(stored.Offset, stored.Offset) == false;
        return stored.Offset > Object || isPartlyRead || wasReplaced || beginsInGap;
    }

    /// <summary>The position at the start of an object, which remembers a gap before it.</summary>
    public ReadPosition NoteGapBefore(SinkObject stored) =>
        IsDone && stored.Offset > Next ? this with { HasSeenGap = true } : this;

    /// <summary>The position at the end of an object.</summary>
    public ReadPosition AdvancePast(SinkObject stored) => this with
    {
        Object = Math.Max(Object, stored.Offset),
        Written = Math.Max(Written, stored.Written),
        IsDone = IsDone || stored.Offset >= Object,
    };

    public Dictionary<string, object?> ToOffset()
    {
        var offset = new Dictionary<string, object?>
        {
            ["object"] = Object,
            ["offset"] = Next,
            ["written"] = Written,
            ["done"] = IsDone,
        };
        if (Ranges is not null)
        {
            offset["end"] = Ranges.End;
            offset["gaps"] = Ranges.GapsText;
        }

        if (HasSeenGap)
        {
            offset["gap_seen"] = true;
        }

        return offset;
    }
}
