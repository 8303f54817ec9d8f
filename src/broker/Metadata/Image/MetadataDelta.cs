using System.Collections.Immutable;
using Milena.Metadata.Migrations;
using Milena.Protocol;

namespace Milena.Metadata.Image;

/// <summary>
/// The changes that a sequence of metadata records makes to an image. They are collected first, so that many records
/// cost only one new image.
/// </summary>
/// <remarks>
/// Not thread-safe. A record that refers to something unknown means a corrupt log and throws: the node must not
/// continue with a wrong image.
/// </remarks>
public sealed class MetadataDelta(MetadataImage image)
{
    private readonly ImmutableSortedDictionary<int, BrokerRegistration>.Builder _brokers = image.Brokers.ToBuilder();
    private readonly ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>>.Builder _configs = image.Configs.ToBuilder();
    private readonly ImmutableSortedDictionary<string, short>.Builder _features = image.Features.ToBuilder();
    private readonly Dictionary<Guid, TopicInProgress> _changedTopics = [];
    private readonly Dictionary<Guid, TopicImage> _deletedTopics = [];
    private readonly HashSet<ConfigResource> _changedConfigs = [];
    private readonly Dictionary<string, Guid> _newIdsByName = [];
    private readonly AccessDelta _access = new(image.Access);
    private long _nextProducerId = image.NextProducerId;
    private LossesImage _losses = image.Losses;
    private BookkeepingImage _bookkeeping = image.Bookkeeping;
    private MirrorsImage _mirrors = image.Mirrors;
    private ImmutableDictionary<string, DeletedTopic> _deletedNames = image.DeletedTopics;
    private ImmutableSortedDictionary<long, int> _offsetsEpochsByFork = image.OffsetsEpochsByFork;
    private StateAsSettings? _stateAsSettings;

    /// <param name="Topic">Up to date except for its partitions.</param>
    private sealed record TopicInProgress(TopicImage Topic, List<PartitionRegistration> Partitions);

    public MetadataImage Base => image;

    /// <summary>Topics that are new, or whose partitions or history have changed.</summary>
    public IReadOnlyCollection<Guid> ChangedTopics => _changedTopics.Keys;

    public IReadOnlyCollection<TopicImage> DeletedTopics => _deletedTopics.Values;

    public IReadOnlyCollection<ConfigResource> ChangedConfigs => _changedConfigs;

    /// <summary>Applies the next record of the metadata log.</summary>
    /// <exception cref="InvalidDataException">The record is inconsistent with the earlier records.</exception>
    public void Replay(IMessage record)
    {
        if (record is ConfigRecord setting && TryReadStateAsSettings(setting))
        {
            return;
        }

        FinishStateAsSettings();
        switch (record)
        {
            case TopicRecord topic:
                Replay(topic);
                break;
            case PartitionRecord partition:
                Replay(partition);
                break;
            case PartitionChangeRecord change:
                Replay(change);
                break;
            case RemoveTopicRecord removed:
                Replay(removed);
                break;
            case ConfigRecord config when BookkeepingAsSettings.TryRead(config, _bookkeeping) is { } typed:
                Replay(typed);
                break;
            case ConfigRecord config:
                Replay(config);
                break;
            case RegisterBrokerRecord broker:
                Replay(broker);
                break;
            case BrokerRegistrationChangeRecord change:
                Replay(change);
                break;
            case UnregisterBrokerRecord unregistered:
                // Throws if the broker is not registered in that epoch.
                GetRegisteredBroker(unregistered.BrokerId, unregistered.BrokerEpoch);
                _brokers.Remove(unregistered.BrokerId);
                break;
            case ProducerIdsRecord producerIds:
                _nextProducerId = producerIds.NextProducerId;
                break;
            case FeatureLevelRecord feature when feature.FeatureLevel == 0:
                _features.Remove(feature.Name);
                break;
            case FeatureLevelRecord feature:
                _features[feature.Name] = feature.FeatureLevel;
                break;
            case LossRecord loss:
                Replay(loss);
                break;
            case RemoveLossRecord removed:
                _losses = _losses.Remove(removed.LossId);
                break;
            case LogHistoryRecord history:
                Replay(history);
                break;
            case DeletedTopicRecord { NextLeaderEpoch: 0 } forgotten:
                _deletedNames = _deletedNames.Remove(forgotten.Name);
                break;
            case DeletedTopicRecord deleted:
                _deletedNames = _deletedNames.SetItem(
                    deleted.Name, new(deleted.NextLeaderEpoch, deleted.MetadataOffset));
                break;
            case RecoveryForkRecord fork:
                _offsetsEpochsByFork = _offsetsEpochsByFork.SetItem(fork.ForkId, fork.OffsetsLeaderEpoch);
                break;
            case IMessage when MirrorRecords.IsMirrorRecord(record):
                _mirrors = MirrorRecords.Apply(_mirrors, record);
                break;
            case IMessage when _bookkeeping.TryApply(record) is { } bookkeeping:
                _bookkeeping = bookkeeping;
                break;
            case NoOpRecord:
                break;
            default:
                var isAccessRecord = _access.Replay(record);
                if (!isAccessRecord)
                {
                    throw new InvalidDataException(
                        $"The metadata log holds a {record.GetType().Name}, which this version does not know how to apply.");
                }

                break;
        }
    }

