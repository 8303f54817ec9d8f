using System.Collections.Immutable;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Metadata.Image;

/// <summary>Converts between a <see cref="MirrorsImage"/> and its records.</summary>
internal static class MirrorRecords
{
    public static bool IsMirrorRecord(IMessage record) => record
        is MirrorRecord or RemoveMirrorRecord or MirrorCopyRecord or MirroredTopicRecord or MirrorEpochsRecord
        or TruncationRecord;

    /// <summary>The mirrors after a record for which <see cref="IsMirrorRecord"/> holds.</summary>
    /// <exception cref="InvalidDataException">The record is inconsistent with the image.</exception>
    public static MirrorsImage Apply(MirrorsImage mirrors, IMessage record) => record switch
    {
        MirrorRecord mirror => SetMirror(mirrors, mirror),
        RemoveMirrorRecord removed => mirrors with
        {
            ByName = mirrors.ByName.Remove(removed.Name),
            Topics = mirrors.Topics.RemoveRange(mirrors.TopicsOf(removed.Name).Select(topic => topic.Id)),
        },
        MirrorCopyRecord copy => SetCopy(mirrors, copy),
        MirroredTopicRecord topic =>
            mirrors with { Topics = mirrors.Topics.SetItem(topic.TopicId, ReadTopic(topic, mirrors)) },
        MirrorEpochsRecord epochs =>
            mirrors with { FirstEpochs = mirrors.FirstEpochs.SetItem(epochs.TopicId, [.. epochs.FirstEpochs]) },
        TruncationRecord truncation => SetTruncation(mirrors, truncation),
        _ => throw new ArgumentException($"{record.GetType().Name} is no record of a mirror."),
    };

    /// <summary>The mirrors after the removal of a topic.</summary>
    public static MirrorsImage RemoveTopic(MirrorsImage mirrors, Guid topicId)
    {
        var changed = mirrors with
        {
            Topics = mirrors.Topics.Remove(topicId),
            FirstEpochs = mirrors.FirstEpochs.Remove(topicId),
            Truncations = mirrors.Truncations.Remove(topicId),
        };
        return changed == mirrors ? mirrors : changed;
    }

    /// <summary>The records that rebuild the mirrors, in the same order on every node.</summary>
    public static IEnumerable<IMessage> Of(MirrorsImage mirrors)
    {
        var sorted = mirrors.ByName.Values.OrderBy(mirror => mirror.Name, StringComparer.Ordinal).ToList();
        var copies =
            from mirror in sorted
            from copy in mirror.Copies.OrderBy(copy => copy.Key.Kind)
                .ThenBy(copy => copy.Key.Digest, StringComparer.Ordinal)
            select CreateCopyRecord(mirror.Name, copy.Key, copy.Value);
        var epochs =
            from topic in mirrors.FirstEpochs
            orderby topic.Key
            select new MirrorEpochsRecord { TopicId = topic.Key, FirstEpochs = [.. topic.Value] };
        var truncations =
            from topic in mirrors.Truncations
            from order in topic.Value
            orderby topic.Key, order.Key
            select CreateTruncationRecord(topic.Key, order.Key, order.Value);
        var topics = mirrors.Topics.Values.OrderBy(topic => topic.Id).Select(CreateRecord);
        return [.. sorted.Select(CreateRecord), .. copies, .. topics, .. epochs, .. truncations];
    }

    /// <summary>The record that stores a mirror without its copies; none if the image has it so.</summary>
    public static IEnumerable<IMessage> Write(MetadataImage image, MirrorImage mirror) => SkipIfStored(
        CreateRecord(mirror),
        image.Mirrors.ByName.TryGetValue(mirror.Name, out var stored) ? CreateRecord(stored) : null);

    /// <summary>The record that stores a topic; none if the image has it so.</summary>
    public static IEnumerable<IMessage> Write(MetadataImage image, MirroredTopic topic) =>
        SkipIfStored(CreateRecord(topic), image.Mirrors.Find(topic.Id) is { } stored ? CreateRecord(stored) : null);

    /// <param name="value">Null to forget the key.</param>
    public static MirrorCopyRecord CreateCopyRecord(string mirror, CopyKey key, CopiedValue? value) => new()
    {
        Mirror = mirror,
        Kind = (sbyte)key.Kind,
        Key = key.Digest,
        Digest = value?.Digest,
        PendingDigest = value?.PendingDigest,
        Retention = (sbyte)(value?.Retention ?? CopyRetention.Default),
    };

    public static TruncationRecord CreateTruncationRecord(Guid topicId, int partition, TruncationOrder order) => new()
    {
        TopicId = topicId,
        PartitionIndex = partition,
        LeaderId = order.LeaderId,
        LeaderEpoch = order.Truncation.LeaderEpoch,
        Offset = order.Truncation.Offset,
        SavedEndOffset = order.Truncation.SavedEndOffset,
    };

