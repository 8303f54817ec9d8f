using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// A compacted topic that every worker reads in full and writes to. Records that cannot be applied are skipped.
/// Thread-safe.
/// </summary>
internal sealed partial class CompactedTopic : IStateLog
{
    private readonly SharedTopic _topic;
    private volatile bool _hasLostRecords;

    /// <param name="partitions">The partition count, used if the topic must be created.</param>
    /// <param name="apply">
    /// Called for every committed record in the order of its partition, by one thread at a time.
    /// </param>
    /// <param name="changed">Called after records were applied.</param>
    public CompactedTopic(
        MilenaClient client,
        string topic,
        int partitions,
        Action<ConsumedRecord<string, byte[]>> apply,
        Action? changed,
        ILogger logger)
    {
        var followOptions = new FollowOptions<string>(topic, ApplyOrSkip)
        {
            Moved = _ => changed?.Invoke(),
            Failed = (error, _) => NotRead(logger, topic, error.Message),
            Truncated = ReportLoss,
            MaxBackoff = TimeSpan.FromSeconds(1),
        };
        _topic = new SharedTopic(client, followOptions, partitions);

        void ReportLoss()
        {
            _hasLostRecords = true;
            Truncated(logger, topic);
        }

        void ApplyOrSkip(ConsumedRecord<string, byte[]> record)
        {
            try
            {
                apply(record);
            }
            catch (Exception e) when (!Causes.IsOutOfMemory(e))
            {
                // Skip the record: whatever another program has written must not keep all connectors from running.
                LeftOut(logger, record.TopicPartition, record.Offset, e.Message);
            }
        }
    }

    /// <summary>Whether records that were applied are gone, so that a restarted worker has another state.</summary>
    public bool HasLostRecords => _hasLostRecords;

    /// <inheritdoc cref="SharedTopic.OpenAsync"/>
    public Task OpenAsync(CancellationToken cancellation) => _topic.OpenAsync(cancellation);

    /// <inheritdoc cref="SharedTopic.CatchUpAsync(CancellationToken)"/>
    public Task CatchUpAsync(CancellationToken cancellation) => _topic.CatchUpAsync(cancellation);

    /// <inheritdoc/>
    /// <exception cref="ClientException">The cluster does not accept the records.</exception>
    public async Task<long> WriteAsync(
        IReadOnlyList<KeyValuePair<string, byte[]?>> records, CancellationToken cancellation)
    {
        var positions = await Task.WhenAll(
            records.Select(record => _topic.SendAsync(record.Key, record.Value, null, cancellation)));
        foreach (var position in positions)
        {
            await _topic.WaitAsync(position.Partition, position.Offset, cancellation);
        }

        return positions is [.., var last] ? last.Offset : -1;
    }

    public ValueTask DisposeAsync() => _topic.DisposeAsync();

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The worker cannot read its topic {Topic}, and tries again: {Reason}")]
    private static partial void NotRead(ILogger log, string topic, string reason);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "The topic {Topic} has lost records that this worker has read. Restart the worker, and check its connectors and their offsets")]
    private static partial void Truncated(ILogger log, string topic);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The record at offset {Offset} of {Partition} is left out: {Reason}")]
    private static partial void LeftOut(ILogger log, TopicPartition partition, long offset, string reason);
}
