using Milena.Model;

namespace Milena.Storage;

/// <summary>Finds the offsets of a key's records in one log. It follows the log, which knows nothing of it, and can always be rebuilt.</summary>
/// <remarks>
/// The newest entries are in a <see cref="KeyTable"/>, and older ones in sorted files (<see cref="KeyRun"/>). It covers uncommitted and aborted
/// records too: the caller decides what counts. Any thread may look up. One thread at a time may call <see cref="Advance"/>, <see cref="AddTiered"/>
/// and <see cref="Delete"/>, and one more <see cref="Merge"/>.
/// <para>
/// A lookup that returns false could not be answered: the index is not loaded, is damaged, or is behind. <see cref="Advance"/> fixes that.
/// </para>
/// </remarks>
public sealed class KeyIndex
{
    /// <summary>Requests stop adding to the table at this size, and wait for a flush.</summary>
    private const int MaxTableEntries = 1 << 17;

    /// <summary>A request catches up by itself only if the index lacks at most this many offsets, and reads at most that many bytes.</summary>
    private const int MaxInlineOffsets = 1 << 15, MaxInlineBytes = 4 << 20;

    /// <summary>A table is flushed once it covers this many bytes, or that many for a minute, because a restart reads them again.</summary>
    private const int MaxTableLogBytes = 64 << 20, IdleTableLogBytes = 1 << 20;
    private const int IdleTableMs = 60_000;
    private const int ChunkBytes = 256 << 10;

    private readonly Lock _lock = new();
    private readonly Log _log;
    private readonly KeyFiles _files;
    private KeyRun[] _runs = [];

    /// <summary>The table that is being written to a run. It no longer changes.</summary>
    private KeyTable? _frozen;

    /// <summary>Null while the index is not loaded.</summary>
    private KeyTable? _table;
    private KeyRun? _damaged;
    private int _truncations;

    internal KeyIndex(Log log)
    {
        _log = log;
        _files = new KeyFiles(log);
    }

    /// <summary>The offset up to which the log is indexed; -1 while the index is not loaded. Exclusive.</summary>
    public long End
    {
        get
        {
            lock (_lock) return IsLoaded ? _table!.Range.To : -1;
        }
    }

    /// <summary>Whether <see cref="Merge"/> has work.</summary>
    public bool IsMergeDue => KeyMerge.Choose(Volatile.Read(ref _runs), _log.HighWatermark).Length > 0;

    private bool IsLoaded => _table is not null && _truncations == _log.Segments.Truncations;

    private long Start => _runs.Length > 0 ? _runs[0].Range.From : (_frozen ?? _table!).Range.From;

    // Lookups

