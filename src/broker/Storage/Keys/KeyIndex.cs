using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// Finds the offsets of a key's records in one log. The index is built by reading the log, not by the append path, and
/// can always be rebuilt.
/// </summary>
/// <remarks>
/// The newest entries are in a <see cref="KeyTable"/>, and older ones in sorted files (<see cref="KeyRun"/>). It covers
/// uncommitted and aborted records too, which the caller must filter. Lookups are thread-safe. One thread at a time may
/// call <see cref="Advance"/>, <see cref="AddTiered"/> and <see cref="Delete"/>; a second may call <see cref="Merge"/>.
/// <para>
/// A lookup that returns false could not be answered: the index is not loaded, is damaged, or is behind.
/// <see cref="Advance"/> fixes that.
/// </para>
/// </remarks>
public sealed class KeyIndex
{
    /// <summary>Requests stop adding to the table at this size, and wait for a flush.</summary>
    private const int MaxTableEntries = 1 << 17;

    /// <summary>A request catches up by itself only if the index lacks at most this many offsets.</summary>
    private const int MaxInlineOffsets = 1 << 15;

    /// <summary>A request stops catching up once it has read this many bytes.</summary>
    private const int MaxInlineBytes = 4 << 20;

    /// <summary>A table is flushed once it covers this many bytes, because a restart reads them again.</summary>
    private const int MaxTableLogBytes = 64 << 20;

    /// <summary>A table that is <see cref="IdleTableMs"/> old is flushed once it covers this many bytes.</summary>
    private const int IdleTableLogBytes = 1 << 20;
    private const int IdleTableMs = 60_000;
    private const int ChunkBytes = 256 << 10;

    private readonly Lock _lock = new();
    private readonly Log _log;
    private readonly KeyFiles _files;
    private KeyRun[] _runs = [];

    /// <summary>The table that is being written to a run. It no longer changes.</summary>
    private KeyTable? _frozenTable;

    /// <summary>Null while the index is not loaded.</summary>
    private KeyTable? _table;
    private KeyRun? _damagedRun;
    private int _truncations;

    internal KeyIndex(Log log)
    {
        _log = log;
        _files = new KeyFiles(log);
    }

    /// <summary>The offset up to which the log is indexed; -1 while the index is not loaded. Exclusive.</summary>
    public long EndOffset
    {
        get
        {
            lock (_lock)
            {
                return IsLoaded ? _table!.Range.To : -1;
            }
        }
    }

    /// <summary>Whether <see cref="Merge"/> has work.</summary>
    public bool IsMergeDue => KeyMerge.ChooseRunsToMerge(Volatile.Read(ref _runs), _log.HighWatermark).Length > 0;

    private bool IsLoaded => _table is not null && _truncations == _log.Segments.Truncations;

    private long StartOffset => _runs.Length > 0 ? _runs[0].Range.From : InMemoryStartOffset;

    private long InMemoryStartOffset => (_frozenTable ?? _table!).Range.From;

    // Lookups

    /// <summary>Indexes the log up to an offset, if that is little work.</summary>
    /// <param name="start">The first offset that the index must cover.</param>
    /// <returns>
    /// The index's end offset, which is at least <paramref name="end"/>; -1 if it could not catch up.
    /// </returns>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    public long TryCatchUp(long start, long end)
    {
        lock (_lock)
        {
            if (!IsLoaded || StartOffset > start || !TryCatchUpInline(end))
            {
                return -1;
            }

            return _table!.Range.To;
        }
    }

    /// <summary>Finds the last entry of a hash below an offset, up to which the log must have been indexed.</summary>
    /// <param name="start">Entries below it may be missing.</param>
    public bool TryFindLast(KeyHash hash, long start, long below, out KeyEntry? entry)
    {
        while (true)
        {
            KeyRun[] runs;
            entry = null;
            lock (_lock)
            {
                if (!CoversRange(start, below))
                {
                    return false;
                }

                entry = _table!.FindLast(hash, below) ?? _frozenTable?.FindLast(hash, below);
                runs = _runs;
            }
            try
            {
                for (var i = runs.Length - 1; entry is null && i >= 0; i--)
                {
                    if (runs[i].Range.To <= start)
                    {
                        break;
                    }

                    entry = runs[i].FindLast(hash, below);
                }

                return true;
            }
            catch (Exception error) when (error is KeyRunDamagedException or ObjectDisposedException)
            {
                HandleUnreadableRun(error);
            }
        }
    }

