using System.Diagnostics;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>Keeps decoded chunks for later queries, and drops the least recently used. Thread-safe.</summary>
/// <remarks>
/// A chunk is found only under the definition of its stream and the version of its log. A query asks only for chunks
/// that lie wholly between the log start offset and the last stable offset, so deleted records and open transactions
/// need no handling here.
/// </remarks>
internal sealed class ColumnCache(ServiceMemory memory, long maxBytes) : ICache, IDisposable
{
    private readonly Lock _gate = new();
    private readonly MemoryReservation _reservation = memory.Open("The column cache");
    private readonly Dictionary<(string? Stream, string Topic, int Partition), Log> _logs = [];

    /// <summary>The least recently used comes first.</summary>
    private readonly LinkedList<Entry> _entries = [];

    public bool IsEnabled => maxBytes > 0;

    public long Bytes => _reservation.Bytes;

    /// <summary>
    /// Begins a read of a partition. The chunks of another definition or version are dropped, and those of the span
    /// count as used.
    /// </summary>
    public Log Open(Source source, OffsetSpan span, LogVersion version)
    {
        lock (_gate)
        {
            Caches.Register(memory, this);

            // The chunks of a source with its own decoder only count records, which no definition changes.
            var definition = source.Decoder is null ? source : null;
            var key = (definition?.Name, source.Topic, span.Partition);
            if (!_logs.TryGetValue(key, out var log)
                || !ReferenceEquals(log.Definition, definition)
                || log.Version != version)
            {
                if (log is not null)
                {
                    CloseLog(log);
                }

                log = new Log(definition, source.Topic, span.Partition, version);
                _logs[key] = log;
            }

            log.OpenedAt = Stopwatch.GetTimestamp();
            foreach (var (offset, node) in log.Chunks)
            {
                if (offset >= span.FromOffset && offset < span.EndOffset)
                {
                    MarkAsUsed(node);
                }
            }

            return log;
        }
    }

    public Chunk? Find(Log log, long fromOffset)
    {
        lock (_gate)
        {
            return log.Chunks.GetValueOrDefault(fromOffset)?.Value.Chunk;
        }
    }

    /// <summary>Keeps a chunk if there is space.</summary>
    /// <param name="scanStartedAt">
    /// When the scan began, by <see cref="Stopwatch"/>. Chunks that were used since then stay. Otherwise a scan that is
    /// larger than the cache would drop each chunk just before its repetition needs it.
    /// </param>
    public void Add(Log log, Chunk chunk, long scanStartedAt)
    {
        lock (_gate)
        {
            if (log.IsClosed)
            {
                return;
            }

            var earlier = log.Chunks.GetValueOrDefault(chunk.FromOffset);
            if (earlier is not null)
            {
                chunk = chunk.MergeColumns(earlier.Value.Chunk);
            }

            var bytes = chunk.Bytes;
            var addedBytes = Math.Max(0, bytes - (earlier?.Value.Bytes ?? 0));
            while (!HasRoomFor(addedBytes) && _entries.First is { } oldest)
            {
                var isInUse = oldest == earlier || oldest.Value.UsedAt >= scanStartedAt;
                if (isInUse)
                {
                    break;
                }

                EvictEntry(oldest);
            }

            if (!HasRoomFor(addedBytes))
            {
                return;
            }

            if (earlier is not null)
            {
                EvictEntry(earlier);
            }

            if (_reservation.TryGrow(bytes))
            {
                log.Chunks[chunk.FromOffset] = _entries.AddLast(new Entry(log, chunk, bytes, Stopwatch.GetTimestamp()));
            }
        }
    }

    /// <summary>Drops all chunks of a topic. Reads that have begun add no more.</summary>
    /// <param name="topic">Null for all topics.</param>
    public void Forget(string? topic)
    {
        lock (_gate)
        {
            CloseLogs(log => topic is null || log.Topic == topic);
        }
    }

    public void DropIdle(TimeSpan idle)
    {
        lock (_gate)
        {
            while (_entries.First is { } oldest && Stopwatch.GetElapsedTime(oldest.Value.UsedAt) >= idle)
            {
                EvictEntry(oldest);
            }

            CloseLogs(log => log.Chunks.Count == 0 && Stopwatch.GetElapsedTime(log.OpenedAt) >= idle);
        }
    }

    /// <summary>Drops all chunks. Reads that have begun add no more.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            _logs.Values.ToList().ForEach(CloseLog);
            Caches.Unregister(memory, this);
        }
    }

    public void Dispose()
    {
        Clear();
        _reservation.Dispose();
    }

    /// <summary>Like buffers, the cache leaves half of the budget to statements and requests.</summary>
    private bool HasRoomFor(long bytes) => bytes <= Math.Min(maxBytes - Bytes, memory.SpareBufferBytes);

    private void MarkAsUsed(LinkedListNode<Entry> node)
    {
        node.ValueRef.UsedAt = Stopwatch.GetTimestamp();
        _entries.Remove(node);
        _entries.AddLast(node);
    }

    private void EvictEntry(LinkedListNode<Entry> node)
    {
        _entries.Remove(node);
        node.Value.Log.Chunks.Remove(node.Value.Chunk.FromOffset);
        _reservation.Shrink(node.Value.Bytes);
    }

    private void CloseLogs(Func<Log, bool> shouldClose)
    {
        foreach (var log in _logs.Values.Where(shouldClose).ToList())
        {
            CloseLog(log);
        }
    }

    private void CloseLog(Log log)
    {
        log.Chunks.Values.ToList().ForEach(EvictEntry);
        log.IsClosed = true;
        _logs.Remove((log.Definition?.Name, log.Topic, log.Partition));
    }

    internal record struct Entry(Log Log, Chunk Chunk, long Bytes, long UsedAt);

    /// <summary>The chunks of one partition. Only the cache uses the members, under its lock.</summary>
    internal sealed class Log(Source? definition, string topic, int partition, LogVersion version)
    {
        public Source? Definition => definition;

        public string Topic => topic;

        public int Partition => partition;

        public LogVersion Version => version;

        public Dictionary<long, LinkedListNode<Entry>> Chunks { get; } = [];

        public long OpenedAt { get; set; }

        public bool IsClosed { get; set; }
    }
}