    /// <summary>The image after the changes.</summary>
    public MetadataImage Apply(long offset, int epoch)
    {
        FinishStateAsSettings();
        var byName = image.TopicsByName;
        var byId = image.TopicsById;
        if (_changedTopics.Count + _deletedTopics.Count > 0)
        {
            var names = byName.ToBuilder();
            var ids = byId.ToBuilder();
            foreach (var topic in _deletedTopics.Values)
            {
                names.Remove(topic.Name);
                ids.Remove(topic.Id);
            }

            foreach (var (topic, partitions) in _changedTopics.Values)
            {
                names[topic.Name] = ids[topic.Id] = topic with { Partitions = [.. partitions] };
            }

            byName = names.ToImmutable();
            byId = ids.ToImmutable();
        }

        var configs = _configs.ToImmutable();
        return new MetadataImage(
            offset, epoch, _brokers.ToImmutable(), byName, byId, configs, _features.ToImmutable(), _nextProducerId)
        {
            Access = _access.Apply(),
            Losses = _losses,
            Bookkeeping = _bookkeeping,
            Mirrors = _mirrors,
            DeletedTopics = _deletedNames,
            OffsetsEpochsByFork = _offsetsEpochsByFork,
        };
    }

    /// <returns>False for an ordinary setting.</returns>
    private bool TryReadStateAsSettings(ConfigRecord record)
    {
        var resource = new ConfigResource((ConfigResourceType)record.ResourceType, record.ResourceName);
        if (!StateAsSettings.HoldsState(resource, record.Name))
        {
            return false;
        }

        if (_stateAsSettings?.Resource != resource)
        {
            FinishStateAsSettings();
        }

        _stateAsSettings ??= StateAsSettings.BeginReading(resource, _mirrors, FindTopic(resource.Name));
        if (_stateAsSettings.Read(record))
        {
            FinishStateAsSettings();
        }

        return true;
    }

    private void FinishStateAsSettings()
    {
        if (_stateAsSettings is not { } settings)
        {
            return;
        }

        _stateAsSettings = null;
        foreach (var record in settings.Translate(_mirrors, FindTopic(settings.Resource.Name)))
        {
            Replay(record);
        }
    }

    /// <returns>The topic as it is now, except for its partitions.</returns>
    private TopicImage? FindTopic(string name)
    {
        var stored = image.FindTopic(name);
        var id = _newIdsByName.TryGetValue(name, out var newId) ? newId : stored?.Id;
        if (id is null || _deletedTopics.ContainsKey(id.Value))
        {
            return null;
        }

        return _changedTopics.GetValueOrDefault(id.Value)?.Topic ?? stored;
    }

    private TopicInProgress GetTopicForUpdate(Guid id)
    {
        if (!_changedTopics.TryGetValue(id, out var topic))
        {
            var existing = GetExistingTopic(id);
            topic = new TopicInProgress(existing, [.. existing.Partitions]);
            _changedTopics.Add(id, topic);
        }

        return topic;
    }

    private TopicImage GetExistingTopic(Guid id)
    {
        if (_deletedTopics.ContainsKey(id) || image.FindTopic(id) is not { } topic)
        {
            throw new InvalidDataException($"The metadata log speaks of topic id {id}, which does not exist.");
        }

        return topic;
    }

    private BrokerRegistration GetRegisteredBroker(int id, long epoch)
    {
        if (!_brokers.TryGetValue(id, out var broker))
        {
            throw new InvalidDataException($"The metadata log speaks of broker {id}, which is not registered.");
        }

        if (broker.Epoch != epoch)
        {
            throw new InvalidDataException(
                $"The metadata log speaks of broker {id} in epoch {epoch}, which is registered in epoch {broker.Epoch}.");
        }

        return broker;
    }