    /// <summary>Finds the first entries of a hash in a range of offsets, which must have been indexed.</summary>
    public bool TryCollect(KeyHash hash, long from, long below, int maxCount, out List<KeyEntry> entries)
    {
        while (true)
        {
            KeyRun[] runs;
            List<KeyEntry> entriesInMemory = [];
            entries = [];
            lock (_lock)
            {
                if (!CoversRange(from, below))
                {
                    return false;
                }

                _frozenTable?.Collect(hash, from, entriesInMemory);
                _table!.Collect(hash, from, entriesInMemory);
                runs = _runs;
            }
            try
            {
                foreach (var run in runs)
                {
                    run.Collect(hash, from, maxCount, entries);
                }

                entries.AddRange(entriesInMemory.Take(maxCount - entries.Count));
                entries.RemoveAll(entry => entry.Offset >= below);
                return true;
            }
            catch (Exception error) when (error is KeyRunDamagedException or ObjectDisposedException)
            {
                HandleUnreadableRun(error);
            }
        }
    }

    /// <summary>
    /// Returns true only if the hash certainly has no entry from the offset to the log's end. It never reads a run
    /// file, so the log's writer can call it.
    /// </summary>
    /// <param name="onlyTransactional">Whether only records of transactions count.</param>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    public bool HasNoEntrySince(KeyHash hash, long offset, bool onlyTransactional = false)
    {
        lock (_lock)
        {
            if (!IsLoaded || InMemoryStartOffset > offset || !TryCatchUpInline(_log.LogEndOffset))
            {
                return false;
            }

            if (_table!.HasEntryFrom(hash, offset, onlyTransactional))
            {
                return false;
            }

            return _frozenTable is null || !_frozenTable.HasEntryFrom(hash, offset, onlyTransactional);
        }
    }

    /// <summary>Below this offset, compaction has left only the last committed record of each key.</summary>
    public long CleanedOffset => _log.Compaction.StoredCleanedOffset;

    // Maintenance

    /// <summary>Whether <see cref="Advance"/> has work.</summary>
    public bool NeedsAdvance(long start, long keepFrom, int flushEntries)
    {
        lock (_lock)
        {
            var hasObsoleteRun = _runs.Length > 0 && _runs[0].Range.To <= keepFrom;
            return !CoversRange(start, _log.LogEndOffset) || IsFlushDue(flushEntries) || hasObsoleteRun;
        }
    }

    /// <summary>Whether the entries in memory should go to disk.</summary>
    public bool IsFlushDue(int flushEntries)
    {
        lock (_lock)
        {
            if (!IsLoaded)
            {
                return false;
            }

            var table = _table!;
            var isFull = table.Count >= flushEntries || table.LogBytes >= MaxTableLogBytes;
            if (_frozenTable is not null || isFull)
            {
                return true;
            }

            var isIdle = table.LogBytes >= IdleTableLogBytes
                && _log.Environment.MonotonicMs - table.CreatedMs >= IdleTableMs;
            return isIdle || MustFlushBeforeTiering(table);
        }
    }

    /// <summary>
    /// Loads the index if needed, indexes new records, and writes at most one run. Blocks on the disk.
    /// </summary>
    /// <param name="start">
    /// The first offset that the index must cover. Offsets below the local log are added by <see cref="AddTiered"/>.
    /// </param>
    /// <param name="keepFrom">Runs below it are deleted.</param>
    /// <param name="flushEntries">How many entries may stay in memory.</param>
    /// <returns>True if a run was written, and more may be left to do.</returns>
    /// <exception cref="IOException">
    /// A file cannot be read or written. The index stays correct, but falls behind.
    /// </exception>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    /// <exception cref="ObjectDisposedException">The log is closed.</exception>
    public bool Advance(long start, long keepFrom, int flushEntries, CancellationToken cancellationToken)
    {
        if (EndOffset < 0)
        {
            LoadRuns(start);
        }

        KeyRun[] obsoleteRuns;
        lock (_lock)
        {
            if (!IsLoaded)
            {
                return true;
            }

            if (StartOffset > start || _table!.Range.To < start)
            {
                obsoleteRuns = _runs;
                _runs = [];
                _frozenTable = null;
                _table = new KeyTable(start, _log.Environment.MonotonicMs);
            }
            else
            {
                obsoleteRuns = [.. _runs.TakeWhile(run => run.Range.To <= keepFrom)];
                if (obsoleteRuns.Length > 0)
                {
                    _runs = _runs[obsoleteRuns.Length..];
                }
            }
        }
        _files.Delete(obsoleteRuns);

        var end = _log.LogEndOffset;
        while (!IsFlushDue(flushEntries))
        {
            cancellationToken.ThrowIfCancellationRequested();
            lock (_lock)
            {
                if (!IsLoaded || _table!.Range.To >= end)
                {
                    return false;
                }

                var bytesRead = IndexNextChunk();
                if (bytesRead < 0)
                {
                    return false;
                }
            }
        }
        FlushTable(cancellationToken);
        return true;
    }