    private static IEnumerable<IMessage> SkipIfStored(IMessage record, IMessage? stored)
    {
        var isStored = stored is not null
            && MessageBuffer.Encode(stored, version: 0).SequenceEqual(MessageBuffer.Encode(record, version: 0));
        return isStored ? [] : [record];
    }

    private static MirrorRecord CreateRecord(MirrorImage mirror) => new()
    {
        Name = mirror.Name,
        SourceClusterId = mirror.SourceClusterId,
        IsPaused = mirror.IsPaused,
        Owner = mirror.Owner,
        OwnerProblem = mirror.OwnerProblem,
        Settings =
        [
            .. mirror.Settings.All.Select(
                setting => new MirrorRecord.Setting { Name = setting.Key, Value = setting.Value }),
        ],
        DeletedTopics = [.. mirror.Deleted.Order(StringComparer.Ordinal)],
        Connectors =
        [
            .. mirror.Connectors.OrderBy(connector => connector.Key, StringComparer.Ordinal)
                .Select(
                    connector => new MirrorRecord.Connector { Name = connector.Key, State = (sbyte)connector.Value }),
        ],
    };

    private static MirroredTopicRecord CreateRecord(MirroredTopic topic) => new()
    {
        TopicId = topic.Id,
        Name = topic.Name,
        Mirror = topic.Mirror,
        SourceTopicId = topic.SourceTopicId,
        State = (sbyte)topic.State,
        Epoch = topic.Epoch,
        SinceMs = topic.Since.ToUnixTimeMilliseconds(),
        IsForced = topic.IsForced,
        IsPaused = topic.IsPausedItself,
        Note = topic.Note,
        SwitchOffsets = [.. topic.SwitchOffsets],
        Progress = topic.Progress.Encode(),
    };

    private static MirrorsImage SetMirror(MirrorsImage mirrors, MirrorRecord record)
    {
        var old = mirrors.ByName.GetValueOrDefault(record.Name);

        // Settings that have not changed keep their compiled patterns.
        var settings = new MirrorSettings(
            record.Settings.ToDictionary(setting => setting.Name, setting => setting.Value));
        var mirror = new MirrorImage(
            record.Name,
            settings.Equals(old?.Settings) ? old.Settings : settings,
            record.SourceClusterId,
            record.IsPaused)
        {
            Owner = record.Owner,
            OwnerProblem = record.OwnerProblem,
            Deleted = record.DeletedTopics.ToImmutableSortedSet(StringComparer.Ordinal),
            Connectors = record.Connectors.ToImmutableDictionary(
                connector => connector.Name, connector => (CopiedConnectorState)connector.State),
            Copies = old?.Copies ?? [],
        };
        var topics = mirrors.Topics;
        if (old?.IsSuspended != mirror.IsSuspended)
        {
            foreach (var topic in mirrors.TopicsOf(mirror.Name))
            {
                topics = topics.SetItem(topic.Id, topic with { IsPaused = topic.IsPausedItself || mirror.IsSuspended });
            }
        }

        return mirrors with { ByName = mirrors.ByName.SetItem(mirror.Name, mirror), Topics = topics };
    }

    private static MirrorsImage SetCopy(MirrorsImage mirrors, MirrorCopyRecord record)
    {
        var mirror = mirrors.ByName.GetValueOrDefault(record.Mirror)
            ?? throw new InvalidDataException(
                $"The metadata log speaks of the mirror {record.Mirror}, which does not exist.");
        var key = new CopyKey((CopyKind)record.Kind, record.Key);
        var copies = record.Digest is null
            ? mirror.Copies.Remove(key)
            : mirror.Copies.SetItem(key, new(record.Digest, record.PendingDigest, (CopyRetention)record.Retention));
        return mirrors with { ByName = mirrors.ByName.SetItem(mirror.Name, mirror with { Copies = copies }) };
    }

    private static MirroredTopic ReadTopic(MirroredTopicRecord record, MirrorsImage mirrors)
    {
        var isPaused = record.IsPaused || mirrors.ByName.GetValueOrDefault(record.Mirror) is { IsSuspended: true };
        return new MirroredTopic(
            record.TopicId,
            record.Mirror,
            record.SourceTopicId,
            (MirrorState)record.State,
            record.Epoch,
            record.IsForced,
            isPaused)
        {
            Name = record.Name,
            Since = DateTimeOffset.FromUnixTimeMilliseconds(record.SinceMs),
            IsPausedItself = record.IsPaused,
            Note = record.Note,
            SwitchOffsets = [.. record.SwitchOffsets],
            Progress = MirrorTopicProgress.Decode(record.Progress),
        };
    }

    private static MirrorsImage SetTruncation(MirrorsImage mirrors, TruncationRecord record)
    {
        var order = new TruncationOrder(new(record.LeaderEpoch, record.Offset, record.SavedEndOffset), record.LeaderId);
        var orders = mirrors.Truncations.GetValueOrDefault(record.TopicId, []).SetItem(record.PartitionIndex, order);
        return mirrors with { Truncations = mirrors.Truncations.SetItem(record.TopicId, orders) };
    }
}
