using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Wire;
using Milena.Wire.Migrations;

namespace Milena.Broker.Mirrors;

/// <summary>
/// Describes mirrors: their metadata without secrets, the progress of the partitions that this broker leads, and the
/// status of the mirror supervisors on this node.
/// </summary>
public sealed class DescribeMirrorsHandler(BrokerContext broker) : ApiHandler<DescribeMirrorsRequest>(
    ApiKey.DescribeMirrors, new(0, 1), [new(Operation.Describe, ResourceType.Cluster)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, DescribeMirrorsRequest request)
    {
        // No mirror has the empty name, so such a request gets only the slot, which derives from the public cluster id.
        // A registry or SQL server needs it whatever its permissions are, or it would give ids that the source has too.
        var asksOnlyForSlot = request.Mirror == "";
        if (!asksOnlyForSlot && !context.Allows(Operation.Describe, Resource.Cluster))
        {
            return ResponseTo(new DescribeMirrorsResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed });
        }

        var image = broker.Image;
        var mirrors = image.Mirrors.ByName.Values
            .Where(mirror => request.Mirror is null || request.Mirror == mirror.Name)
            .Select(mirror => DescribeMirror(image, mirror, context.ApiVersion));
        return ResponseTo(new DescribeMirrorsResponse
        {
            MetadataOffset = image.Offset,
            Mirrors = [.. mirrors],
            IdentitySlot = MirrorIdentities.SlotOf(image) ?? -1,
        });
    }

    private static long ToMillisecondsOrUnknown(TimeSpan? time) =>
        time is { } duration ? Math.Max(0, (long)duration.TotalMilliseconds) : -1;

    private DescribeMirrorsResponse.DescribedMirror DescribeMirror(
        MetadataImage image, MirrorImage mirror, short version)
    {
        var settings = mirror.Settings.All.Select(setting => new DescribeMirrorsResponse.Setting
        {
            Name = setting.Key,
            Value = MirrorSettings.Shown(setting.Key, setting.Value),
        });
        var topics = image.Mirrors.TopicsOf(mirror.Name)
            .Select(topic => DescribeTopic(topic, image.FindTopic(topic.Id), mirror, version));
        return new()
        {
            Name = mirror.Name,
            SourceClusterId = mirror.SourceClusterId,
            IsPaused = mirror.IsPaused,
            Owner = mirror.Owner,
            Settings = [.. settings],
            Topics = [.. topics],
            Rounds = broker.MirrorSupervisors?.RoundsOf(mirror.Name) ?? [],
        };
    }

    private DescribeMirrorsResponse.DescribedTopic DescribeTopic(
        MirroredTopic topic, TopicImage? localTopic, MirrorImage mirror, short version) => new()
        {
            Name = topic.Name,
            TopicId = topic.Id,
            SourceTopicId = topic.SourceTopicId,
            PartitionCount = localTopic?.Partitions.Length ?? 0,
            State = (sbyte)topic.State,
            Epoch = topic.Epoch,
            SinceMs = topic.Since.ToUnixTimeMilliseconds(),
            IsForced = topic.IsForced,
            IsPaused = topic.IsPaused,
            Note = topic.Note,
            SwitchOffsets = [.. topic.SwitchOffsets],
            Marks = version == 0 ? MirrorMarks.Describe(topic.Progress) : [],
            Progress = topic.Progress.Encode(),
            Partitions = [.. DescribeLedPartitions(topic, localTopic, mirror)],
        };

    private IEnumerable<DescribeMirrorsResponse.DescribedPartition> DescribeLedPartitions(
        MirroredTopic topic, TopicImage? localTopic, MirrorImage mirror)
    {
        if (localTopic is null || !topic.IsReadOnly)
        {
            yield break;
        }

        foreach (var (index, partition) in localTopic.Partitions.Index())
        {
            if (partition.Leader != broker.BrokerId || broker.MirrorProgress?.Find(topic.Id, index) is not { } progress)
            {
                continue;
            }

            yield return new()
            {
                Index = index,
                SourceEndOffset = progress.SourceEndOffset,
                EndOffset = progress.EndOffset,
                HasOpenTransaction = progress.HasOpenTransaction,
                HeardAgoMs = ToMillisecondsOrUnknown(progress.HeardAgo),
                CaughtUpAgoMs = ToMillisecondsOrUnknown(progress.CaughtUpAgo),
                Error = progress.Error is { } error ? mirror.Settings.Hide(error) : null,
                SealedEpoch = progress.SealedEpoch,
                Notice = progress.Notice,
            };
        }
    }
}
