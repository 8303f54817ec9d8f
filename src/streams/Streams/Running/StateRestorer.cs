using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Restores the stores of tasks from their changelogs.</summary>
internal sealed partial class StateRestorer(ApplicationSetup setup) : IDisposable
{
    private const int MaxConcurrentRestores = 4;

    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    /// <summary>Limits the concurrent restores, because each has its own connections.</summary>
    private readonly SemaphoreSlim _restoreSlots = new(MaxConcurrentRestores);

    private readonly ConcurrentDictionary<TopicPartition, RestoreProgress> _progressByChangelog = new();

    /// <summary>The state on the local disk, which need not be restored from changelogs.</summary>
    public LocalState Local { get; } = new(setup);

    /// <summary>The restores in progress.</summary>
    public IReadOnlyCollection<RestoreProgress> ActiveRestores => [.. _progressByChangelog.Values];

    /// <summary>Restores a task's stores to the state that the task's previous owner left in the changelogs.</summary>
    /// <exception cref="ClientException">The topics cannot be read.</exception>
    public async Task RestoreAsync(ThreadTask task, CancellationToken cancellation)
    {
        var stores = task.GetLoggedStores(setup);
        if (stores.Count == 0)
        {
            return;
        }

        await AcquireRestoreSlotAsync(cancellation);
        try
        {
            await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(
                group: null, setup.ChangelogConsumerOptions, values: HeadroomBytes.Instance);
            // Restore up to the high watermark, not the last stable offset, because the markers of a committed
            // transaction may not have arrived yet.
            await using var uncommittedReader = setup.Client.CreateConsumer<byte[], byte[]>();
            var ends = await uncommittedReader.EndOffsetsAsync(stores.Keys, cancellation);
            var starts = await consumer.BeginningOffsetsAsync(stores.Keys, cancellation);
            await Local.LoadAsync(task, starts, ends, cancellation);
            foreach (var (partition, store) in stores)
            {
                var start = Math.Max(starts[partition], task.Positions.GetValueOrDefault(partition));
                ReportProgress(
                    partition,
                    new RestoreProgress(
                        store.Name, partition.Partition, start, start, Math.Max(start, ends[partition])));
                store.BeginRestore();
            }

            await ReplayChangelogsAsync(consumer, stores, cancellation);
            foreach (var (partition, store) in stores)
            {
                task.Positions[partition] = ends[partition];
                store.EndRestore();
            }
        }
        finally
        {
            foreach (var partition in stores.Keys)
            {
                _progressByChangelog.TryRemove(partition, out _);
            }

            _restoreSlots.Release();
        }
    }

    public void Dispose() => _restoreSlots.Dispose();

    private static RecordVisitor CreateRestoreVisitor(IManagedStore store) =>
        (in record, timestampMs) => Changelog.Restore(store, record, timestampMs);

    private async Task AcquireRestoreSlotAsync(CancellationToken cancellation)
    {
        setup.Memory.AddWaitingRestores(1);
        try
        {
            await _restoreSlots.WaitAsync(cancellation);
        }
        finally
        {
            setup.Memory.AddWaitingRestores(-1);
        }
    }

    private async Task ReplayChangelogsAsync(
        Consumer<byte[], byte[]> consumer,
        Dictionary<TopicPartition, IManagedStore> stores,
        CancellationToken cancellation)
    {
        var incomplete = stores.Keys.Where(partition => !_progressByChangelog[partition].IsComplete)
            .ToDictionary(partition => partition, partition => _progressByChangelog[partition].Start);
        consumer.Assign(incomplete);
        var startedAt = setup.Options.Time.GetTimestamp();
        var reportedAt = setup.Options.Time.GetTimestamp();
        while (incomplete.Count > 0)
        {
            foreach (var record in await consumer.NextBatchAsync(PollTimeout, cancellation))
            {
                Changelog.Restore(stores[record.TopicPartition], record);
            }

            consumer.VisitRemaining(partition => CreateRestoreVisitor(stores[partition]));
            var isReportDue = setup.Options.Time.GetElapsedTime(reportedAt) >= ReportInterval;
            if (isReportDue)
            {
                reportedAt = setup.Options.Time.GetTimestamp();
            }

            foreach (var partition in incomplete.Keys.ToList())
            {
                var progress = _progressByChangelog[partition];
                if (consumer.Position(partition) is { } position && position > progress.Position)
                {
                    progress = progress with { Position = Math.Min(position, progress.End) };
                    ReportProgress(partition, progress);
                }

                if (progress.IsComplete)
                {
                    incomplete.Remove(partition);
                    Restored(
                        setup.Logger,
                        setup.ApplicationId,
                        progress.Store,
                        progress.Partition,
                        progress.End - progress.Start,
                        setup.Options.Time.GetElapsedTime(startedAt));
                }
                else if (isReportDue)
                {
                    Restoring(
                        setup.Logger, setup.ApplicationId, progress.Store, progress.Partition, progress.Share,
                        progress.Position, progress.End);
                }
            }
        }
    }

    private void ReportProgress(TopicPartition partition, RestoreProgress progress)
    {
        _progressByChangelog[partition] = progress;
        setup.Options.OnRestoring(progress);
    }

    [LoggerMessage(Level = LogLevel.Information,
        Message =
            "The application {Application} fetches partition {Partition} of the state store {Store}: {Share:P0}, at offset {Position} of {End}")]
    private static partial void Restoring(
        ILogger logger, string application, string store, int partition, double share, long position, long end);

    [LoggerMessage(Level = LogLevel.Information,
        Message = "The application {Application} has fetched partition {Partition} of the state store {Store}: {Offsets} offsets in {Time}")]
    private static partial void Restored(
        ILogger logger, string application, string store, int partition, long offsets, TimeSpan time);
}
