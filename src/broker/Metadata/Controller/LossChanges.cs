using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Collects the records that add losses in one decision. A partition keeps at most
/// <see cref="PartitionLoss.MaxPerPartition"/> losses.
/// </summary>
internal sealed class LossChanges(MetadataImage image)
{
    private readonly List<IMessage> _records = [];

    private readonly Dictionary<(Guid TopicId, int Partition), List<RecordedLoss>> _byPartition = image.Losses.All
        .GroupBy(loss => (loss.TopicId, loss.Partition))
        .ToDictionary(losses => losses.Key, losses => losses.ToList());

    /// <summary>Ids follow the log's offsets, so a late acknowledgement never meets another loss with its id.</summary>
    private long _lastId = Math.Max(image.Offset, image.Losses.ById.Keys.DefaultIfEmpty().Max());

    public IReadOnlyList<IMessage> Records => _records;

    /// <summary>Whether all brokers can read a <see cref="LossRecord"/>. One of 0.5.0 would stop at it.</summary>
    public static bool AreSupported(MetadataImage image) =>
        ReleaseFeatures.GetClusterLevel(image) >= ReleaseLevels.Release06;

    /// <summary>Ignores a loss that is recorded already, or whose topic is deleted.</summary>
    public void Add(Guid topicId, int partition, PartitionLoss found)
    {
        var loss = found.ClipReason();
        var losses = GetLosses(topicId, partition);
        if (image.FindTopic(topicId)?.Find(partition) is null || losses.Exists(other => other.Loss.IsSameAs(loss)))
        {
            return;
        }

        // The merged loss gets a new id, so that an operator cannot acknowledge it unseen.
        if (losses.Count >= PartitionLoss.MaxPerPartition)
        {
            var newest = losses[^1];
            Remove(newest);
            loss = newest.Loss.MergeWith(loss);
        }

        _lastId++;
        var recorded = new RecordedLoss(_lastId, topicId, partition, loss);
        losses.Add(recorded);
        _records.Add(recorded.ToRecord());
    }

    private void Remove(RecordedLoss loss)
    {
        GetLosses(loss.TopicId, loss.Partition).Remove(loss);
        _records.Add(new RemoveLossRecord { LossId = loss.Id });
    }

    private List<RecordedLoss> GetLosses(Guid topicId, int partition)
    {
        _byPartition.TryAdd((topicId, partition), []);
        return _byPartition[(topicId, partition)];
    }
}