    private void Replay(TopicRecord record)
    {
        var conflicting = image.FindTopic(record.TopicId) ?? image.FindTopic(record.Name);
        if ((conflicting is not null && !_deletedTopics.ContainsKey(conflicting.Id))
            || !_newIdsByName.TryAdd(record.Name, record.TopicId)
            || _changedTopics.ContainsKey(record.TopicId))
        {
            throw new InvalidDataException(
                $"The metadata log creates the topic '{record.Name}' with id {record.TopicId} a second time.");
        }

        _changedTopics.Add(record.TopicId, new TopicInProgress(new TopicImage(record.Name, record.TopicId, []), []));
    }

    private void Replay(PartitionRecord record)
    {
        var partitions = GetTopicForUpdate(record.TopicId).Partitions;
        ImmutableArray<int> replicas = [.. record.Replicas];
        var registration = new PartitionRegistration(
            replicas,
            ArrayInterner.Directories(record.Directories, replicas.Length, partitions),
            ArrayInterner.Isr(record.Isr, replicas),
            [.. record.RemovingReplicas],
            [.. record.AddingReplicas],
            [.. record.EligibleLeaderReplicas ?? []],
            [.. record.LastKnownElr ?? []],
            record.Leader,
            record.LeaderEpoch,
            record.PartitionEpoch)
        {
            LeaderRecoveryState = record.LeaderRecoveryState,
        };
        if (record.PartitionId < partitions.Count)
        {
            partitions[record.PartitionId] = registration;
        }
        else if (record.PartitionId == partitions.Count)
        {
            partitions.Add(registration);
        }
        else
        {
            throw new InvalidDataException(
                $"The metadata log skips from partition {partitions.Count - 1} to {record.PartitionId} of {record.TopicId}.");
        }
    }

    private void Replay(PartitionChangeRecord record)
    {
        const int noLeaderChange = -2;
        var partitions = GetTopicForUpdate(record.TopicId).Partitions;
        if (record.PartitionId < 0 || record.PartitionId >= partitions.Count)
        {
            throw new InvalidDataException(
                $"The metadata log changes partition {record.PartitionId} of {record.TopicId}, which has {partitions.Count}.");
        }

        var old = partitions[record.PartitionId];
        var replicas = ReplaceIfSet(old.Replicas, record.Replicas);
        var directories = record.Directories ?? (IReadOnlyList<Guid>)old.Directories;
        var isr = record.Isr is null ? old.Isr : ArrayInterner.Isr(record.Isr, replicas);
        var recoveryState = record.LeaderRecoveryState < 0 ? old.LeaderRecoveryState : record.LeaderRecoveryState;
        var leader = old.Leader;
        var leaderEpoch = old.LeaderEpoch;
        if (record.Leader != noLeaderChange)
        {
            // Naming a leader starts a new leader epoch, even if the leader stays the same.
            leader = record.Leader;
            leaderEpoch++;
        }

        partitions[record.PartitionId] = old with
        {
            Replicas = replicas,
            Directories = ArrayInterner.Directories(directories, replicas.Length, partitions),
            Isr = isr,
            LeaderRecoveryState = recoveryState,
            RemovingReplicas = ReplaceIfSet(old.RemovingReplicas, record.RemovingReplicas),
            AddingReplicas = ReplaceIfSet(old.AddingReplicas, record.AddingReplicas),
            EligibleLeaderReplicas = ReplaceIfSet(old.EligibleLeaderReplicas, record.EligibleLeaderReplicas),
            LastKnownElr = ReplaceIfSet(old.LastKnownElr, record.LastKnownElr),
            Leader = leader,
            LeaderEpoch = leaderEpoch,
            PartitionEpoch = old.PartitionEpoch + 1,
        };
    }

    /// <summary>A change record has null for each list that stays as it is.</summary>
    private static ImmutableArray<T> ReplaceIfSet<T>(ImmutableArray<T> current, List<T>? replacement) =>
        replacement is null ? current : [.. replacement];

    private void Replay(RemoveTopicRecord record)
    {
        string name;
        if (image.FindTopic(record.TopicId) is null && _changedTopics.TryGetValue(record.TopicId, out var unapplied))
        {
            name = unapplied.Topic.Name;
            _newIdsByName.Remove(name);
        }
        else
        {
            var topic = GetExistingTopic(record.TopicId);
            _deletedTopics.Add(topic.Id, topic);
            name = topic.Name;
        }

        _changedTopics.Remove(record.TopicId);
        _configs.Remove(ConfigResource.Topic(name));
        _losses = _losses.RemoveTopic(record.TopicId);
        _mirrors = MirrorRecords.RemoveTopic(_mirrors, record.TopicId);
    }

