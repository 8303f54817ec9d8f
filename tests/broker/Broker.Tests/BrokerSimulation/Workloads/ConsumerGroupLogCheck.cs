using System.Buffers.Binary;
using System.Text;
using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Follows the committed records of the only KIP-848 group. A coordinator may load the log up to any of them, so each
/// must fit those before it.
/// </summary>
internal sealed class ConsumerGroupLogCheck(SimulatedCluster cluster, string groupId)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly TopicPartition _partition =
        new(TopicNames.ConsumerOffsets, GroupCoordinator.PartitionFor(groupId, BrokerSettings.OffsetsPartitionCount));

    private long _position;

    // Null while unknown.
    private int? _groupEpoch;
    private int? _assignmentEpoch;

    public async Task RunAsync()
    {
        while (!cluster.HaveFaultsEnded)
        {
            await cluster.World.DelayAsync(Interval);
            if (FindNewestLog() is { } log)
            {
                CheckNewBatches(log);
            }
        }
    }

    private Log? FindNewestLog() => cluster.Nodes
        .Where(node => node is { WasDamaged: false, Broker.IsServing: true })
        .Select(node => node.Broker!.Replicas.Find(_partition)?.Log)
        .Where(log => log is { Failure: null, IsClosed: false })
        .MaxBy(log => log!.HighWatermark);

    private void CheckNewBatches(Log log)
    {
        foreach (var batch in ReplicaComparison.ReadLog(log, _position, log.HighWatermark))
        {
            var header = batch.Header;
            var isCompacted = header.BaseOffset > _position || header.RecordCount <= header.LastOffsetDelta;
            if (isCompacted)
            {
                _groupEpoch = null;
                _assignmentEpoch = null;
            }
            else if (!header.IsControl)
            {
                batch.Records.ForEach(CheckRecord);
            }

            _position = header.NextOffset;
        }
    }

    private void CheckRecord(StoredRecord record)
    {
        if (record.Content.Value is null)
        {
            return;
        }

        var keyType = BinaryPrimitives.ReadInt16BigEndian(Encoding.Latin1.GetBytes(record.Content.Key));
        switch (keyType)
        {
            case ConsumerGroupMetadataKey.ApiKey:
                var groupEpoch = ReadValue<ConsumerGroupMetadataValue>(record).Epoch;
                CheckEpoch(record, "group", groupEpoch, maxEpoch: _groupEpoch + 1);
                _groupEpoch = groupEpoch;
                break;
            case ConsumerGroupTargetAssignmentMetadataKey.ApiKey:
                var assignmentEpoch = ReadValue<ConsumerGroupTargetAssignmentMetadataValue>(record).AssignmentEpoch;
                CheckEpoch(record, "assignment", assignmentEpoch, maxEpoch: _groupEpoch);
                _assignmentEpoch = assignmentEpoch;
                break;
            case ConsumerGroupCurrentMemberAssignmentKey.ApiKey:
                var memberEpoch = ReadValue<ConsumerGroupCurrentMemberAssignmentValue>(record).MemberEpoch;
                CheckEpoch(record, "member", memberEpoch, maxEpoch: _assignmentEpoch);
                break;
        }
    }

    private void CheckEpoch(StoredRecord record, string kind, int epoch, int? maxEpoch)
    {
        if (epoch > maxEpoch)
        {
            throw new ViolationException(
                $"{_partition} has the {kind} epoch {epoch} at offset {record.Offset}, "
                + $"and the records before it allow only {maxEpoch}.");
        }
    }

    private static TValue ReadValue<TValue>(StoredRecord record)
        where TValue : class, IMessage<TValue>
    {
        var bytes = Encoding.Latin1.GetBytes(record.Content.Value!);
        var version = BinaryPrimitives.ReadInt16BigEndian(bytes);
        if (!TValue.TryRead(bytes.AsMemory(sizeof(short)), version, out var value))
        {
            throw new ViolationException($"The group's record at offset {record.Offset} cannot be read.");
        }

        return value;
    }
}
