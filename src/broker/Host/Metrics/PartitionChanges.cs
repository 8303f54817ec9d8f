using Milena.Metadata.Image;

namespace Milena.Host.Metrics;

/// <summary>Counts ISR changes and unclean elections in the committed metadata.</summary>
internal sealed class PartitionChanges
{
    private readonly int _brokerId;
    private MetadataImage _previousImage;
    private long _shrinks;
    private long _expands;
    private long _uncleanElections;

    public PartitionChanges(int brokerId, MetadataStore metadata)
    {
        _brokerId = brokerId;
        _previousImage = metadata.Current;
        metadata.Observe(OnImageChanged);
    }

    /// <summary>How often a partition that this broker leads has lost in-sync replicas.</summary>
    public long Shrinks => Interlocked.Read(ref _shrinks);

    /// <summary>How often a partition that this broker leads has gained in-sync replicas.</summary>
    public long Expands => Interlocked.Read(ref _expands);

    /// <summary>How often a replica that lacked records has become a leader, anywhere in the cluster.</summary>
    public long UncleanElections => Interlocked.Read(ref _uncleanElections);

    private void OnImageChanged(ImageChange change)
    {
        foreach (var id in change.ChangedTopics)
        {
            if (_previousImage.FindTopic(id) is { } old && change.Image.FindTopic(id) is { } topic)
            {
                for (var i = 0; i < Math.Min(old.Partitions.Length, topic.Partitions.Length); i++)
                {
                    CountPartitionChange(old.Partitions[i], topic.Partitions[i]);
                }
            }
        }

        _previousImage = change.Image;
    }

    private void CountPartitionChange(PartitionRegistration before, PartitionRegistration after)
    {
        if (ReferenceEquals(before, after))
        {
            return;
        }

        if (after.LeaderRecoveryState > before.LeaderRecoveryState)
        {
            Interlocked.Increment(ref _uncleanElections);
        }

        if (after.Leader != _brokerId)
        {
            return;
        }

        if (after.Isr.Length < before.Isr.Length)
        {
            Interlocked.Increment(ref _shrinks);
        }
        else if (after.Isr.Length > before.Isr.Length)
        {
            Interlocked.Increment(ref _expands);
        }
    }
}
