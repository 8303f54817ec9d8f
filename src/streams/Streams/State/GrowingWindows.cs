namespace Milena.Streams;

/// <summary>Windows in memory that spill to the disk when the memory is full.</summary>
/// <remarks>
/// Time is divided into segments, each with its own entries and files. Expired windows are dropped with their segment,
/// without a search. An entry, called a page, holds one key's windows within a segment.
/// New records of a join are first collected in a <see cref="JoinSlice"/>, which covers part of a segment's time range.
/// </remarks>
/// <param name="isOrderedByTime">As for <see cref="MemoryWindows"/>.</param>
internal sealed class GrowingWindows(string name, StateMemory memory, long retentionMs, bool isOrderedByTime = false)
    : WindowEntries(retentionMs), ISpillable
{
    /// <summary>Opening and closing shorter segments would cost more than they save.</summary>
    private const long MinSegmentMs = 60_000;
    private const long MinSliceMs = 100;
    private const int MaxSlices = 16;

    private readonly long _sliceMs = Math.Max(MinSliceMs, retentionMs / 4);
    private readonly long _segmentMs = Math.Max(MinSegmentMs, retentionMs / 4);
    private readonly SortedList<long, Generations<WindowPage, WindowPage>> _segments = [];
    private readonly WindowTimeIndex? _timeIndex = isOrderedByTime ? new(memory.CreateSortedMap($"{name}-time")) : null;

    /// <summary>
    /// The slices in time order. If a key has records with equal timestamps in both a slice and a segment, the records
    /// in the slice arrived later.
    /// </summary>
    private readonly List<JoinSlice> _slices = [];

    /// <summary>After a failed spill, a slice's records may be in its segment too.</summary>
    private readonly SpillGuard _spills = new();

    /// <summary>An upper bound for the start times of the windows in the segments.</summary>
    private long _lastInSegmentsMs = long.MinValue;

    private long _sliceBytes;
    private bool _isHolder;

    /// <summary>The memory of the slices. Segments are holders of their own.</summary>
    public long SpillableBytes => _spills.HasFailed ? 0 : _sliceBytes;

    public override string Shape => $"disk {RetentionMs} {_segmentMs} {_timeIndex is not null}";

    public override byte[]? Get(ReadOnlySpan<byte> key, long startMs)
    {
        lock (Lock)
        {
            MergeSlices();
            if (startMs < FirstMs || _segments.GetValueOrDefault(startMs / _segmentMs)?.Get(key) is not { } page)
            {
                return null;
            }

            var index = page.Windows.IndexOfWindow(startMs);
            return index >= 0 ? page.Windows[index].Value : null;
        }
    }

    public override bool Put(ReadOnlySpan<byte> key, long startMs, byte[]? value)
    {
        lock (Lock)
        {
            if (!TryAdmitWindow(startMs))
            {
                return false;
            }

            MergeSlices();
            var segment = GetOrCreateSegment(startMs);
            var page = segment.Get(key);
            if (page is null && value is null)
            {
                return true;
            }

            page ??= new WindowPage();
            var isAddedOrRemoved = page.Put(startMs, value);
            if (isAddedOrRemoved)
            {
                _timeIndex?.Update(key, startMs, isPresent: value is not null);
            }

            segment.Put(key, page.Windows.Count > 0 ? page : null);
            SpillIdleSegments(segment);
            return true;
        }
    }

    public override void Add(ReadOnlySpan<byte> key, long startMs, ReadOnlySpan<byte> value)
    {
        lock (Lock)
        {
            _spills.ThrowIfFailed();
            if (!TryAdmitWindow(startMs))
            {
                return;
            }

            var slice = GetOrCreateSlice(startMs);
            var sliceBytesBefore = slice?.Bytes ?? 0;
            if (slice is null || !slice.TryAdd(key, startMs, value))
            {
                // Store the record in the segment. Move the key's earlier records out of the slice first, so that
                // records with equal timestamps stay in arrival order.
                var segment = GetOrCreateSegment(slice?.LastMs ?? startMs);
                var sliceRecords = slice is null ? default : slice.GetRecords(key);
                var page = AppendToPage(segment.Get(key), sliceRecords);
                page.Add(startMs, value.ToArray());
                segment.Put(key, page);
                slice?.ExcludeKey(key);
            }

            AddSliceBytes((slice?.Bytes ?? 0) - sliceBytesBefore);
            if (memory.IsFull && SpillableBytes > memory.MinSpillBytes)
            {
                SpillIdleSegments(_segments.GetValueOrDefault(startMs / _segmentMs));
                memory.Budget.SpillLargerHolder(SpillableBytes);
                SpillSlices();
            }
        }
    }

    public override IReadOnlyList<(long StartMs, byte[] Value)> Fetch(ReadOnlySpan<byte> key, long fromMs, long toMs)
    {
        lock (Lock)
        {
            _spills.ThrowIfFailed();
            var firstMs = Math.Max(fromMs, FirstMs);
            var found = new List<(long, byte[])>();
            var mayBeInSegments = firstMs <= Math.Min(toMs, _lastInSegmentsMs);
            for (var i = 0; mayBeInSegments && i < _segments.Count; i++)
            {
                if (IsSegmentInRange(_segments.GetKeyAtIndex(i), firstMs, toMs)
                    && _segments.GetValueAtIndex(i).Get(key) is { } page)
                {
                    found.AddRange(page.Windows.Between(firstMs, toMs));
                }
            }

            foreach (var slice in _slices)
            {
                if (slice.LastMs >= firstMs && slice.FirstMs <= toMs)
                {
                    WindowPage.ReadWindows(slice.GetRecords(key), firstMs, toMs, found);
                }
            }

            return found;
        }
    }

    public override IEnumerable<(byte[] Key, long StartMs, byte[] Value)> FetchAll(long fromMs, long toMs)
    {
        lock (Lock)
        {
            var firstMs = Math.Max(fromMs, FirstMs);
            if (firstMs > toMs)
            {
                return [];
            }

            MergeSlices();
            if (_timeIndex is not null)
            {
                return ReadValues(_timeIndex.Scan(firstMs, toMs));
            }

            var pages = _segments
                .Where(segment => IsSegmentInRange(segment.Key, firstMs, toMs))
                .SelectMany(segment => segment.Value.Scan(from: null, to: null));
            var found = new List<(byte[] Key, long StartMs, byte[] Value)>();
            foreach (var (key, page) in pages)
            {
                foreach (var (startMs, value) in page.Windows.Between(firstMs, toMs))
                {
                    found.Add((key, startMs, value));
                }
            }

            found.Sort(
                static (left, right) =>
                    WindowOrder.Instance.Compare((left.StartMs, left.Key), (right.StartMs, right.Key)));
            return found;
        }
    }

    public void TrySpill() => _spills.SpillIfIdle(Lock, SpillSlices);

    public override void Close()
    {
        lock (Lock)
        {
            foreach (var segment in _segments.Values)
            {
                segment.Close();
            }

            while (_slices.Count > 0)
            {
                DropOldestSlice();
            }

            _segments.Clear();
            _timeIndex?.Close();
            memory.Budget.RemoveHolder(this);
            _isHolder = false;
            _spills.Reset();
            ResetTimes();
        }
    }

    protected override void SaveEntries(StateWriter writer)
    {
        MergeSlices();
        writer.Write(_segments.Count);
        foreach (var (number, segment) in _segments)
        {
            writer.Write(number * _segmentMs);
            segment.Save(writer);
        }

        foreach (var (startMs, key) in _timeIndex?.Scan(long.MinValue, long.MaxValue) ?? [])
        {
            writer.WriteBytes(key);
            writer.Write(startMs);
        }

        // A null key ends the time index.
        writer.WriteBytes(null);
    }

    protected override void LoadEntries(StateReader reader)
    {
        _lastInSegmentsMs = LatestMs;
        for (var remaining = reader.ReadInt32(); remaining > 0; remaining--)
        {
            var segment = GetOrCreateSegment(reader.ReadInt64());
            segment.Load(reader);
            SpillIdleSegments(segment);
        }

        while (reader.ReadBytes() is { } key)
        {
            var startMs = reader.ReadInt64();
            _timeIndex?.Update(key, startMs, isPresent: true);
        }
    }

    protected override void Release()
    {
        while (_slices.Count > 0 && _slices[0].LastMs < FirstMs)
        {
            DropOldestSlice();
        }

        while (_segments.Count > 0 && _segments.GetKeyAtIndex(0) < FirstMs / _segmentMs)
        {
            _segments.GetValueAtIndex(0).Close();
            _segments.RemoveAt(0);
            _timeIndex?.RemoveBefore(FirstMs);
        }
    }

    /// <returns>Null if there are too many slices, as when a slow writer holds the expiry back.</returns>
    private JoinSlice? GetOrCreateSlice(long timeMs)
    {
        var index = _slices.Count;
        while (index > 0 && _slices[index - 1].FirstMs > timeMs)
        {
            index--;
        }

        if (index > 0 && _slices[index - 1].LastMs >= timeMs)
        {
            return _slices[index - 1];
        }

        if (_slices.Count == MaxSlices || timeMs < 0)
        {
            return null;
        }

        // A slice lies within one segment.
        var firstMs = timeMs - (timeMs % _segmentMs % _sliceMs);
        var untilSegmentEndMs = _segmentMs - (firstMs % _segmentMs);
        var lastMs = firstMs + Math.Min(_sliceMs, untilSegmentEndMs) - 1;
        _slices.Insert(index, new JoinSlice(firstMs, lastMs));
        return _slices[index];
    }

    /// <summary>Moves the oldest slices to the disk, since only late records look for partners there.</summary>
    private void SpillSlices()
    {
        while (memory.IsFull && SpillableBytes > memory.MinSpillBytes)
        {
            GetOrCreateSegment(_slices[0].LastMs)
                .Update(_slices[0].GetSortedEntries(), (page, records) => AppendToPage(page, records));
            DropOldestSlice();
        }
    }

    /// <summary>Moves all slices into their segments, for operations that read only segments.</summary>
    private void MergeSlices()
    {
        _spills.ThrowIfFailed();
        while (_slices.Count > 0)
        {
            var segment = GetOrCreateSegment(_slices[0].LastMs);
            foreach (var (key, records) in _slices[0].GetSortedEntries())
            {
                segment.Put(key, AppendToPage(segment.Get(key), records));
            }

            DropOldestSlice();
        }
    }

    private void AddSliceBytes(long bytes)
    {
        if (!_isHolder)
        {
            memory.Budget.AddHolder(this);
            _isHolder = true;
        }

        _sliceBytes += bytes;
        memory.Add(bytes);
    }

    private void DropOldestSlice()
    {
        AddSliceBytes(-_slices[0].Bytes);
        _slices[0].Clear();
        _slices.RemoveAt(0);
    }

    private WindowPage AppendToPage(WindowPage? page, ReadOnlySpan<byte> records)
    {
        page ??= new WindowPage();
        page.Trim(FirstMs);
        page.AddAll(records);
        return page;
    }

    /// <param name="startMs">The latest window start that the caller will write to the segment.</param>
    private Generations<WindowPage, WindowPage> GetOrCreateSegment(long startMs)
    {
        _lastInSegmentsMs = Math.Max(_lastInSegmentsMs, startMs);
        var number = startMs / _segmentMs;
        if (!_segments.TryGetValue(number, out var segment))
        {
            segment = new Generations<WindowPage, WindowPage>($"{name}-{number}", memory, Lock);
            _segments[number] = segment;
        }

        return segment;
    }

    private bool IsSegmentInRange(long segment, long fromMs, long toMs) =>
        segment >= fromMs / _segmentMs && segment <= toMs / _segmentMs;

    /// <summary>Moves other segments to disk first, because most records belong to the newest segment.</summary>
    private void SpillIdleSegments(Generations<WindowPage, WindowPage>? inUse)
    {
        for (var i = 0; memory.IsFull && i < _segments.Count; i++)
        {
            var segment = _segments.GetValueAtIndex(i);
            if (segment != inUse && segment.Bytes > memory.MinSpillBytes)
            {
                segment.SpillAll();
            }
        }
    }

    /// <summary>Reads one value at a time, because the windows that close together may not fit into memory.</summary>
    private IEnumerable<(byte[] Key, long StartMs, byte[] Value)> ReadValues(
        IEnumerable<(long StartMs, byte[] Key)> windows)
    {
        foreach (var (startMs, key) in windows)
        {
            if (Get(key, startMs) is { } value)
            {
                yield return (key, startMs, value);
            }
        }
    }
}