    /// <summary>Indexes the log up to an offset, if that is little work.</summary>
    /// <param name="start">The first offset that the index must cover.</param>
    /// <returns>The offset up to which the log is indexed, at least the wanted one; -1 if it is not.</returns>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    public long TryCatchUp(long start, long end)
    {
        lock (_lock) return IsLoaded && Start <= start && CatchUpInline(end) ? _table!.Range.To : -1;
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
                if (!Covers(start, below)) return false;
                entry = _table!.FindLast(hash, below) ?? _frozen?.FindLast(hash, below);
                runs = _runs;
            }
            try
            {
                for (var i = runs.Length - 1; entry is null && i >= 0 && runs[i].Range.To > start; i--) entry = runs[i].FindLast(hash, below);
                return true;
            }
            catch (Exception error) when (error is KeyRunDamagedException or ObjectDisposedException)
            {
                OnUnreadable(error);
            }
        }
    }

    /// <summary>Finds the first entries of a hash in a range of offsets, which must have been indexed.</summary>
    public bool TryCollect(KeyHash hash, long from, long below, int maxCount, out List<KeyEntry> entries)
    {
        while (true)
        {
            KeyRun[] runs;
            List<KeyEntry> newest = [];
            entries = [];
            lock (_lock)
            {
                if (!Covers(from, below)) return false;
                _frozen?.Collect(hash, from, newest);
                _table!.Collect(hash, from, newest);
                runs = _runs;
            }
            try
            {
                foreach (var run in runs) run.Collect(hash, from, maxCount, entries);
                entries.AddRange(newest.Take(maxCount - entries.Count));
                entries.RemoveAll(entry => entry.Offset >= below);
                return true;
            }
            catch (Exception error) when (error is KeyRunDamagedException or ObjectDisposedException)
            {
                OnUnreadable(error);
            }
        }
    }

    /// <summary>For the log's writer: whether a hash surely has no entry from an offset to the log's end. It reads no run.</summary>
    /// <param name="onlyTransactional">Whether only records of transactions count.</param>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    public bool HasNoneSince(KeyHash hash, long offset, bool onlyTransactional = false)
    {
        lock (_lock)
        {
            return IsLoaded && (_frozen ?? _table!).Range.From <= offset && CatchUpInline(_log.LogEndOffset)
                && !_table!.Has(hash, offset, onlyTransactional) && _frozen?.Has(hash, offset, onlyTransactional) != true;
        }
    }

    /// <summary>Below this offset, compaction has left only the last committed record of each key.</summary>
    public long CleanedOffset => _log.Compaction.CleanedOffset;

    // Maintenance

    /// <summary>Whether <see cref="Advance"/> has work.</summary>
    public bool NeedsAdvance(long start, long keepFrom, int flushEntries)
    {
        lock (_lock) return !Covers(start, _log.LogEndOffset) || IsFlushDue(flushEntries) || (_runs.Length > 0 && _runs[0].Range.To <= keepFrom);
    }

    /// <summary>Whether the entries in memory should go to disk.</summary>
    public bool IsFlushDue(int flushEntries)
    {
        lock (_lock)
        {
            if (!IsLoaded) return false;
            var table = _table!;
            return _frozen is not null || table.Count >= flushEntries || table.LogBytes >= MaxTableLogBytes
                || (table.LogBytes >= IdleTableLogBytes && _log.Environment.MonotonicMs - table.CreatedMs >= IdleTableMs)
                // A follower cannot read a segment again once only tiered storage has it.
                || (_log.Settings.RemoteStorageEnable && table.Range.To >= _log.LogStartOffset && table.LogBytes > 0
                    && table.Range.From < _log.Segments.Active.BaseOffset && table.Range.To >= _log.Segments.Active.BaseOffset);
        }
    }

    /// <summary>Loads the index if it must, follows the log, and writes at most one run. Blocks on the disk.</summary>
    /// <param name="start">The first offset that the index must cover. What lies below the local log comes by <see cref="AddTiered"/>.</param>
    /// <param name="keepFrom">Runs below it are deleted.</param>
    /// <param name="flushEntries">How many entries may stay in memory.</param>
    /// <returns>True if a run was written, and more may be left to do.</returns>
    /// <exception cref="IOException">A file cannot be read or written. The index stays right, and falls behind.</exception>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    /// <exception cref="ObjectDisposedException">The log is closed.</exception>
    public bool Advance(long start, long keepFrom, int flushEntries, CancellationToken cancellationToken)
    {
        if (End < 0) Load(start);
        KeyRun[] obsolete;
        lock (_lock)
        {
            if (!IsLoaded) return true;
            if (Start > start || _table!.Range.To < start)
            {
                obsolete = _runs;
                _runs = [];
                _frozen = null;
                _table = new KeyTable(start, _log.Environment.MonotonicMs);
            }
            else
            {
                obsolete = [.. _runs.TakeWhile(run => run.Range.To <= keepFrom)];
                if (obsolete.Length > 0) _runs = _runs[obsolete.Length..];
            }
        }
        _files.Delete(obsolete);
        for (var end = _log.LogEndOffset; !IsFlushDue(flushEntries);)
        {
            cancellationToken.ThrowIfCancellationRequested();
            lock (_lock)
            {
                if (!IsLoaded || _table!.Range.To >= end || ReadChunk() < 0) return false;
            }
        }
        Flush(cancellationToken);
        return true;
    }

    /// <summary>Adds batches from tiered storage, which were read at <see cref="End"/>.</summary>
    /// <param name="emptyUntil">If there are no batches: the offset at which the records continue.</param>
    public void AddTiered(long readAt, ReadOnlySpan<byte> batches, long emptyUntil)
    {
        lock (_lock)
        {
            if (!IsLoaded || _table!.Range.To != readAt) return;
            if (batches.IsEmpty) _table.SkipTo(emptyUntil);
            else Add(batches, KeyEntry.NoPosition);
        }
    }

    /// <summary>Replaces some runs with one. Blocks on the disk for as long as that takes; lookups and flushes continue.</summary>
    /// <inheritdoc cref="Advance"/>
    public void Merge(long keepFrom, CancellationToken cancellationToken)
    {
        KeyRun[] runs;
        int truncations;
        lock (_lock) (runs, truncations) = (IsLoaded ? _runs : [], _truncations);
        var parts = KeyMerge.Choose(runs, _log.HighWatermark);
        // Runs that are about to be deleted would leave a gap before a merged run that begins at keepFrom.
        if (parts.Length == 0 || runs[0].Range.To <= keepFrom) return;
        var range = parts[^1].Range with { From = Math.Max(parts[0].Range.From, keepFrom) };
        KeyRun merged;
        try
        {
            var entries = KeyMerge.Merge(parts, keepFrom, CleanedOffset);
            merged = _files.Write(range, entries, parts.Sum(run => run.Count), truncations, cancellationToken);
        }
        catch (Exception error) when (error is KeyRunDamagedException or ObjectDisposedException)
        {
            OnUnreadable(error);
            return;
        }
        bool isInstalled;
        lock (_lock)
        {
            var at = Array.IndexOf(_runs, parts[0]);
            isInstalled = at >= 0 && _runs.AsSpan(at).StartsWith(parts);
            if (isInstalled) _runs = [.. _runs[..at], merged, .. _runs[(at + parts.Length)..]];
        }
        _files.Delete(isInstalled ? parts : [merged]);
    }

    /// <summary>Removes the index, for a topic that no longer has one.</summary>
    public void Delete()
    {
        Close();
        _files.DeleteAll();
    }

    /// <summary>Forgets what is in memory, and closes the files. The next <see cref="Advance"/> loads them again, unless the log is closed.</summary>
    internal void Close()
    {
        lock (_lock)
        {
            foreach (var run in _runs) run.Dispose();
            _runs = [];
            _frozen = null;
            _table = null;
        }
    }

    private bool Covers(long start, long end) => IsLoaded && Start <= start && _table!.Range.To >= end;

    /// <summary>A damaged run unloads the index. A disposed one was replaced, and needs nothing.</summary>
    private void OnUnreadable(Exception error)
    {
        lock (_lock)
        {
            if (error is not KeyRunDamagedException { Run: var run } || !_runs.Contains(run)) return;
            StorageEvents.KeyRunDamaged(_log.Environment.Logger, run.Path, error.Message);
            _damaged = run;
            Close();
        }
    }

    private void Load(long start)
    {
        Close();
        if (_damaged is { } damaged) _files.Delete([damaged]);
        _damaged = null;
        int truncations;
        // Under the lock, so that no truncation is half done.
        lock (_log.Segments.Lock) truncations = _log.Segments.Truncations;
        var runs = _files.Load();
        lock (_lock)
        {
            // The runs have no open file yet.
            _log.Segments.Folder.ThrowIfUnusable();
            _runs = runs;
            _truncations = truncations;
            _table = new KeyTable(runs.Length > 0 ? runs[^1].Range.To : start, _log.Environment.MonotonicMs);
        }
    }

    private void Flush(CancellationToken cancellationToken)
    {
        KeyTable frozen;
        int truncations;
        lock (_lock)
        {
            if (!IsLoaded) return;
            if (_frozen is null) (_frozen, _table) = (_table, new KeyTable(_table!.Range.To, _log.Environment.MonotonicMs));
            frozen = _frozen!;
            truncations = _truncations;
        }
        var entries = frozen.ToArray();
        KeyMerge.Sort(entries, _log);
        var run = _files.Write(frozen.Range, entries, entries.Length, truncations, cancellationToken);
        lock (_lock)
        {
            if (IsLoaded && _frozen == frozen)
            {
                _runs = [.. _runs, run];
                _frozen = null;
                return;
            }
        }
        _files.Delete([run]);
    }

    private bool CatchUpInline(long end)
    {
        if (end - _table!.Range.To > MaxInlineOffsets) return false;
        for (var bytes = 0L; _table.Range.To < end;)
        {
            if (bytes > MaxInlineBytes || _table.Count >= MaxTableEntries || ReadChunk() is not (>= 0 and var read)) return false;
            bytes += read;
        }
        return true;
    }

    /// <returns>The bytes that were read from the log; -1 if it cannot be followed now.</returns>
    private int ReadChunk()
    {
        var from = _table!.Range.To;
        // The log publishes its end just before the bytes, so only a gap in a segment that was sealed before the read is final.
        var end = _log.LogEndOffset;
        var sealedUntil = _log.Segments.Active.BaseOffset;
        using var slice = _log.Read(from, end, ChunkBytes, atLeastOneBatch: true, out var info);
        if (info.Error == ErrorCode.CorruptMessage) throw new InvalidDataException($"The log is damaged at offset {from}.");
        if (slice is null)
        {
            if (info.Error != ErrorCode.None || from >= sealedUntil) return -1;
            _table.SkipTo(Math.Min(end, sealedUntil));
            return 0;
        }
        using var chunk = new PooledBytes(slice.Length);
        chunk.Advance(slice.Read(0, chunk.Free(slice.Length)[..slice.Length]));
        // After a truncation, the bytes may be other ones than the log has checked.
        if (!IsLoaded) return -1;
        Add(chunk.Span, info.Start.Position);
        return _table.Range.To > from ? chunk.Length : -1;
    }

    private void Add(ReadOnlySpan<byte> batches, int position)
    {
        try
        {
            var at = 0;
            while (RecordBatchHeader.TryRead(batches[at..], out var header) == ErrorCode.None && header.SizeInBytes <= batches.Length - at)
            {
                if (header.NextOffset > _table!.Range.To)
                {
                    _table.Add(header, batches.Slice(at, header.SizeInBytes), position == KeyEntry.NoPosition ? position : position + at);
                }
                at += header.SizeInBytes;
                if (_table.Count >= MaxTableEntries) return;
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
