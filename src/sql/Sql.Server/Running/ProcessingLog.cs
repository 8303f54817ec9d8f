using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Writes the errors of this node's queries, such as skipped records and failed expressions, to the processing log
/// topic.
/// </summary>
/// <remarks>
/// Writes are best effort and never block or fail a query. The number of lost entries is reported in the node's log.
/// </remarks>
internal sealed partial class ProcessingLog(MilenaClient client, ProcessingLogOptions options, ILogger logger)
{
    /// <summary>The maximum total size of the entries in flight.</summary>
    private const int MaxPendingBytes = 8 << 20;

    private long _pendingBytes;
    private long _lostEntries;

    public string Topic => options.Topic;

    public long LostEntries => Interlocked.Read(ref _lostEntries);

    /// <summary>
    /// The statement that creates a stream over the log's topic; null if <c>stream.auto.create</c> is off.
    /// </summary>
    public string? Statement
    {
        get
        {
            if (options.Stream is not { } stream)
            {
                return null;
            }

            return $"CREATE STREAM IF NOT EXISTS `{stream.ToUpperInvariant()}` ({ProcessingEntries.Columns}) "
                + $"WITH (KAFKA_TOPIC='{options.Topic}', VALUE_FORMAT='JSON', KEY_FORMAT='KAFKA');";
        }
    }

    /// <summary>
    /// Creates the topic if <c>topic.auto.create</c> is on. Transient errors are retried; a permanent error is only
    /// logged.
    /// </summary>
    public Task CreateTopicAsync(CancellationToken stopping)
    {
        if (!options.CreatesTopic)
        {
            return Task.CompletedTask;
        }

        return SupervisedLoop.Restarts((error, _) => LogSetupFailure(error))
            .Unless(error => !FailureClassifier.IsTransient(error), LogSetupFailure)
            .RunAsync(() => CreateTopicIfMissingAsync(stopping), stopping);
    }

    public void LogSetupFailure(Exception error) => NotSetUp(logger, options.Topic, error.Message);

    public void WriteDeserializationError(Plan query, FailedRecord failed) =>
        WriteInBackground(
            ProcessingEntries.CreateDeserializationError(query.Id, failed, FilterCause(failed.Error), options.HasRows));

    public void WriteProcessingError(Plan query, string message, Exception? cause, object?[]? row) =>
        WriteInBackground(
            ProcessingEntries.CreateProcessingError(
                query.Id, message, FilterCause(cause), options.HasRows ? row : null));

    public void WriteQueryFailure(Plan query, string node, Exception error) =>
        WriteInBackground(ProcessingEntries.CreateQueryFailure(query.Id, node, FilterCause(error)));

    private Exception? FilterCause(Exception? cause) => options.HasCauses ? cause : null;

    private async Task CreateTopicIfMissingAsync(CancellationToken stopping)
    {
        var topic = new NewTopic(options.Topic, options.Partitions, options.Replicas);
        var created = await client.Admin.CreateTopicsAsync([topic], cancellation: stopping);
        if (created.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.TopicAlreadyExists) is { } rejection)
        {
            throw rejection;
        }
    }

    private void WriteInBackground(byte[] entry) => _ = SendEntryAsync(entry);

    private async Task SendEntryAsync(byte[] entry)
    {
        try
        {
            var pendingBytes = Interlocked.Add(ref _pendingBytes, entry.Length);
            if (pendingBytes > MaxPendingBytes)
            {
                CountLostEntry("entries come faster than the topic takes them");
                return;
            }

            await client.SendAsync<byte[], byte[]>(options.Topic, null, entry);
        }
        catch (Exception e)
        {
            CountLostEntry(e.Message);
        }
        finally
        {
            Interlocked.Add(ref _pendingBytes, -entry.Length);
        }
    }

    private void CountLostEntry(string reason)
    {
        // Log only at powers of two, because bad records would otherwise flood the node's log.
        var lost = Interlocked.Increment(ref _lostEntries);
        if (long.IsPow2(lost))
        {
            Lost(logger, options.Topic, lost, reason);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The processing log in {Topic} cannot be set up: {Reason}")]
    private static partial void NotSetUp(ILogger log, string topic, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The processing log in {Topic} lacks {Count} entries of this node: {Reason}")]
    private static partial void Lost(ILogger log, string topic, long count, string reason);
}