    private void Replay(LogHistoryRecord record)
    {
        var (topic, partitions) = GetTopicForUpdate(record.TopicId);
        var changed = topic with { ContinuedLogId = record.ContinuedLogId, History = HistoryRecords.Read(record) };
        _changedTopics[record.TopicId] = new TopicInProgress(changed, partitions);

        // The topic's settings show its history, and services cache them.
        _changedConfigs.Add(ConfigResource.Topic(topic.Name));
    }

    private void Replay(LossRecord record)
    {
        if (!_changedTopics.ContainsKey(record.TopicId))
        {
            // Throws if the topic does not exist.
            GetExistingTopic(record.TopicId);
        }

        _losses = _losses.Add(RecordedLoss.Of(record));
    }

    private void Replay(ConfigRecord record)
    {
        var resource = new ConfigResource((ConfigResourceType)record.ResourceType, record.ResourceName);
        var config = _configs.GetValueOrDefault(resource) ?? ImmutableSortedDictionary<string, string>.Empty;
        config = record.Value is null ? config.Remove(record.Name) : config.SetItem(record.Name, record.Value);
        _changedConfigs.Add(resource);
        if (config.IsEmpty)
        {
            _configs.Remove(resource);
        }
        else
        {
            _configs[resource] = config;
        }
    }

    private void Replay(RegisterBrokerRecord record) =>
        _brokers[record.BrokerId] = new BrokerRegistration(
            record.BrokerId,
            record.BrokerEpoch,
            record.IncarnationId,
            [
                .. record.EndPoints.Select(
                    endPoint =>
                        new BrokerEndPoint(endPoint.Name, endPoint.Host, endPoint.Port, endPoint.SecurityProtocol)),
            ],
            [.. record.LogDirs],
            record.Rack,
            record.Fenced,
            record.InControlledShutdown)
        {
            Features = [.. record.Features.Select(
                feature => new FeatureRange(feature.Name, feature.MinSupportedVersion, feature.MaxSupportedVersion))],
            CordonedDirectories = [.. record.CordonedLogDirs ?? []],
        };

    private void Replay(BrokerRegistrationChangeRecord record)
    {
        // Kafka's encoding of the two flags: -1 clears, 0 leaves as it is, 1 sets.
        static bool ApplyFlagChange(sbyte change, bool current) => change == 0 ? current : change > 0;
        var old = GetRegisteredBroker(record.BrokerId, record.BrokerEpoch);
        _brokers[record.BrokerId] = old with
        {
            Fenced = ApplyFlagChange(record.Fenced, old.Fenced),
            InControlledShutdown = ApplyFlagChange(record.InControlledShutdown, old.InControlledShutdown),
            LogDirectories = record.LogDirs is { Count: > 0 } ? [.. record.LogDirs] : old.LogDirectories,
            CordonedDirectories = ReplaceIfSet(old.CordonedDirectories, record.CordonedLogDirs),
        };
    }
}

/// <summary>
/// Lets equal ISR and directory lists share one array, which halves the memory of an image. Most partitions are fully
/// in sync and use the same directories as other partitions of their topic.
/// </summary>
internal static class ArrayInterner
{
    private const int MaxSharedListLength = 8;

    /// <summary>
    /// How many partitions are searched for an equal list. Three brokers with one directory each give six different
    /// lists.
    /// </summary>
    private const int MaxPartitionsSearched = 16;

    private static readonly ImmutableArray<Guid>[] UnassignedByReplicaCount =
        [
            .. Enumerable.Range(0, MaxSharedListLength + 1)
                .Select(count => Enumerable.Repeat(Guid.Empty, count).ToImmutableArray()),
        ];

    public static ImmutableArray<int> Isr(List<int> isr, ImmutableArray<int> replicas) =>
        replicas.AsSpan().SequenceEqual(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(isr))
            ? replicas
            : [.. isr];

    /// <summary>
    /// Returns one directory id per replica. If the list's length differs from the number of replicas, the list belongs
    /// to another replica set, so all directories are returned as unassigned.
    /// </summary>
    /// <param name="others">The topic's partitions so far.</param>
    public static ImmutableArray<Guid> Directories(
        IReadOnlyList<Guid> directories, int replicas, List<PartitionRegistration> others)
    {
        if (directories.Count != replicas || directories.All(directory => directory == Guid.Empty))
        {
            return replicas <= MaxSharedListLength
                ? UnassignedByReplicaCount[replicas]
                : [.. Enumerable.Repeat(Guid.Empty, replicas)];
        }

        if (directories is ImmutableArray<Guid> same)
        {
            return same;
        }

        foreach (var other in others.Take(MaxPartitionsSearched))
        {
            if (other.Directories.SequenceEqual(directories))
            {
                return other.Directories;
            }
        }

        return [.. directories];
    }
}
