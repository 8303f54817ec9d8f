using System.Collections.Immutable;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Image;

/// <summary>A loss that no operator has acknowledged.</summary>
internal sealed record RecordedLoss(long Id, Guid TopicId, int Partition, PartitionLoss Loss)
{
    public static RecordedLoss Of(LossRecord record) => new(
        record.LossId,
        record.TopicId,
        record.PartitionIndex,
        new PartitionLoss(
            (LossKind)record.Kind,
            record.FirstOffset,
            record.EndOffset,
            record.BrokerId,
            record.FoundAtMs,
            record.Reason));

    public LossRecord ToRecord() => new()
    {
        LossId = Id,
        TopicId = TopicId,
        PartitionIndex = Partition,
        BrokerId = Loss.BrokerId,
        Kind = (sbyte)Loss.Kind,
        FirstOffset = Loss.FirstOffset,
        EndOffset = Loss.EndOffset,
        FoundAtMs = Loss.FoundAtMs,
        Reason = Loss.Reason,
    };
}

/// <summary>The losses of a <see cref="MetadataImage"/>. Each belongs to a partition of that image.</summary>
/// <param name="ById">A later loss has a higher id.</param>
internal sealed record LossesImage(ImmutableSortedDictionary<long, RecordedLoss> ById)
{
    public static LossesImage Empty { get; } = new(ImmutableSortedDictionary<long, RecordedLoss>.Empty);

    /// <summary>The oldest first.</summary>
    public IEnumerable<RecordedLoss> All => ById.Values;

    public LossesImage Add(RecordedLoss loss) => new(ById.SetItem(loss.Id, loss));

    public LossesImage Remove(long id) => new(ById.Remove(id));

    public LossesImage RemoveTopic(Guid topicId) =>
        new(ById.RemoveRange(All.Where(loss => loss.TopicId == topicId).Select(loss => loss.Id)));
}
