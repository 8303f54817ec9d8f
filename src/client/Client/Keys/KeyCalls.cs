using System.Collections.Concurrent;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;
using AppendResult = Milena.Protocol.AppendToKeysResponse.KeyAppendResult;

namespace Milena.Client;

/// <summary>
/// Sends the requests of <see cref="KeyClient"/> to the leader of a key's partition, and retries them.
/// </summary>
internal sealed class KeyCalls(ClusterLink cluster)
{
    private readonly ConcurrentDictionary<int, KeyAppendSender> _senders = new();
    private readonly VersionOrigins _origins = new();

    public LogPinCheck Logs { get; } = new(new AdminClient(cluster));

    /// <param name="batch">The record batch. It contains an append id, which makes retries idempotent.</param>
    public Task<AppendResult> AppendAsync(
        LogPins pins,
        string topic,
        byte[] key,
        KeyTag expected,
        byte[] batch,
        bool isIdNew,
        CancellationToken cancellation)
    {
        // Retries keep the first attempt's origin. A read may meanwhile return the same number from another log.
        LogVersion? origin = expected.HasLog || pins.Contains(topic) ? expected.Log : null;
        return SendToLeaderWithRetriesAsync(pins, topic, key, SendAppendAsync, cancellation);

        async Task<(ErrorCode, string?, AppendResult)> SendAppendAsync(
            Guid topicId, PartitionView leader, CancellationToken token)
        {
            var partition = new TopicPartition(topic, leader.Index);
            origin ??= _origins.FindLog(partition, expected.Version);
            var append = new AppendToKeysRequest.KeyAppend
            {
                TopicId = topicId,
                PartitionIndex = leader.Index,
                ExpectedVersion = expected.Version,
                LogId = origin.Value.LogId,
                ForkId = origin.Value.ForkId,
                IsIdNew = isIdNew,
                Records = new Records(batch),
            };
            var sender = _senders.GetOrAdd(
                leader.Leader, static (broker, link) => new KeyAppendSender(link, broker), cluster);
            var result = await sender.SendAsync(append, token).ConfigureAwait(false);
            var log = new LogVersion(result.LogId, result.ForkId);
            _origins.RememberLog(partition, result.Version, log);
            if (result.ErrorCode == KeyIndexes.Conflict)
            {
                throw new VersionConflictException(topic, expected.Version, result.Version) { Log = log };
            }

            return (result.ErrorCode, result.ErrorMessage, result);
        }
    }

    /// <param name="request">The request. This method sets its topic id and partition.</param>
    public Task<Answer<ReadKeyResponse>> ReadAsync(
        LogPins pins,
        string topic,
        ReadKeyRequest request,
        CancellationToken cancellation) => SendToLeaderWithRetriesAsync(
        pins,
        topic,
        request.Key,
        async (topicId, partition, token) =>
        {
            request.TopicId = topicId;
            request.PartitionIndex = partition.Index;
            var response = await cluster.RequestAsync<ReadKeyResponse>(
                partition.Leader, ConnectionUse.KeyReads, ApiKey.ReadKey, request, token)
                .ConfigureAwait(false);
            var error = response.Message.ErrorCode;
            var message = response.Message.ErrorMessage;
            if (error != ErrorCode.None)
            {
                response.Dispose();
            }
            else
            {
                var log = new LogVersion(response.Message.LogId, response.Message.ForkId);
                _origins.RememberLog(new TopicPartition(topic, partition.Index), response.Message.Version, log);
            }

            return (error, message, response);
        },
        cancellation);

    private async Task<T> SendToLeaderWithRetriesAsync<T>(
        LogPins pins,
        string topic,
        ReadOnlyMemory<byte> key,
        Func<Guid, PartitionView, CancellationToken, Task<(ErrorCode, string?, T)>> send,
        CancellationToken cancellation)
    {
        var options = cluster.Options;
        var start = options.Time.GetTimestamp();
        ClientException? ambiguousFailure = null;
        for (var attempt = 1; ; attempt++)
        {
            cancellation.ThrowIfCancellationRequested();
            var view = await cluster.GetExistingTopicAsync(topic, cancellation).ConfigureAwait(false);
            var partition = view.Partitions[view.FindPartitionOfKey(key.Span)];
            var problem = partition.Leader < 0
                ? CreateError(topic, ErrorCode.LeaderNotAvailable, message: null)
                : await Logs.FindErrorAsync(pins, view, partition, cancellation).ConfigureAwait(false);
            try
            {
                if (problem is null)
                {
                    var (error, message, result) = await send(view.Id, partition, cancellation).ConfigureAwait(false);
                    if (error == ErrorCode.None)
                    {
                        return result;
                    }

                    problem = CreateError(topic, error, message);
                }
            }
            catch (Exception e) when (Errors.IsLostConnection(e))
            {
                problem = new ClientException(
                    ErrorCode.NetworkException,
                    $"The leader of {topic}-{partition.Index} did not respond: {e.Message}",
                    e);
            }
            catch (NotSupportedException e)
            {
                problem = new ClientException(
                    ErrorCode.UnsupportedVersion, "This broker has no key index. It needs Milena 0.4 or later.", e);
            }

            if (!problem.IsRetriable)
            {
                if (ambiguousFailure is null)
                {
                    throw problem;
                }

                // A non-retriable code would tell the caller that nothing was appended, but an earlier attempt may have
                // succeeded. Report that attempt's retriable code instead.
                throw new ClientException(
                    ambiguousFailure.Code, $"{ambiguousFailure.Message} Then: {problem.Message}", problem);
            }

            if (options.Time.GetElapsedTime(start) >= options.CallTimeout)
            {
                throw problem;
            }

            if (problem.Code is ErrorCode.NetworkException or ErrorCode.RequestTimedOut
                or ErrorCode.NotEnoughReplicasAfterAppend)
            {
                ambiguousFailure = problem;
            }

            await cluster.Backoff.WaitAsync(attempt, cancellation).ConfigureAwait(false);
            await TryRefreshMetadataAsync(cancellation).ConfigureAwait(false);
        }
    }

    private static ClientException CreateError(string topic, ErrorCode error, string? message) =>
        new(error, message ?? $"The request for a key of the topic '{topic}' failed: {error}.");

    private async Task TryRefreshMetadataAsync(CancellationToken cancellation)
    {
        try
        {
            await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (e.IsRetriable)
        {
            // The next attempt goes to the known leader, and reports its own error.
        }
    }
}
