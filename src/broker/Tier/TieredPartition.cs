using Milena.Storage;

namespace Milena.Tier;

/// <summary>
/// One partition's objects in the store, as its leader knows them in one leader epoch. Copies sealed segments, and
/// deletes objects that exceed retention.
/// </summary>
/// <remarks>Only one caller at a time may copy and delete. Any thread may read concurrently.</remarks>
public sealed partial class TieredPartition
{
    private readonly TierContext _context;
    private readonly string _folder;
    private readonly Action _onRecordsAvailable;
    private readonly TierTraffic _traffic;
    private readonly List<string> _namesToDelete = [];

    /// <summary>
    /// Stored names that are not in the map: leftovers of an interrupted leader, objects that later objects cover, and
    /// arrival marks.
    /// </summary>
    private readonly List<string> _unmappedNames;
    private readonly TierStart[] _startMarks;
    private readonly TierObject[] _listedObjects;
    private readonly TierArrivals _arrivals;
    private TierMap _map;
    private long _copiedTo;
    private volatile bool _isStale;

    /// <summary>The mark of the objects that retention has deleted, until it is in the store.</summary>
    private TierStart? _unwrittenExpiryMark;
    private TierStart? _writtenExpiryMark;

    private TieredPartition(
        TierContext context,
        string folder,
        string topic,
        int leaderEpoch,
        IReadOnlyList<StoredObject> stored,
        Action woken)
    {
        _context = context;
        _folder = folder;
        LeaderEpoch = leaderEpoch;
        _onRecordsAvailable = woken;
        _traffic = context.TrafficOf(topic);

        _startMarks = [.. TierStart.In(folder, stored)];
        var supersededMarks = _startMarks.Where(
            start => _startMarks.Any(other => other != start && other.Covers(start)));
        _namesToDelete.AddRange(supersededMarks.Select(start => start.Name(folder)));

        _givenUpEnds = [.. FindGivenUpEnds(folder, stored)];

        _listedObjects = [.. TierObject.In(folder, stored)];
        _arrivals = new TierArrivals(folder, stored);
        _map = TierMap.Of(_listedObjects, _startMarks);
        TailEndOffset = FindEndOffset(new LogTail(EndOffset: 0, LastEpoch: int.MinValue));
        ListedEndOffset = _map.Parts.Select(part => part.To)
            .Concat(_startMarks.Select(start => start.Offset))
            .DefaultIfEmpty()
            .Max();
        var mappedNames = _map.Parts
            .SelectMany(part => new[] { part.Object.RecordsName(folder), part.Object.IndexName(folder) })
            .ToHashSet();
        _unmappedNames =
        [
            .. stored.Select(storedObject => storedObject.Name).Where(name => !mappedNames.Contains(name)),
        ];
    }

    public int LeaderEpoch { get; }

    /// <summary>
    /// Everything below this offset is in the store and was verified by reading it back, or is deleted for good.
    /// Exclusive.
    /// </summary>
    public long CopiedTo => Volatile.Read(ref _copiedTo);

    /// <summary>
    /// Whether the store must be listed again: records were deleted, or an object could not be read, which another
    /// leader may have deleted.
    /// </summary>
    public bool IsStale => _isStale;

    public TierMap Map => Volatile.Read(ref _map);

    /// <summary>Lists a partition's objects in the store.</summary>
    /// <param name="log">The leader's local log.</param>
    /// <param name="woken">Called when records have arrived that <see cref="Read"/> could not return yet.</param>
    public static async Task<TieredPartition> OpenAsync(
        TierContext context,
        Guid topicId,
        int partition,
        int leaderEpoch,
        Log log,
        Action woken,
        CancellationToken cancellation)
    {
        var folder = TierObject.FolderOf(topicId, partition);
        var stored = await context.Store.ListAsync(folder, cancellation).ConfigureAwait(false);
        var tier = new TieredPartition(context, folder, log.TopicPartition.Topic, leaderEpoch, stored, woken);
        await tier.CompareWithLogAsync(log, cancellation).ConfigureAwait(false);
        return tier;
    }

