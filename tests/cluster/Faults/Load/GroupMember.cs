using System.Diagnostics;
using Confluent.Kafka;
using Milena.Faults.Checking;

namespace Milena.Faults.Load;

/// <summary>
/// The only member of a group. It reads all partitions, and periodically commits and fetches its offsets.
/// </summary>
internal sealed class GroupMember : LoadConsumer
{
    private const string MemberName = "the group's member";

    private static readonly TimeSpan CommitInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private readonly LoadSettings _settings;
    private readonly Dictionary<int, long> _uncommitted = [];
    private readonly long[] _committed;
    private bool _hasChecked;

    public GroupMember(LoadSettings settings)
        : this(settings, new CommitLedger(MemberName))
    {
    }

    private GroupMember(LoadSettings settings, CommitLedger ledger)
        : base(MemberName)
    {
        _settings = settings;
        Ledger = ledger;
        _committed = new long[settings.Histories.Count];
    }

    /// <summary>To be read when it has stopped.</summary>
    public CommitLedger Ledger { get; }

    protected override string Progress => string.Join(", ", _committed);

    /// <summary>Returns whether each partition's confirmed committed offset is past its last record.</summary>
    protected override bool HasAll(IReadOnlyList<long> last) =>
        Enumerable.Range(0, last.Count).All(partition => Volatile.Read(ref _committed[partition]) > last[partition]);

    /// <summary>
    /// Creates a replacement, which resumes from the committed offsets after this member's session expires.
    /// </summary>
    protected override LoadConsumer Successor() => new GroupMember(_settings, Ledger);

    protected override void Run()
    {
        using var consumer = Build(_settings, "members", AutoOffsetReset.Earliest);
        consumer.Subscribe(_settings.Topic);
        var sinceCommit = Stopwatch.StartNew();
        while (!IsStopping)
        {
            ReadOne(consumer);
            if (sinceCommit.Elapsed < CommitInterval)
            {
                continue;
            }

            if (_uncommitted.Count > 0)
            {
                Commit(consumer);
                CheckCommittedOffsets(consumer);
            }
            else if (!_hasChecked)
            {
                CheckCommittedOffsets(consumer);
            }

            sinceCommit.Restart();
        }

        consumer.Close();
    }

    private void ReadOne(IConsumer<Ignore, byte[]> consumer)
    {
        if (Next(_settings, consumer) is { } read)
        {
            var partition = read.Partition.Value;
            _settings.Histories[partition].Read(
                Name, new(read.Offset.Value, Value.From(read.Message.Value), _settings.Clock.Elapsed));
            _uncommitted[partition] = read.Offset.Value + 1;
        }
    }

    private void Commit(IConsumer<Ignore, byte[]> consumer)
    {
        var offsets = _uncommitted.Select(pair => new TopicPartitionOffset(_settings.Topic, pair.Key, pair.Value))
            .ToList();
        _uncommitted.Clear();
        foreach (var failed in new TriedCommit(Ledger, _settings.Clock, offsets).Send(consumer))
        {
            _uncommitted[failed.Partition.Value] = failed.Offset.Value;
        }
    }

    private void CheckCommittedOffsets(IConsumer<Ignore, byte[]> consumer)
    {
        _hasChecked = false;
        try
        {
            var asked = _settings.Clock.Elapsed;
            var all = _settings.Histories.Select(history => new TopicPartition(_settings.Topic, history.Partition));
            foreach (var offset in consumer.Committed(all, ResponseTimeout))
            {
                // Members commit only after a record. A partition without a commit may get offset 0.
                Ledger.See(
                    offset.Partition.Value,
                    offset.Offset.Value > 0 ? offset.Offset.Value : null,
                    asked,
                    _settings.Clock.Elapsed);
                Volatile.Write(ref _committed[offset.Partition.Value], offset.Offset.Value);
            }

            _hasChecked = true;
        }
        catch (KafkaException)
        {
            // The coordinator doesn't respond during a fault on its node. The check is retried later.
        }
    }
}
