using Milena.Model;

namespace Milena.Client;

/// <summary>
/// A topic that all nodes of a service follow and write to. It is created if it is missing. Thread-safe.
/// </summary>
/// <remarks>If the topic is recreated, the new topic's records are applied on top of the existing state.</remarks>
/// <param name="following">
/// Must have <see cref="FollowOptions{TKey}.Failed"/> and <see cref="FollowOptions{TKey}.Truncated"/>: every error is
/// logged and retried.
/// </param>
/// <param name="partitions">The partition count, if the topic must be created.</param>
/// <param name="replicas">The replication factor, if the topic must be created.</param>
/// <param name="configs">
/// The settings, if the topic must be created. Null means compacted, and an existing topic must then be compacted too.
/// </param>
internal sealed class SharedTopic(
    MilenaClient client,
    FollowOptions<string> following,
    int partitions,
    int? replicas = null,
    IReadOnlyDictionary<string, string>? configs = null)
    : IAsyncDisposable
{
    private readonly Producer _producer = client.CreateProducer(new ProducerOptions { Linger = TimeSpan.Zero });
    private readonly CancellationTokenSource _stopping = new();
    private volatile TopicFollower<string>? _follower;
    private volatile TaskCompletionSource _followerChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task? _running;

    /// <summary>
    /// Completes when the existing records are applied. Retries until the cluster responds. One call at a time.
    /// </summary>
    /// <remarks>
    /// Does not wait for open transactions, which could deadlock: a killed writer aborts its transaction only when it
    /// restarts, and that restart may be waiting for this call.
    /// </remarks>
    public async Task OpenAsync(CancellationToken cancellation)
    {
        _running ??= following.Retrying.Start(FollowCurrentTopicAsync, _stopping.Token);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stopping.Token);
        await following.Retrying.RunAsync(() => CatchUpAsync(pastOpenTransactions: false, linked.Token), linked.Token)
            .ConfigureAwait(false);
        linked.Token.ThrowIfCancellationRequested();
    }

    /// <summary>Completes when all that was committed before the call is applied.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public Task CatchUpAsync(CancellationToken cancellation) => CatchUpAsync(pastOpenTransactions: true, cancellation);

    /// <summary>
    /// Writes a record. Records of one partition keep the order of the calls. A value of null deletes the key.
    /// </summary>
    /// <returns>The record's position, for <see cref="WaitAsync"/>. The offset is -1 if it was not reported.</returns>
    /// <exception cref="ClientException">The record could not be written.</exception>
    public async Task<RecordPosition> SendAsync(
        string key,
        byte[]? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers,
        CancellationToken cancellation)
    {
        var follower = _follower;
        var positionsBeforeSend = follower?.Positions;
        int? partition = following.IsOrdered ? 0 : null;
        var position = await _producer.SendAsync(
            following.Topic, key, value, Serdes.For<string>(), Serdes.For<byte[]>(), headers, partition,
            cancellation: cancellation).ConfigureAwait(false);
        var appliedOffset = positionsBeforeSend?.GetValueOrDefault(
            new TopicPartition(following.Topic, position.Partition))
            ?? 0;
        var isOffsetReused = position.Offset >= 0 && position.Offset < appliedOffset;
        if (isOffsetReused && await IsTopicUnchangedAsync(follower!, cancellation).ConfigureAwait(false))
        {
            // The new record got an offset that was already applied, so the log was truncated. Report that now,
            // because the follower may not have noticed yet.
            following.Truncated!();
        }
        else if (position.Offset < appliedOffset)
        {
            // The offset is unknown, or belongs to a recreated topic that the follower has not noticed yet. WaitAsync
            // would return before the record is applied, so catch up here.
            await CatchUpAsync(cancellation).ConfigureAwait(false);
        }

        return position;
    }

    /// <summary>Completes when the record at an offset is applied.</summary>
    /// <exception cref="TopicReplacedException">The record was deleted with its topic.</exception>
    public async Task WaitAsync(int partition, long offset, CancellationToken cancellation)
    {
        var end = KeyValuePair.Create(new TopicPartition(following.Topic, partition), offset + 1);
        try
        {
            var follower = await WaitForActiveFollowerAsync(cancellation).ConfigureAwait(false);
            await follower.WaitAsync([end], cancellation).ConfigureAwait(false);
        }
        catch (TopicReplacedException)
        {
            // The record may be in the new topic.
            await CatchUpAsync(cancellation).ConfigureAwait(false);
            if (_follower!.Positions.GetValueOrDefault(end.Key) < end.Value)
            {
                throw;
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await (_running ?? Task.CompletedTask).ConfigureAwait(false);
        _followerChanged.TrySetCanceled();
        await _producer.DisposeAsync().ConfigureAwait(false);
    }

    private async Task CatchUpAsync(bool pastOpenTransactions, CancellationToken cancellation)
    {
        while (true)
        {
            var follower = await WaitForActiveFollowerAsync(cancellation).ConfigureAwait(false);
            try
            {
                await VerifyTopicIdIfKnownAsync(follower, cancellation).ConfigureAwait(false);
                var ends = await follower.GetEndOffsetsAsync(pastOpenTransactions, cancellation).ConfigureAwait(false);
                await follower.WaitAsync(ends, cancellation).ConfigureAwait(false);
                return;
            }
            catch (TopicReplacedException)
            {
                // Catch up with the new topic instead.
            }
        }
    }

    private static async Task<bool> IsTopicUnchangedAsync(
        TopicFollower<string> follower, CancellationToken cancellation)
    {
        try
        {
            await follower.VerifyTopicIdAsync(cancellation).ConfigureAwait(false);
            return true;
        }
        catch (ClientException e) when (e is TopicReplacedException || e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            return false;
        }
    }

    private static async Task VerifyTopicIdIfKnownAsync(TopicFollower<string> follower, CancellationToken cancellation)
    {
        try
        {
            await follower.VerifyTopicIdAsync(cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            // A broker that has just started may not know the topic. If it is really gone, the request for its end
            // offsets fails.
        }
    }

    private async Task<TopicFollower<string>> WaitForActiveFollowerAsync(CancellationToken cancellation)
    {
        while (true)
        {
            // Take the signal before the check, so that no change is missed.
            var replaced = _followerChanged.Task;
            if (_follower is { Ended.IsCompleted: false } follower)
            {
                return follower;
            }

            await replaced.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Follows the topic until it is deleted or replaced. Then throws the reason, so that the supervising loop logs it
    /// and calls this method again.
    /// </summary>
    private async Task FollowCurrentTopicAsync()
    {
        var admin = client.Admin;
        var name = following.Topic;
        var formerTopicId = _follower?.TopicId;
        var topic = await StateTopics.FindAsync(admin, name, _stopping.Token).ConfigureAwait(false);
        if (topic is null)
        {
            await StateTopics.CreateAsync(
                admin,
                name,
                partitions,
                replicas,
                configs ?? StateTopics.Compacted,
                _stopping.Token).ConfigureAwait(false);
            topic = await StateTopics.FindAsync(admin, name, _stopping.Token).ConfigureAwait(false);
        }

        if (topic is null || topic.Id == formerTopicId)
        {
            throw StateTopics.CreateNotPropagatedError(name);
        }

        if (configs is null)
        {
            await StateTopics.RequireCompactedAsync(
                admin, name, isReplacement: formerTopicId is not null, _stopping.Token).ConfigureAwait(false);
        }

        var follower = new TopicFollower<string>(client, following, topic.Id, topic.Partitions.Count, formerTopicId);
        _follower = follower;
        await using (follower.ConfigureAwait(false))
        {
            var nextSignal = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _followerChanged, nextSignal).SetResult();
            var endReason = await follower.Ended.WaitAsync(_stopping.Token).ConfigureAwait(false);
            throw endReason;
        }
    }
}