    /// <summary>Marks the records below an offset as deleted, for everyone who lists the store from now on.</summary>
    public static Task WriteStartMarkAsync(
        TierContext context, Guid topicId, int partition, TierStart start, CancellationToken cancellation) =>
        context.Store.PutAsync(
            start.Name(TierObject.FolderOf(topicId, partition)), new MemoryStream([0], writable: false), cancellation);

    /// <summary>Whether the store had this mark, or one that covers it, when it was listed.</summary>
    public bool HasStartMark(TierStart start) =>
        start.Offset == 0 || Array.Exists(_startMarks, known => known.Covers(start));

    /// <summary>
    /// Sets <see cref="IsStale"/>. Retention then deletes no local segment, because the next listing may show that the
    /// segment's copy is missing.
    /// </summary>
    public void MarkStale() => _isStale = true;

    /// <summary>
    /// The first offset of the partition: in the store, or in the local log if the store has nothing before it.
    /// </summary>
    public long StartOffset(long localStart) => Map.FindContiguousStartOffset(localStart);

    /// <summary>Retention may delete local records below this offset.</summary>
    /// <remarks>
    /// While copying is disabled, records without a copy may be deleted too, but only after the older records in the
    /// store have expired. Otherwise the resulting offset gap would make those older records unreachable.
    /// </remarks>
    public long GetDeletableEndOffset(Log log)
    {
        if (!log.Settings.RemoteLogCopyDisable || ConflictOffset is not null)
        {
            return CopiedTo;
        }

        var hasOlderRecordsInStore = StartOffset(log.LogStartOffset) != log.LogStartOffset;
        return hasOlderRecordsInStore ? CopiedTo : long.MaxValue;
    }

    /// <summary>Copies the oldest closed segment that is not in the store yet.</summary>
    /// <param name="stableOffset">Records from this offset on are not committed, or may still be aborted.</param>
    /// <returns>False when there is none, copying is off, or there is a <see cref="ConflictOffset"/>.</returns>
    public async Task<bool> CopyNextAsync(Log log, long stableOffset, CancellationToken cancellation)
    {
        if (log.Settings.RemoteLogCopyDisable || ConflictOffset is not null)
        {
            return false;
        }

        var start = Math.Max(CopiedTo, log.LogStartOffset);
        using var slice = log.Read(start, stableOffset, int.MaxValue, atLeastOneBatch: true, out var info);
        // A damaged segment is copied after its repair. Followers delete what is copied, and may have the only intact
        // batches.
        if (slice is null || info.EndsAtDamage)
        {
            return false;
        }

        // Only a sealed segment whose records are all stable is copied.
        if (log.NextSegmentBase(info.Start.SegmentBaseOffset) is not { } end || end > stableOffset)
        {
            return false;
        }

        TierObject tierObject;
        try
        {
            // All transactions with records in this range have ended, so the list of aborted transactions is final.
            var index = TierIndex.Of(slice, log.AbortedTransactions(start, end), out var lastEpoch);
            var timestamp = index.Chunks.Max(chunk => chunk.Timestamp);
            if (timestamp < 0)
            {
                timestamp = _context.Time.GetUtcNow().ToUnixTimeMilliseconds();
            }

            tierObject = new TierObject(start, end, LeaderEpoch, lastEpoch, timestamp, slice.Length);
            await WriteArrivalMarkAsync(tierObject, slice.ArrivalMs, cancellation).ConfigureAwait(false);
            await UploadAndVerifyAsync(tierObject, slice, index, cancellation).ConfigureAwait(false);
        }
        catch
        {
            _traffic.RecordFailedCopy();
            throw;
        }

        _traffic.RecordCopy(slice.Length);
        Volatile.Write(ref _map, Map.With(tierObject, _startMarks));
        Volatile.Write(ref _copiedTo, end);
        TierEvents.Copied(_context.Logger, log.TopicPartition, start, end);
        return true;
    }

