using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>One measurement of the brokers' log directories and of the replicas in them.</summary>
internal sealed class DiskUsage
{
    private readonly SortedDictionary<int, List<MeasuredDisk>> _disksByBroker = [];
    private readonly Dictionary<(Guid TopicId, int Partition), PartitionSize> _sizes = [];

    /// <param name="image">The metadata when the measurement began.</param>
    /// <param name="responses">By broker id, without the brokers that did not respond.</param>
    public DiskUsage(
        MetadataImage image, IReadOnlyDictionary<int, DescribeLogDirsResponse> responses, StaticSettings settings)
    {
        Image = image;
        foreach (var (brokerId, response) in responses)
        {
            var reserveSetting = new ConfigResolver(settings, brokerId).BrokerValue(image, DiskReserve.Setting)!;
            var reserve = long.Parse(reserveSetting, CultureInfo.InvariantCulture);
            _disksByBroker[brokerId] = [];
            foreach (var directory in response.Results.Where(directory => directory.ErrorCode == ErrorCode.None))
            {
                AddDirectory(brokerId, directory, DiskReserve.Of(reserve, directory.TotalBytes));
            }
        }
    }

    public MetadataImage Image { get; }

    public IEnumerable<int> MeasuredBrokers => _disksByBroker.Keys;

    /// <summary>All brokers have room for everything, and all partitions are empty.</summary>
    public static DiskUsage WithoutLimits(MetadataImage image) => new(
        image, image.Brokers.Keys.ToDictionary(id => id, _ => new DescribeLogDirsResponse()), StaticSettings.Defaults);

    public bool IsMeasured(int brokerId) => _disksByBroker.ContainsKey(brokerId);

    /// <returns>Empty if the broker did not respond, or refused to describe its directories.</returns>
    public IReadOnlyList<MeasuredDisk> DisksOf(int brokerId) => _disksByBroker.GetValueOrDefault(brokerId) ?? [];

    /// <returns>An empty size for a partition that is newer than the measurement.</returns>
    public PartitionSize SizeOf(Guid topicId, int partition) =>
        _sizes.GetValueOrDefault((topicId, partition)) ?? PartitionSize.Empty;

    private void AddDirectory(int brokerId, DescribeLogDirsResponse.DescribeLogDirsResult directory, long reserve)
    {
        var bytes = directory.Topics.SelectMany(topic => topic.Partitions).Sum(log => log.PartitionSize);
        var capacity = Math.Max(0, bytes + directory.UsableBytes - reserve);
        var disk = new MeasuredDisk(bytes, capacity, directory.IsCordoned);
        _disksByBroker[brokerId].Add(disk);
        foreach (var logs in directory.Topics)
        {
            var topic = Image.FindTopic(logs.Name);
            foreach (var log in logs.Partitions.Where(log => !log.IsFutureKey))
            {
                if (topic?.Find(log.PartitionIndex) is { } partition)
                {
                    var isInSync = partition.Isr.Contains(brokerId);
                    var replica = new MeasuredReplica(brokerId, disk, log.PartitionSize, isInSync);
                    _sizes[(topic.Id, log.PartitionIndex)] = SizeOf(topic.Id, log.PartitionIndex).With(replica);
                }
            }
        }
    }
}

/// <summary>A log directory.</summary>
internal sealed class MeasuredDisk(long bytes, long capacity, bool isCordoned)
{
    /// <summary>The size of all its logs.</summary>
    public long Bytes => bytes;

    /// <summary>
    /// What its logs may grow to: their size and the free space, less the reserve. Other programs' files reduce the
    /// capacity instead of counting as load, because no move would remove them.
    /// </summary>
    public long Capacity => capacity;

    public bool IsCordoned => isCordoned;

    public long BytesAt(double fill) => (long)(capacity * fill);
}

internal sealed record MeasuredReplica(int BrokerId, MeasuredDisk Disk, long Bytes, bool IsInSync);

/// <param name="Bytes">The size of the largest replica, which a new replica is expected to reach.</param>
internal sealed record PartitionSize(long Bytes, MeasuredReplica[] Replicas)
{
    public static PartitionSize Empty { get; } = new(Bytes: 0, Replicas: []);

    public PartitionSize With(MeasuredReplica replica) => new(Math.Max(Bytes, replica.Bytes), [.. Replicas, replica]);

    public MeasuredReplica? FindReplicaOn(int brokerId) =>
        Array.Find(Replicas, replica => replica.BrokerId == brokerId);
}
