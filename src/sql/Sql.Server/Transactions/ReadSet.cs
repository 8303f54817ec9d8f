using Milena.Sql.Execution;

namespace Milena.Sql.Server.Transactions;

/// <summary>What a serializable transaction has read. Thread-safe while it is filled.</summary>
internal sealed class ReadSet
{
    /// <summary>Beyond this size of a table's keys, the whole table counts as read.</summary>
    private const int MaxKeyBytes = 256 << 10;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, TopicReads> _topics = [];

    public IReadOnlyDictionary<string, TopicReads> Topics => _topics;

    /// <param name="keys">Null if the whole source is read.</param>
    public void Add(Source source, TopicEnds snapshot, IReadOnlyList<byte[]>? keys)
    {
        lock (_lock)
        {
            if (!_topics.TryGetValue(source.Topic, out var reads))
            {
                reads = new TopicReads(snapshot, new TableKeyComparer(source));
                _topics[source.Topic] = reads;
            }

            if (source.IsTable)
            {
                reads.AddKeys(source.Window is null ? keys : null);
            }
            else
            {
                reads.IsReadAsStream = true;
            }
        }
    }

    public sealed class TopicReads(TopicEnds snapshot, TableKeyComparer comparer)
    {
        private HashSet<byte[]>? _keys = new(comparer);
        private long _keyBytes;

        public TopicEnds Snapshot => snapshot;

        public bool IsReadAsStream { get; set; }

        public bool IsReadAsTable { get; private set; }

        public bool HasKey(byte[] key) => _keys is null || _keys.Contains(key);

        /// <param name="keys">Null for all.</param>
        public void AddKeys(IReadOnlyList<byte[]>? keys)
        {
            IsReadAsTable = true;
            _keyBytes += keys?.Sum(key => Sizes.Entry + key.LongLength) ?? 0;
            if (keys is null || _keyBytes > MaxKeyBytes)
            {
                _keys = null;
                return;
            }

            _keys?.UnionWith(keys);
        }
    }
}