    /// <summary>Deletes the oldest objects that exceed <c>retention.ms</c> or <c>retention.bytes</c>.</summary>
    public async Task ExpireAsync(Log log, CancellationToken cancellation)
    {
        // The objects are the evidence of a conflict, and the operator may still want their records.
        if (ConflictOffset is not null)
        {
            return;
        }

        var settings = log.Settings;
        var nowMs = _context.ExpiryTime.GetUtcNow().ToUnixTimeMilliseconds();
        ExpireMappedObjects(log, settings, nowMs);
        ExpireUnmappedObjects(log, settings, nowMs);
        ExpireGiveUpMarks();
        // The end offset must stay in the store. Otherwise the deletions come first, because the store may be full.
        if (Map.Parts.Count == 0)
        {
            await WriteExpiryMarkAsync(cancellation).ConfigureAwait(false);
        }

        while (_namesToDelete.Count > 0)
        {
            await _context.Store.DeleteAsync(_namesToDelete[0], cancellation).ConfigureAwait(false);
            _namesToDelete.RemoveAt(0);
        }

        await WriteExpiryMarkAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Shows a partition that later loses its disks which objects were deleted on purpose.</summary>
    private async Task WriteExpiryMarkAsync(CancellationToken cancellation)
    {
        if (_unwrittenExpiryMark is not { } mark)
        {
            return;
        }

        await _context.Store.PutAsync(mark.Name(_folder), new MemoryStream([0], writable: false), cancellation)
            .ConfigureAwait(false);
        if (_writtenExpiryMark is { } earlier && earlier != mark && mark.Covers(earlier))
        {
            _namesToDelete.Add(earlier.Name(_folder));
        }

        _writtenExpiryMark = mark;
        _unwrittenExpiryMark = null;
    }

    /// <summary>Comes before the object, so that no leader finds the object without its mark.</summary>
    private async Task WriteArrivalMarkAsync(TierObject tierObject, long arrivalMs, CancellationToken cancellation)
    {
        var name = _arrivals.Add(tierObject, arrivalMs);
        if (!_unmappedNames.Contains(name))
        {
            _unmappedNames.Add(name);
        }

        await _context.Store.PutAsync(name, new MemoryStream([0], writable: false), cancellation).ConfigureAwait(false);
    }

    private bool IsTooOld(TierObject tierObject, LogSettings settings, long nowMs)
    {
        var startMs = settings.GetRetentionStartMs(tierObject.Timestamp, _arrivals.GetArrivalMs(tierObject));
        return settings.RetentionMs >= 0 && nowMs - startMs > settings.RetentionMs;
    }

    private long MeasurePartitionBytes(Log log)
    {
        var copiedBytes = Map.Parts.Where(part => part.From < CopiedTo).Sum(part => part.Bytes);
        var localOnlyBytes = log.BytesBetween(Math.Max(CopiedTo, log.LogStartOffset), log.LogEndOffset);
        return copiedBytes + localOnlyBytes;
    }

    private void ExpireMappedObjects(Log log, LogSettings settings, long nowMs)
    {
        var hasSizeLimit = settings.RetentionBytes >= 0;
        var excessBytes = hasSizeLimit ? MeasurePartitionBytes(log) - settings.RetentionBytes : 0;
        foreach (var part in Map.Parts)
        {
            var exceedsSizeLimit = hasSizeLimit && excessBytes >= part.Bytes;
            if (!IsTooOld(part.Object, settings, nowMs) && !exceedsSizeLimit)
            {
                break;
            }

            excessBytes -= part.Bytes;

            // Update the map first, so that readers stop using the object. Delete the index before the records, so that
            // after a crash the object is either complete or ignored.
            Volatile.Write(ref _map, Map.Without(part));
            if (!Map.Has(part.Object))
            {
                _namesToDelete.AddRange([part.Object.IndexName(_folder), part.Object.RecordsName(_folder)]);
            }

            // A log can tell by its own timestamps that records were too old, but not that they exceeded the size.
            if (Map.Parts.Count == 0 || exceedsSizeLimit)
            {
                // With the object's epoch, the mark hides no later records that reuse its offsets.
                _unwrittenExpiryMark = new TierStart(part.To, part.Object.LeaderEpoch);
            }

            TierEvents.Expired(_context.Logger, log.TopicPartition, part.From, part.To);
        }
    }

    // Delete objects outside the map only when they have expired or start below the first record of both disk and
    // store. Before that, a leader that was just replaced may still be writing one.
    private void ExpireUnmappedObjects(Log log, LogSettings settings, long nowMs)
    {
        var startOffset = log.LogStartOffset;
        if (Map.Parts is [var firstPart, ..])
        {
            startOffset = Math.Min(startOffset, firstPart.From);
        }

        var obsoleteNames = _unmappedNames.Where(IsObsolete).ToList();
        _namesToDelete.AddRange(obsoleteNames);
        _unmappedNames.RemoveAll(obsoleteNames.Contains);
        foreach (var name in obsoleteNames)
        {
            _arrivals.Remove(TierObject.TryParse(_folder, name)!);
        }

        bool IsObsolete(string name)
        {
            if (TierObject.TryParse(_folder, name) is not { } tierObject)
            {
                return false;
            }

            // DeleteRecords can move the start offset into an object that was completed since the store was listed.
            // The next listing relies on the object's upper part, so it stays until other objects hold that part.
            var isBelowStart = tierObject.Start < startOffset && tierObject.End <= Math.Max(startOffset, CopiedTo);
            var hasExpired = IsTooOld(tierObject, settings, nowMs) || isBelowStart;
            return hasExpired && !Map.Has(tierObject);
        }
    }

    /// <summary>Completes when records and index are in the store, and were read back from there.</summary>
    /// <remarks>
    /// An intact object from an earlier attempt is kept even if that attempt's response was lost, because the next
    /// leader may already rely on it. For the same reason nothing is deleted here: the store could carry out the
    /// deletion late. An index proves that the records were read back before it was written, and all attempts write the
    /// same bytes.
    /// </remarks>
    private async Task UploadAndVerifyAsync(
        TierObject tierObject, LogSlice slice, TierIndex index, CancellationToken cancellation)
    {
        var hasIntactRecords = await IsStoredIntactAsync(VerifyRecordsAsync).ConfigureAwait(false);
        if (!hasIntactRecords)
        {
            _context.CopyLimit?.Record(slice.Length);
            await _context.Store.PutAsync(tierObject.RecordsName(_folder), new SliceStream(slice), cancellation)
                .ConfigureAwait(false);
            await VerifyRecordsAsync().ConfigureAwait(false);
        }

        var hasIntactIndex =
            await IsStoredIntactAsync(() => ReadIndexAsync(tierObject, cancellation)).ConfigureAwait(false);
        if (!hasIntactIndex)
        {
            await _context.Store.PutAsync(
                tierObject.IndexName(_folder), new MemoryStream(index.Write(), writable: false), cancellation)
                .ConfigureAwait(false);
            await ReadIndexAsync(tierObject, cancellation).ConfigureAwait(false);
        }

        async Task VerifyRecordsAsync()
        {
            foreach (var chunk in index.Chunks)
            {
                await ReadChunkAsync(tierObject.RecordsName(_folder), chunk, cancellation).ConfigureAwait(false);
            }
        }
    }

    private static async Task<bool> IsStoredIntactAsync(Func<Task> read)
    {
        try
        {
            await read().ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is FileNotFoundException or InvalidDataException)
        {
            return false;
        }
    }
}
