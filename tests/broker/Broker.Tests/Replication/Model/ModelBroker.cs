using Milena.Metadata.Image;
using Milena.Replication;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// A simulated replica: a log whose records are identified by epoch and number, and the real leader logic.
/// </summary>
internal sealed class ModelBroker(int id)
{
    private const long MaxLagMs = 100;

    public int Id => id;

    public List<(int Epoch, int Number)> Log { get; } = [];

    /// <summary>The leader state, or null if the broker's metadata says that it is not the leader.</summary>
    public PartitionLeader? Leader { get; private set; }

    public long HighWatermark { get; set; }

    public bool IsRunning { get; set; } = true;

    /// <summary>The epoch of the broker's latest registration.</summary>
    public long BrokerEpoch { get; set; }

    /// <summary>The broker epoch in the clean shutdown marker, or -1 if there is no marker.</summary>
    public long CleanEpoch { get; set; } = -1;

    /// <summary>
    /// The broker has crashed and not registered since, so the cluster does not know of any data loss.
    /// </summary>
    public bool MayHaveLostData { get; set; }

    /// <summary>The latest metadata that this broker has applied.</summary>
    public MetadataImage AppliedImage { get; private set; } = MetadataImage.Empty;

    public bool IsRegistered => AppliedImage.Brokers.TryGetValue(id, out var self) && self.Epoch == BrokerEpoch;

    public void Stop(bool isClean)
    {
        IsRunning = false;
        Leader = null;
        CleanEpoch = isClean ? BrokerEpoch : -1;
        MayHaveLostData = MayHaveLostData || !isClean;
    }

    public void ApplyMetadata(MetadataImage image, PartitionRegistration partition, int minInSync, long nowMs)
    {
        AppliedImage = image;
        if (!partition.Replicas.Contains(id))
        {
            Log.Clear();
            HighWatermark = 0;
            Leader = null;
        }
        else if (partition.Leader != id || !IsRegistered)
        {
            Leader = null;
        }
        else if (Leader is { } leader && leader.LeaderEpoch == partition.LeaderEpoch)
        {
            leader.Adopt(partition, minInSync);
        }
        else
        {
            Leader = new PartitionLeader(
                id, partition, minInSync, Log.Count, HighWatermark, nowMs, MaxLagMs,
                new FollowerBrokers(broker => AppliedImage.Brokers.GetValueOrDefault(broker), _ => false));
        }

        LearnHighWatermark();
    }

    public void LearnHighWatermark() => HighWatermark = Leader?.HighWatermark ?? HighWatermark;

    /// <summary>Truncates to the prefix shared with the leader, and then copies some records.</summary>
    public void Fetch(ModelBroker from, int records, long nowMs)
    {
        var shared = CountCommonPrefix(Log, from.Log);
        Log.RemoveRange(shared, Log.Count - shared);
        from.Leader!.Fetched(id, BrokerEpoch, Log.Count, nowMs);
        from.LearnHighWatermark();
        Log.AddRange(from.Log.Skip(Log.Count).Take(records));
        HighWatermark = Math.Min(from.HighWatermark, Log.Count);
    }

    public static int CountCommonPrefix(List<(int, int)> log, List<(int, int)> other)
    {
        var shared = 0;
        while (shared < log.Count && shared < other.Count && log[shared] == other[shared])
        {
            shared++;
        }

        return shared;
    }
}