    /// <summary>Adds batches from tiered storage, which were read at <see cref="EndOffset"/>.</summary>
    /// <param name="emptyUntil">If there are no batches: the offset at which the records continue.</param>
    public void AddTiered(long readAt, ReadOnlySpan<byte> batches, long emptyUntil)
    {
        lock (_lock)
        {
            if (!IsLoaded || _table!.Range.To != readAt)
            {
                return;
            }

            if (batches.IsEmpty)
            {
                _table.SkipTo(emptyUntil);
            }
            else
            {
                AddBatches(batches, KeyEntry.NoPosition);
            }
        }
    }

    /// <summary>
    /// Replaces some runs with one. Blocks on the disk for as long as that takes; lookups and flushes continue.
    /// </summary>
    /// <inheritdoc cref="Advance"/>
    public void Merge(long keepFrom, CancellationToken cancellationToken)
    {
        KeyRun[] runs;
        int truncations;
        lock (_lock)
        {
            runs = IsLoaded ? _runs : [];
            truncations = _truncations;
        }

        var parts = KeyMerge.ChooseRunsToMerge(runs, _log.HighWatermark);
        // Runs that are about to be deleted would leave a gap before a merged run that begins at keepFrom.
        if (parts.Length == 0 || runs[0].Range.To <= keepFrom)
        {
            return;
        }

        var range = parts[^1].Range with { From = Math.Max(parts[0].Range.From, keepFrom) };
        KeyRun merged;
        try
        {
            var cleanedOffset = CleanedOffset;
            var entries = KeyMerge.Merge(parts, keepFrom, cleanedOffset);
            if (parts[0] == runs[0])
            {
                // Only now is there no earlier entry of a retired key, which would become its last and stay for ever.
                entries = entries.Where(entry => !entry.RetiresKey || entry.Offset >= cleanedOffset);
            }

            merged = _files.Write(range, entries, parts.Sum(run => run.Count), truncations, cancellationToken);
        }
        catch (Exception error) when (error is KeyRunDamagedException or ObjectDisposedException)
        {
            HandleUnreadableRun(error);
            return;
        }

        if (TryReplaceRuns(parts, merged))
        {
            _files.Delete(parts);
        }
        else
        {
            _files.Delete([merged]);
        }
    }

    /// <summary>Removes the index, for a topic that no longer has one.</summary>
    public void Delete()
    {
        Close();
        _files.DeleteAll();
    }

    /// <summary>
    /// Forgets what is in memory, and closes the files. The next <see cref="Advance"/> loads them again, unless the log
    /// is closed.
    /// </summary>
    internal void Close()
    {
        lock (_lock)
        {
            foreach (var run in _runs)
            {
                run.Dispose();
            }

            _runs = [];
            _frozenTable = null;
            _table = null;
        }
    }

    private bool CoversRange(long start, long end) => IsLoaded && StartOffset <= start && _table!.Range.To >= end;

    // A follower cannot read a segment again once only tiered storage has it.
    private bool MustFlushBeforeTiering(KeyTable table)
    {
        if (!_log.Settings.RemoteStorageEnable || table.Range.To < _log.LogStartOffset || table.LogBytes <= 0)
        {
            return false;
        }

        return table.Range.From < _log.Segments.Active.BaseOffset && table.Range.To >= _log.Segments.Active.BaseOffset;
    }

    /// <returns>False if the index no longer has all the parts.</returns>
    private bool TryReplaceRuns(KeyRun[] parts, KeyRun merged)
    {
        lock (_lock)
        {
            var index = Array.IndexOf(_runs, parts[0]);
            if (index < 0 || !_runs.AsSpan(index).StartsWith(parts))
            {
                return false;
            }

            _runs = [.. _runs[..index], merged, .. _runs[(index + parts.Length)..]];
            return true;
        }
    }

    /// <summary>Unloads the index if a run is damaged. A disposed run was merely replaced, and is ignored.</summary>
    private void HandleUnreadableRun(Exception error)
    {
        lock (_lock)
        {
            if (error is not KeyRunDamagedException { Run: var run } || !_runs.Contains(run))
            {
                return;
            }

            StorageEvents.KeyRunDamaged(_log.Environment.Logger, run.Path, error.Message);
            _damagedRun = run;
            Close();
        }
    }

