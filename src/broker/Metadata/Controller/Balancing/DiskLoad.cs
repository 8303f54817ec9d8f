using Milena.Metadata.Image;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>Projects a measurement: what the disks will hold when all assigned replicas are complete.</summary>
/// <remarks>
/// A replica takes room from the moment that it is assigned, and frees it only when a measurement no longer finds it.
/// So moves fit in any order, and an old measurement cannot hand out the same room twice.
/// </remarks>
internal sealed class DiskLoad
{
    /// <summary>Balancing fills a disk to this share of its capacity, and relieves one down to it.</summary>
    public const double TargetFill = 0.80;

    /// <summary>A fuller disk is relieved. The distance to the target keeps a replica from moving back.</summary>
    public const double ReliefFill = 0.85;

    /// <summary>The replicas of a leaving broker may fill a disk this far, if no other has room.</summary>
    public const double MaxFill = 0.95;

    private readonly DiskUsage _usage;
    private readonly Dictionary<int, long> _assignedBytes = [];
    private readonly Dictionary<int, long> _incomingBytes = [];
    private readonly Dictionary<MeasuredDisk, long> _stayingBytes = [];

    public DiskLoad(MetadataImage image, DiskUsage usage)
    {
        _usage = usage;
        foreach (var topic in image.TopicsById.Values)
        {
            foreach (var (index, partition) in topic.Partitions.Index())
            {
                var size = usage.SizeOf(topic.Id, index);
                foreach (var brokerId in Reassignment.GetTarget(partition))
                {
                    Add(size, brokerId);
                }
            }
        }
    }

    public void Add(PartitionSize size, int brokerId) => CountReplica(size, brokerId, sign: 1);

    public void Remove(PartitionSize size, int brokerId) => CountReplica(size, brokerId, sign: -1);

    /// <summary>The size of the partitions that are assigned to the broker.</summary>
    public long GetAssignedBytes(int brokerId) => _assignedBytes.GetValueOrDefault(brokerId);

    /// <summary>The bytes that must still be moved off a disk to bring it down to a share of its capacity.</summary>
    public long GetExcess(MeasuredDisk disk, double fill) => _stayingBytes.GetValueOrDefault(disk) - disk.BytesAt(fill);

    public bool Fits(PartitionSize size, int brokerId, double fill) => size.Bytes < GetRoom(brokerId, fill);

    /// <summary>Whether the replicas that the broker still copies would take a disk into its reserve.</summary>
    public bool IsOverbooked(int brokerId) => GetRoom(brokerId, fill: 1) < 0;

    /// <summary>
    /// The bytes that the broker can still take. The tightest directory counts, because the broker does not choose a
    /// replica's directory by its space.
    /// </summary>
    /// <returns>0 for a broker that did not respond; no limit for one that does not describe its disks.</returns>
    public long GetRoom(int brokerId, double fill)
    {
        var disks = _usage.DisksOf(brokerId);
        if (disks.Count == 0)
        {
            return _usage.IsMeasured(brokerId) ? long.MaxValue : 0;
        }

        var incoming = _incomingBytes.GetValueOrDefault(brokerId);
        return disks.Where(disk => !disk.IsCordoned)
            .Select(disk => disk.BytesAt(fill) - disk.Bytes - incoming)
            .DefaultIfEmpty(0)
            .Min();
    }

    private void CountReplica(PartitionSize size, int brokerId, int sign)
    {
        _assignedBytes[brokerId] = GetAssignedBytes(brokerId) + (sign * size.Bytes);
        var replica = size.FindReplicaOn(brokerId);
        if (replica is not null)
        {
            _stayingBytes[replica.Disk] = _stayingBytes.GetValueOrDefault(replica.Disk) + (sign * replica.Bytes);
        }

        // In-sync replicas differ in size too, by when they rolled and cleaned their segments. They copy nothing.
        if (replica is not { IsInSync: true })
        {
            var missingBytes = size.Bytes - (replica?.Bytes ?? 0);
            _incomingBytes[brokerId] = _incomingBytes.GetValueOrDefault(brokerId) + (sign * missingBytes);
        }
    }
}
