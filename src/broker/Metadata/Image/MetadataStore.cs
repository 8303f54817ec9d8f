using System.Collections.Immutable;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Metadata.Image;

/// <summary>What changed from one image to the next.</summary>
public sealed record ImageChange(
    MetadataImage Image,
    IReadOnlyCollection<Guid> ChangedTopics,
    IReadOnlyCollection<TopicImage> DeletedTopics,
    IReadOnlyCollection<ConfigResource> ChangedConfigs)
{
    /// <summary>
    /// The records that lead from the previous image to this one; null for a snapshot. Valid only during the
    /// notification.
    /// </summary>
    public IReadOnlyList<IMessage>? Records { get; init; }
}

/// <summary>
/// This node's copy of the committed metadata. Applies the log and notifies observers of each change.
/// </summary>
/// <remarks>Only the metadata log's thread writes. Any thread may read, without a lock.</remarks>
public sealed class MetadataStore
{
    private long _publishedOffset = -1;
    private MetadataImage _current = MetadataImage.Empty;
    private readonly Lock _waitingLock = new();
    private readonly Lock _notifyLock = new();
    private readonly PriorityQueue<TaskCompletionSource, long> _waiting = new();
    private readonly ChangeSignal _changed = new();
    private ImmutableList<Action<ImageChange>> _observers = [];

    public MetadataImage Current => Volatile.Read(ref _current);

    /// <summary>
    /// Calls <paramref name="observer"/> after each change, in order, on the log's thread. The observer must hand work
    /// off and return quickly.
    /// </summary>
    public void Observe(Action<ImageChange> observer) =>
        ImmutableInterlocked.Update(ref _observers, list => list.Add(observer));

    /// <summary>
    /// Like <see cref="Observe"/>, but a first call reports all existing topics as changed. No change comes before that
    /// call or is missed after it.
    /// </summary>
    public void ObserveAll(Action<ImageChange> observer)
    {
        lock (_notifyLock)
        {
            observer(new ImageChange(Current, [.. Current.TopicsById.Keys], [], []));
            Observe(observer);
        }
    }

    /// <summary>
    /// Completes when the metadata up to an offset is applied here, and all observers have been notified.
    /// </summary>
    public Task WhenAppliedAsync(long offset)
    {
        lock (_waitingLock)
        {
            if (_publishedOffset >= offset)
            {
                return Task.CompletedTask;
            }

            var applied = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(applied, offset);
            return applied.Task;
        }
    }

    /// <summary>Completes when further metadata is applied here, and all observers have been notified.</summary>
    public Task NextChange() => _changed.Next();

    public void Apply(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot)
    {
        var before = isSnapshot ? MetadataImage.Empty : _current;
        var delta = new MetadataDelta(before);
        foreach (var record in records)
        {
            delta.Replay(record);
        }

        var image = delta.Apply(lastOffset, epoch);
        var change = isSnapshot
            ? DescribeSnapshotChange(_current, image, delta)
            : new ImageChange(image, delta.ChangedTopics, delta.DeletedTopics, delta.ChangedConfigs)
            {
                Records = records,
            };
        lock (_notifyLock)
        {
            Volatile.Write(ref _current, image);
            foreach (var observer in _observers)
            {
                observer(change);
            }
        }

        CompleteWaitersUpTo(image.Offset);
        _changed.Notify();
    }

    private void CompleteWaitersUpTo(long offset)
    {
        lock (_waitingLock)
        {
            _publishedOffset = offset;
            while (_waiting.TryPeek(out var waiter, out var awaitedOffset) && awaitedOffset <= offset)
            {
                _waiting.Dequeue();
                waiter.SetResult();
            }
        }
    }

    /// <summary>A snapshot does not list deletions, so they are found by comparing with the previous image.</summary>
    private static ImageChange DescribeSnapshotChange(MetadataImage before, MetadataImage after, MetadataDelta delta)
    {
        var deletedTopics = before.TopicsById.Values.Where(topic => after.FindTopic(topic.Id) is null).ToList();
        var deletedConfigs = before.Configs.Keys.Where(resource => !after.Configs.ContainsKey(resource));
        return new ImageChange(after, delta.ChangedTopics, deletedTopics, [.. delta.ChangedConfigs, .. deletedConfigs]);
    }
}