    private void LoadRuns(long start)
    {
        Close();
        if (_damagedRun is { } damaged)
        {
            _files.Delete([damaged]);
        }

        _damagedRun = null;
        int truncations;
        // Under the lock, so that no truncation is half done.
        lock (_log.Segments.Lock)
        {
            truncations = _log.Segments.Truncations;
        }

        var runs = _files.Load();
        lock (_lock)
        {
            // Throwing here leaks nothing, because the runs have not opened their files yet.
            _log.Segments.Folder.ThrowIfUnusable();
            _runs = runs;
            _truncations = truncations;
            var tableStartOffset = runs.Length > 0 ? runs[^1].Range.To : start;
            _table = new KeyTable(tableStartOffset, _log.Environment.MonotonicMs);
        }
    }

    private void FlushTable(CancellationToken cancellationToken)
    {
        KeyTable frozen;
        int truncations;
        lock (_lock)
        {
            if (!IsLoaded)
            {
                return;
            }

            if (_frozenTable is null)
            {
                var nextTable = new KeyTable(_table!.Range.To, _log.Environment.MonotonicMs);
                _frozenTable = _table;
                _table = nextTable;
            }

            frozen = _frozenTable;
            truncations = _truncations;
        }
        var entries = frozen.ToArray();
        KeyMerge.Sort(entries, _log);
        var run = _files.Write(frozen.Range, entries, entries.Length, truncations, cancellationToken);
        lock (_lock)
        {
            if (IsLoaded && _frozenTable == frozen)
            {
                _runs = [.. _runs, run];
                _frozenTable = null;
                return;
            }
        }
        _files.Delete([run]);
    }

    private bool TryCatchUpInline(long end)
    {
        if (end - _table!.Range.To > MaxInlineOffsets)
        {
            return false;
        }

        var totalBytes = 0L;
        while (_table.Range.To < end)
        {
            if (totalBytes > MaxInlineBytes || _table.Count >= MaxTableEntries)
            {
                return false;
            }

            var bytesRead = IndexNextChunk();
            if (bytesRead < 0)
            {
                return false;
            }

            totalBytes += bytesRead;
        }
        return true;
    }

    /// <returns>The bytes that were read from the log; -1 if it cannot be followed now.</returns>
    private int IndexNextChunk()
    {
        var from = _table!.Range.To;
        // The log publishes its end offset just before the bytes, so an empty read in the active segment may be
        // temporary. Offsets may be skipped only in segments that were sealed before the read.
        var end = _log.LogEndOffset;
        var sealedUntil = _log.Segments.Active.BaseOffset;
        using var slice = _log.Read(from, end, ChunkBytes, atLeastOneBatch: true, out var info);
        if (info.Error == ErrorCode.CorruptMessage)
        {
            throw new InvalidDataException($"The log is damaged at offset {from}.");
        }

        if (slice is null)
        {
            if (info.Error != ErrorCode.None || from >= sealedUntil)
            {
                return -1;
            }

            _table.SkipTo(Math.Min(end, sealedUntil));
            return 0;
        }
        using var chunk = new PooledBytes(slice.Length);
        var bytesRead = slice.Read(0, chunk.Free(slice.Length)[..slice.Length]);
        chunk.Advance(bytesRead);

        // After a truncation, these may no longer be the bytes that the log has checked.
        if (!IsLoaded)
        {
            return -1;
        }

        AddBatches(chunk.Span, info.Start.Position);
        return _table.Range.To > from ? chunk.Length : -1;
    }

    private void AddBatches(ReadOnlySpan<byte> batches, int position)
    {
        try
        {
            var batchStart = 0;
            while (RecordBatchHeader.TryRead(batches[batchStart..], out var header) == ErrorCode.None
                && header.SizeInBytes <= batches.Length - batchStart)
            {
                if (header.NextOffset > _table!.Range.To)
                {
                    var batchPosition = position == KeyEntry.NoPosition ? KeyEntry.NoPosition : position + batchStart;
                    _table.Add(header, batches.Slice(batchStart, header.SizeInBytes), batchPosition);
                }
                batchStart += header.SizeInBytes;
                if (_table.Count >= MaxTableEntries)
                {
                    return;
                }
            }
        }
        catch
        {
            // The table may hold a part of the batch.
            Close();
            throw;
        }
    }
}
