using System.Collections.Concurrent;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>
/// Sends the requests of <see cref="KeyClient"/> to the leader of a key's partition, and retries them.
/// </summary>
internal sealed class KeyCalls(ClusterLink cluster)
{
    private readonly ConcurrentDictionary<int, KeyAppendSender> _senders = new();

    public LogPinCheck Logs { get; } = new(new AdminClient(cluster));

    /// <param name="batch">The record batch. It contains an append id, which makes retries idempotent.</param>
    public Task<long> AppendAsync(
        LogPins pins,
        string topic,
        byte[] key,
        long expectedVersion,
        byte[] batch,
        bool isIdNew,
        CancellationToken cancellation) => SendToLeaderWithRetriesAsync(
            pins,
            topic,
            key,
            async (topicId, partition, token) =>
            {
                var sender = _senders.GetOrAdd(
                    partition.Leader, static (broker, link) => new KeyAppendSender(link, broker), cluster);
                var append = new AppendToKeysRequest.KeyAppend
                {
                    TopicId = topicId,
                    PartitionIndex = partition.Index,
                    ExpectedVersion = expectedVersion,
                    IsIdNew = isIdNew,
                    Records = new Records(batch),
                };
                var result = await sender.SendAsync(append, token).ConfigureAwait(false);
                if (result.ErrorCode == KeyIndexes.Conflict)
                {
                    throw new VersionConflictException(topic, expectedVersion, result.Version);
                }

                return (result.ErrorCode, result.ErrorMessage, result.Version);
            },
            cancellation);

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
