using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Deletes records from internal topics when the application no longer needs them. These topics have unlimited
/// retention.
/// </summary>
/// <remarks>It deletes processed records of repartition topics, and changelog records of expired windows.</remarks>
internal sealed partial class ProcessedRecords(ApplicationSetup setup)
{
    /// <summary>The longest wait between retries, in purge intervals. Each denial may reach the audit log.</summary>
    private const int MaxRetryIntervals = 120;

    private readonly HashSet<string> _repartitionTopics =
        [.. setup.Topology.InternalTopics.Keys.Select(setup.Names.ResolveTopic)];
    private readonly Dictionary<TopicPartition, long?> _processedOffsets = [];
    private readonly Dictionary<TopicPartition, OffsetSpec> _firstNeededChangelogTimes = [];

    /// <summary>Only a running purge changes it.</summary>
    private readonly HashSet<TopicPartition> _deniedPartitions = [];
    private Task _purge = Task.CompletedTask;
    private long _purgedAt = setup.Options.Time.GetTimestamp();

    /// <summary>How many purges in a row have only tried the denied partitions again.</summary>
    private int _retryCount;

    /// <summary>Deletes the records below these offsets in the background, at most once per purge interval.</summary>
    /// <param name="tasks">Tasks that have just committed, and have processed nothing since.</param>
    public void PurgeIfDue(
        IEnumerable<RunningTask> tasks, IReadOnlyDictionary<TopicPartition, CommittedOffset> committed)
    {
        foreach (var (partition, position) in committed.Where(pair => _repartitionTopics.Contains(pair.Key.Topic)))
        {
            _processedOffsets[partition] = position.Offset;
        }

        foreach (var task in tasks.Where(running => running.HasStartedProcessing).Select(running => running.Task))
        {
            foreach (var (name, store) in task.Stores)
            {
                if (store is ExpiringStore { FirstLoggedMs: > 0 and var firstMs }
                    && setup.Topology.Stores[name].IsPurged)
                {
                    var changelog = new TopicPartition(setup.Names.GetChangelogTopic(name), task.Id.Partition);
                    _firstNeededChangelogTimes[changelog] = OffsetSpec.At(
                        DateTimeOffset.FromUnixTimeMilliseconds(firstMs));
                }
            }
        }

        PurgeIfDue();
    }

    /// <summary>Deletes what earlier commits have released, at most once per purge interval.</summary>
    public void PurgeIfDue()
    {
        if (!_purge.IsCompleted)
        {
            return;
        }

        var isRetry = _processedOffsets.Count == 0 && _firstNeededChangelogTimes.Count == 0;
        if (isRetry && _deniedPartitions.Count == 0)
        {
            return;
        }

        var intervals = isRetry ? Math.Clamp(_retryCount, 1, MaxRetryIntervals) : 1;
        if (setup.Options.Time.GetElapsedTime(_purgedAt) / intervals >= setup.Options.PurgeInterval)
        {
            _purgedAt = setup.Options.Time.GetTimestamp();
            _retryCount = isRetry ? _retryCount + 1 : 0;
            var logLevel = isRetry ? LogLevel.Debug : LogLevel.Warning;
            _purge = PurgeAsync(_processedOffsets.ToDictionary(), _firstNeededChangelogTimes.ToDictionary(), logLevel);
            _firstNeededChangelogTimes.Clear();
            _processedOffsets.Clear();
        }
    }

    private async Task PurgeAsync(
        Dictionary<TopicPartition, long?> deleteBefore,
        Dictionary<TopicPartition, OffsetSpec> firstNeededTimes,
        LogLevel failureLevel)
    {
        try
        {
            var listed = await setup.Client.Admin.ListOffsetsAsync(firstNeededTimes);
            foreach (var (partition, first) in listed.Values.Where(pair => pair.Value.Offset > 0))
            {
                deleteBefore[partition] = first.Offset;
            }

            // Offset 0 deletes nothing. It ends the warning also if the task is idle, or has moved away.
            foreach (var partition in _deniedPartitions)
            {
                deleteBefore.TryAdd(partition, 0);
            }

            var deleted = await setup.Client.Admin.DeleteRecordsAsync(deleteBefore);
            UpdateWarnings(deleteBefore.Keys, deleted.Errors);
            deleted.ThrowIfFailed();
            listed.ThrowIfFailed();
        }
        catch (Exception e)
        {
            // The next purge deletes these records too.
            NotDeleted(setup.Logger, failureLevel, setup.ApplicationId, e.Message);
        }
    }

    private void UpdateWarnings(
        IEnumerable<TopicPartition> purged, IReadOnlyDictionary<TopicPartition, ClientException> errors)
    {
        foreach (var partition in purged)
        {
            if (!errors.TryGetValue(partition, out var error))
            {
                _deniedPartitions.Remove(partition);
                setup.Warnings.ClearWarning(WarningKind.GrowingTopic, partition.Topic);
            }
            else if (error.Code is ErrorCode.TopicAuthorizationFailed or ErrorCode.PolicyViolation)
            {
                _deniedPartitions.Add(partition);
                setup.Warnings.RaiseWarning(
                    WarningKind.GrowingTopic,
                    partition.Topic,
                    $"The topic {partition.Topic} grows without bound, because its records cannot be deleted "
                        + $"({error.Code}). That needs the ACL Delete, and 'delete' in the topic's cleanup.policy.");
            }
        }
    }

    [LoggerMessage(
        Message = "The application {Application} could not delete records of its own topics that it has processed: {Reason}")]
    private static partial void NotDeleted(ILogger logger, LogLevel level, string application, string reason);
}
