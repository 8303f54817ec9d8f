using System.Diagnostics;
using Confluent.Kafka;
using Milena.Faults.Checking;

namespace Milena.Faults.Load;

/// <summary>
/// One of a group's several members: reads the partitions that it is given from where the group has committed, and
/// commits how far it has come.
/// </summary>
/// <remarks>
/// The first offset read from a partition reveals the reported committed offset, because the topic contains only the
/// load's records.
/// </remarks>
internal sealed class SharingMember : LoadConsumer
{
    private static readonly TimeSpan CommitInterval = TimeSpan.FromMilliseconds(300);

    /// <summary>How long a member that comes and goes stays, and is away.</summary>
    private static readonly TimeSpan MembershipDuration = TimeSpan.FromSeconds(7), AbsenceDuration = TimeSpan.FromSeconds(1.5);

    private readonly LoadSettings _settings;
    private readonly SharingGroup _group;
    private readonly int _number;
    private readonly Dictionary<int, long> _nextOffsets = [];
    private readonly Dictionary<int, long> _uncommitted = [];
    private readonly Dictionary<int, (string Name, TimeSpan At)> _assignments = [];

    public SharingMember(LoadSettings settings, SharingGroup group, int number)
        : base($"member {number} of the {group.Id} group")
    {
        _settings = settings;
        _group = group;
        _number = number;
    }

    protected override string Progress => _group.Progress;

    /// <summary>What the group committed last, whichever member did.</summary>
    protected override bool HasAll(IReadOnlyList<long> last) =>
        Enumerable.Range(0, last.Count).All(partition => _group.Committed(partition) > last[partition]);

    protected override LoadConsumer Successor() => new SharingMember(_settings, _group, _number);

    protected override void Run()
    {
        using var consumer = Build(
            _settings,
            _group.Id,
            AutoOffsetReset.Earliest,
            builder => builder
                .SetPartitionsAssignedHandler((_, partitions) => OnPartitionsAssigned(partitions))
                .SetPartitionsRevokedHandler((consumer, partitions) => OnPartitionsRevoked(consumer, partitions))
                .SetPartitionsLostHandler(
                    (_, partitions) => ForgetPositions(partitions.Select(partition => partition.TopicPartition))),
            _group.Protocol);
        var isMember = false;
        var sinceMembershipChange = Stopwatch.StartNew();
        var sinceCommit = Stopwatch.StartNew();
        while (!IsStopping)
        {
            if (!isMember && sinceMembershipChange.Elapsed >= (_number == 1 ? TimeSpan.Zero : AbsenceDuration))
            {
                consumer.Subscribe(_settings.Topic);
                isMember = true;
                sinceMembershipChange = Stopwatch.StartNew();
            }
            else if (isMember && _number > 1 && sinceMembershipChange.Elapsed >= MembershipDuration)
            {
                consumer.Unsubscribe();
                isMember = false;
                sinceMembershipChange = Stopwatch.StartNew();
            }

            ReadOne(consumer);
            if (sinceCommit.Elapsed >= CommitInterval)
            {
                Commit(consumer);
                sinceCommit.Restart();
            }
        }

        consumer.Close();
    }

    /// <summary>
    /// Records newly assigned partitions. In the consumer protocol, assignments and revocations are incremental.
    /// </summary>
    private void OnPartitionsAssigned(List<TopicPartition> partitions)
    {
        ForgetPositions(partitions);
        if (partitions.Count > 0)
        {
            var assignment = ($"assignment {_group.NextAssignment()}, {Name}", _settings.Clock.Elapsed);
            partitions.ForEach(partition => _assignments[partition.Partition.Value] = assignment);
        }
    }

    private void OnPartitionsRevoked(IConsumer<Ignore, byte[]> consumer, List<TopicPartitionOffset> partitions)
    {
        Commit(consumer);
        ForgetPositions(partitions.Select(partition => partition.TopicPartition));
    }

    private void ForgetPositions(IEnumerable<TopicPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            _nextOffsets.Remove(partition.Partition.Value);
            _uncommitted.Remove(partition.Partition.Value);
        }
    }

    private void ReadOne(IConsumer<Ignore, byte[]> consumer)
    {
        if (Next(_settings, consumer) is not { } read)
        {
            return;
        }

        var partition = read.Partition.Value;
        var offset = read.Offset.Value;
        var at = _settings.Clock.Elapsed;
        var assignment = _assignments[partition];
        if (!_nextOffsets.TryGetValue(partition, out var next))
        {
            _group.Ledger.See(partition, offset == 0 ? null : offset, assignment.At, at);
        }
        else if (next > offset)
        {
            _settings.Histories[partition].Reject(
                assignment.Name, at, $"had come to offset {next}, and is given {offset}");
        }

        _settings.Histories[partition].Read(assignment.Name, new(offset, Value.From(read.Message.Value), at));
        _uncommitted[partition] = offset + 1;
        _nextOffsets[partition] = offset + 1;
    }

    private void Commit(IConsumer<Ignore, byte[]> consumer)
    {
        if (_uncommitted.Count == 0)
        {
            return;
        }

        var offsets = _uncommitted.Select(pair => new TopicPartitionOffset(_settings.Topic, pair.Key, pair.Value))
            .ToList();
        var failed = new TriedCommit(_group.Ledger, _settings.Clock, offsets).Send(consumer);
        foreach (var offset in offsets.Except(failed))
        {
            _uncommitted.Remove(offset.Partition.Value);
            _group.HasCommitted(offset.Partition.Value, offset.Offset.Value);
        }
    }
}
