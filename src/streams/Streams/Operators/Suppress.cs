namespace Milena.Streams;

/// <summary>Holds back a table's updates, so that only the last one of each key is emitted.</summary>
/// <param name="store">The name of its buffer.</param>
/// <param name="waitMs">How long a change waits, in stream time.</param>
internal sealed class Suppress<TKey, TValue>(string store, Suppressed suppressed, BufferConfig config, long waitMs)
    : Operator<TKey, Change<TValue>, TKey, Change<TValue>>
{
    private readonly long _maxRecords = config.MaxRecords ?? long.MaxValue;
    private readonly long _maxBytes = config.MaxBytes ?? long.MaxValue;
    private SuppressBuffer<TKey, TValue> _buffer = null!;
    private TaskContext _context = null!;
    private long _maxTimestampMs = -1;

    private bool IsFull => _buffer.Count > _maxRecords || _buffer.SizeBytes > _maxBytes;

    public override void Open(TaskContext context)
    {
        _buffer = context.Store<SuppressBuffer<TKey, TValue>>(store);
        _context = context;
        _maxTimestampMs = context.StepTimes.Restore(Name, () => _maxTimestampMs);
    }

    public override void Receive(in Record<TKey, Change<TValue>> record)
    {
        _maxTimestampMs = Math.Max(_maxTimestampMs, record.TimestampMs);
        var waitsFromMs = suppressed.UntilClose ? ((IWindowed)record.Key!).Window.EndMs : record.TimestampMs;
        _buffer.Put(waitsFromMs, record);
        CloseDue(_context.Watermarks.LimitMs);
    }

    public override void CloseDue(long limitMs)
    {
        var nowMs = suppressed.UntilClose ? Math.Min(_maxTimestampMs, limitMs) : _maxTimestampMs;
        while (_buffer.FirstTimeMs <= nowMs - waitMs)
        {
            EmitOldestEntry();
        }

        // Do not enforce the size limits while the oldest entry is due and only a slower upstream task delays it. The
        // limits are sized for live processing. When old data is read, the buffer must hold all windows that the
        // slowest upstream task has not yet passed.
        while (IsFull && _buffer.FirstTimeMs > _maxTimestampMs - waitMs)
        {
            if (config.WhenFull == BufferFullStrategy.ShutDown)
            {
                throw new StreamsException(
                    $"The buffer of {Name} is full: {_buffer.Count} records of at most {_maxRecords}, "
                        + $"{_buffer.SizeBytes} bytes of at most {_maxBytes}. Allow more, or have it emit early when it is full.");
            }

            EmitOldestEntry();
        }

        _buffer.WriteToChangelog();
    }

    private void EmitOldestEntry()
    {
        var (record, source) = _buffer.PeekFirst();
        // Emit no deletion for a window that was deleted before it closed, because it was never emitted.
        if (record.Value.New.Has || !suppressed.UntilClose)
        {
            var currentSource = _context.Source;
            var currentTimeMs = _context.RecordTimeMs;
            _context.Source = source;
            _context.RecordTimeMs = record.TimestampMs;
            try
            {
                Forward(record);
            }
            catch (Exception e) when (e is not StreamsException)
            {
                _context.SkipOrThrow(e);
            }

            _context.Source = currentSource;
            _context.RecordTimeMs = currentTimeMs;
        }

        _buffer.RemoveFirst();
    }
}

/// <summary>A table as seen downstream of a suppression: it shows only the emitted updates.</summary>
internal sealed class SuppressedView<TKey, TValue>(TableView<TKey, TValue> source, string store)
    : TableView<TKey, TValue>
{
    public override IEnumerable<string> Stores => source.Stores.Prepend(store);

    public override bool EnableOldValues(bool evenIfStored)
    {
        SendsOldValues = source.EnableOldValues(evenIfStored);
        return SendsOldValues;
    }

    public override ValueGetter<TKey, TValue> CreateGetter() => new Getter(source.CreateGetter(), store);

    private sealed class Getter(ValueGetter<TKey, TValue> source, string store) : ValueGetter<TKey, TValue>
    {
        private SuppressBuffer<TKey, TValue> _buffer = null!;

        public override void Open(TaskContext context)
        {
            source.Open(context);
            _buffer = context.Store<SuppressBuffer<TKey, TValue>>(store);
        }

        public override Stamped<TValue> Get(TKey key)
        {
            if (_buffer.TryGetPrior(key, out var prior))
            {
                // The buffer does not store the timestamp of the prior value.
                return new Stamped<TValue>(prior, -1);
            }

            return source.Get(key);
        }
    }
}
