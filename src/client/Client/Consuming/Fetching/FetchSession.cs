using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// An incremental fetch session with one broker: each request lists only the partitions that changed since the last
/// request (KIP-227).
/// </summary>
/// <remarks>Only one request may be in flight at a time, because each request has its own session epoch.</remarks>
internal sealed class FetchSession
{
    private const int InitialEpoch = 0;
    private const int SessionlessEpoch = -1;
    private const int NoSessionId = 0;

    private readonly Dictionary<TopicPartition, Sent> _sent = [];
    private readonly Dictionary<Guid, string> _topicNamesById = [];
    private readonly Dictionary<TopicPartition, long> _endOffsets = [];
    private int _id;
    private int _epoch;

    /// <summary>A partition's fetch parameters, as they were last sent to the broker.</summary>
    private readonly record struct Sent(Guid TopicId, long Offset, int Epoch, int MaxBytes);

    /// <summary>Creates an instance for a single request, for which the broker keeps no session.</summary>
    public static FetchSession CreateSessionless() => new() { _epoch = SessionlessEpoch };

    /// <summary>Fills a request with the changes to the partitions that are to be fetched.</summary>
    /// <param name="wanted">The partitions to fetch, in priority order in case the response cannot hold all.</param>
    public void FillRequest(
        FetchRequest request, IReadOnlyList<PartitionPosition> wanted, ClusterView view, int maxPartitionBytes)
    {
        var current = wanted
            .Select(position => (position.Partition, State: GetPartitionState(position, view, maxPartitionBytes)))
            .ToList();
        if (current.Exists(entry => HasTopicIdChanged(entry.Partition, entry.State)))
        {
            // The topic was deleted and created again with the same name.
            Restart();
        }

        request.SessionId = _id;
        request.SessionEpoch = _epoch;
        if (_epoch == InitialEpoch)
        {
            _sent.Clear();
            _topicNamesById.Clear();
            _endOffsets.Clear();
        }

        var changed = current.Where(entry => HasStateChanged(entry.Partition, entry.State)).ToList();
        AddForgottenPartitions(request, wanted);
        AddChangedPartitions(request, changed);
    }

    private bool HasTopicIdChanged(TopicPartition partition, Sent state) =>
        _sent.TryGetValue(partition, out var previous) && previous.TopicId != state.TopicId;

    private bool HasStateChanged(TopicPartition partition, Sent state) =>
        !_sent.TryGetValue(partition, out var previous) || previous != state;

    private void AddChangedPartitions(FetchRequest request, List<(TopicPartition Partition, Sent State)> changed)
    {
        request.Topics = [];
        foreach (var (partition, state) in changed)
        {
            _sent[partition] = state;
            _topicNamesById[state.TopicId] = partition.Topic;
            // Keep the priority order, even if a topic then appears several times. Idle partitions come first, so
            // grouping by topic would move the busy partitions of the same topic ahead of all other topics.
            if (request.Topics.Count == 0 || request.Topics[^1].Topic != partition.Topic)
            {
                request.Topics.Add(new() { Topic = partition.Topic, TopicId = state.TopicId });
            }

            request.Topics[^1].Partitions.Add(new()
            {
                Partition = partition.Partition,
                FetchOffset = state.Offset,
                CurrentLeaderEpoch = state.Epoch,
                PartitionMaxBytes = state.MaxBytes,
            });
        }
    }

    private void AddForgottenPartitions(FetchRequest request, IReadOnlyList<PartitionPosition> wanted)
    {
        var forgotten = _sent.Keys
            .Except(wanted.Select(position => position.Partition))
            .Select(partition => (Partition: partition, _sent[partition].TopicId))
            .ToList();
        foreach (var (partition, _) in forgotten)
        {
            _sent.Remove(partition);
            _endOffsets.Remove(partition);
        }

        request.ForgottenTopicsData =
        [
            .. forgotten.GroupBy(entry => (entry.Partition.Topic, entry.TopicId)).Select(
                topic => new FetchRequest.ForgottenTopic
                {
                    Topic = topic.Key.Topic,
                    TopicId = topic.Key.TopicId,
                    Partitions = [.. topic.Select(entry => entry.Partition.Partition)],
                }),
        ];
    }

    /// <summary>Resolves the name of a topic in a response; null if the topic was not requested.</summary>
    public string? GetTopicName(FetchResponse.FetchableTopicResponse topic) =>
        string.IsNullOrEmpty(topic.Topic) ? _topicNamesById.GetValueOrDefault(topic.TopicId) : topic.Topic;

    /// <summary>Records the end offset that the broker reported for a partition; -1 after an error.</summary>
    public void SetEndOffset(TopicPartition partition, long offset) => _endOffsets[partition] = offset;

    /// <summary>
    /// The last end offset that the broker reported, or -1. It is kept because the broker does not repeat unchanged
    /// partitions, even after a seek.
    /// </summary>
    public long GetEndOffset(TopicPartition partition) => _endOffsets.GetValueOrDefault(partition, -1);

    /// <summary>Notes the response to the last request.</summary>
    public void OnResponse(ErrorCode error, int sessionId)
    {
        if (error == ErrorCode.FetchSessionIdNotFound)
        {
            _id = NoSessionId;
            _epoch = InitialEpoch;
        }
        else if (error != ErrorCode.None)
        {
            Restart();
        }
        else if (sessionId == NoSessionId)
        {
            // The broker has no space for a session, so the next request is a full one.
            _id = NoSessionId;
            _epoch = InitialEpoch;
        }
        else
        {
            // The epoch wraps to 1, because 0 starts a new session.
            _id = sessionId;
            _epoch = _epoch == int.MaxValue ? 1 : _epoch + 1;
        }
    }

    /// <summary>
    /// Call it when the broker's session state is unknown, as after a lost response. The next request closes the
    /// session and starts a new one.
    /// </summary>
    public void Restart() => _epoch = InitialEpoch;

    private static Sent GetPartitionState(PartitionPosition position, ClusterView view, int maxPartitionBytes)
    {
        var topic = view.Topics.GetValueOrDefault(position.Partition.Topic);
        var leaderEpoch = topic?.Find(position.Partition.Partition)?.LeaderEpoch ?? -1;
        return new Sent(topic?.Id ?? Guid.Empty, position.FetchOffset, leaderEpoch, maxPartitionBytes);
    }
}
