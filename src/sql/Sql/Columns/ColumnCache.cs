using System.Diagnostics;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>Keeps decoded chunks for later queries, and drops the least recently used. Thread-safe.</summary>
/// <remarks>
/// A cached chunk is valid only for the stream definition and log version from which it was decoded. A query requests
/// only chunks that lie entirely between the log start offset and the last stable offset, so the cache need not handle
/// deleted records or open transactions.
/// </remarks>
internal sealed class ColumnCache(ServiceMemory memory, long maxBytes) : ICache, IDisposable
{
    private readonly Lock _gate = new();
    private readonly MemoryReservation _reservation = memory.Open("The column cache");
    private readonly Dictionary<(string? Stream, string Topic, int Partition), Log> _logs = [];

    /// <summary>All cached chunks, with the least recently used first.</summary>
    private readonly LinkedList<Entry> _entries = [];

    public bool IsEnabled => maxBytes > 0;

    public long Bytes => _reservation.Bytes;

    /// <summary>
    /// Starts a read of a partition. Evicts the partition's chunks if the stream definition or the log version has
    /// changed, and marks the chunks within <paramref name="span"/> as recently used.
    /// </summary>
    public Log Open(Source source, OffsetSpan span, ScanVersion version)
    {
        lock (_gate)
        {
            Caches.Register(memory, this);

            // For a source with a custom decoder, chunks hold only record counts, which do not depend on the source's
            // definition.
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

    /// <summary>The topics that have cached chunks, or that a read may add chunks for.</summary>
    public List<string> ListTopics()
    {
        lock (_gate)
        {
            return [.. _logs.Values.Select(log => log.Topic).Distinct()];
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
    /// The <see cref="Stopwatch"/> timestamp at which the scan started. Chunks used since then are not evicted.
    /// Otherwise, a repeated scan that is larger than the cache would evict each chunk just before needing it.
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

    /// <summary>Evicts all chunks of a topic. Reads that are in progress can no longer add chunks for it.</summary>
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

    /// <summary>Evicts all chunks. Reads that are in progress can no longer add chunks.</summary>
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

    /// <summary>
    /// Whether the cache may grow by this size. Besides its own limit, it obeys the limit for buffers, which leaves
    /// half of the memory budget to statements and requests.
    /// </summary>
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
    internal sealed class Log(Source? definition, string topic, int partition, ScanVersion version)
    {
        public Source? Definition => definition;

        public string Topic => topic;

        public int Partition => partition;

        public ScanVersion Version => version;

        public Dictionary<long, LinkedListNode<Entry>> Chunks { get; } = [];

        public long OpenedAt { get; set; }

        public bool IsClosed { get; set; }
    }
}
