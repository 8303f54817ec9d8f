using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>Writes the records of a source to their topics at least once. Offsets are stored periodically.</summary>
internal sealed partial class SourceTaskRunner : SourceRunner
{
    private readonly SentRecords _sent;
    private readonly CancellationTokenSource _failing = new();
    private Exception? _failure;

    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public SourceTaskRunner(TaskSetup setup, SourceConnector connector)
        : base(setup, connector, options => options)
    {
        _sent = new SentRecords(TrySkipFailedRecord, Memory) { WatchDelivery = WatchWrite };
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _failing.Dispose();
    }

    protected override async Task WorkAsync(Action started, CancellationToken stopping)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping, _failing.Token);
        await StartPluginAsync(ending.Token);
        started();
        var deliveryTracking = TrackDeliveriesAsync();
        var storing = StoreOffsetsPeriodicallyAsync(ending.Token);
        try
        {
            await RunPollLoopAsync(ending.Token);
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            // The task was stopped, or a record has failed.
        }
        finally
        {
            StartShutdownTimer();
            await ending.CancelAsync();
            await storing;
            _sent.Complete();
            await RunShutdownStepAsync("wait for all of its records", () => deliveryTracking.WaitAsync(Abandoned));
            await RunShutdownStepAsync("tell its plug-in what has arrived", ReportArrivedAsync);
            await RunShutdownStepAsync("store its offsets", () => StoreOffsetsAsync(Abandoned));
        }

        if (_failure is not null)
        {
            throw new ConnectException($"The task cannot go on: {_failure.Message}", _failure);
        }
    }

    protected override IReadOnlyList<SourceRecord> TakeArrived() => _sent.TakeArrived();

    protected override Task FlushRecordsAsync(CancellationToken cancellation) => Producer.FlushAsync(cancellation);

    private async Task RunPollLoopAsync(CancellationToken ending)
    {
        // Send all polled records, even if the task is stopped meanwhile: not every source can deliver them again.
        using var sending = CancellationTokenSource.CreateLinkedTokenSource(Abandoned, _failing.Token);
        while (true)
        {
            await WaitWhilePausedAsync(ending);
            ending.ThrowIfCancellationRequested();
            await ReportArrivedAsync();
            var records = await PollAsync(ending);
            using var watch = WatchBatch(records.Count);
            foreach (var record in records)
            {
                await SendRecordAsync(record, sending.Token);
            }
        }
    }

    private async ValueTask SendRecordAsync(SourceRecord record, CancellationToken cancellation)
    {
        var outgoing = await PrepareAsync(record, cancellation);
        await _sent.WaitForCapacityAsync(cancellation);
        if (outgoing is null)
        {
            // Nothing is sent, but the record's offset must still advance in order.
            _sent.Add(record, delivery: default, bytes: 0);
            return;
        }

        ValueTask<RecordPosition> delivery;
        try
        {
            // The producer keeps the order of the calls, so there is no need to wait for a delivery here.
            delivery = Producer.SendAsync(
                outgoing.Topic, outgoing.Key, outgoing.Value, outgoing.Headers, outgoing.Partition, outgoing.Timestamp,
                CancellationToken.None);
            ConnectMetrics.CountWritten(Setup);
        }
        catch (ClientException e)
        {
            delivery = ValueTask.FromException<RecordPosition>(e);
        }

        _sent.Add(record, delivery, (outgoing.Key?.Length ?? 0) + (outgoing.Value?.Length ?? 0));
    }

    /// <summary>Decides whether to skip a record that the cluster did not accept. Otherwise the task fails.</summary>
    private bool TrySkipFailedRecord(SourceRecord record, Exception cause)
    {
        var failure = new RecordFailure(ErrorStage.Produce, JavaNames.Of(cause), cause);
        if (Errors.Tolerates(failure))
        {
            Errors.ReportSkippedRecord(failure, () => Describe(record));
            return true;
        }

        FailTask(cause);
        return false;
    }

    private void FailTask(Exception cause)
    {
        _failure ??= cause;
        _failing.Cancel();
    }

    private async Task TrackDeliveriesAsync()
    {
        try
        {
            await ServiceThreads.Run(_sent.TrackDeliveriesAsync);
        }
        catch (Exception e)
        {
            FailTask(e);
        }
    }

    private async Task StoreOffsetsPeriodicallyAsync(CancellationToken ending)
    {
        while (true)
        {
            await _sent.WhenStoreRequested.WaitAsync(FlushInterval, Setup.Parts.Time, ending)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ending.IsCancellationRequested)
            {
                return;
            }

            try
            {
                await StoreOffsetsAsync(ending);
            }
            catch (ClientException e)
            {
                NotStored(Logger, $"{Setup.Connector}-{Setup.Index}", e.Message);
            }
            catch (OperationCanceledException)
            {
                // The offsets are stored when the task ends.
            }
            catch (Exception e)
            {
                FailTask(e);
            }
        }
    }

    private async Task StoreOffsetsAsync(CancellationToken cancellation)
    {
        var (offsets, offsetOnlyRecords) = _sent.TakeOffsets();
        if (offsets.Count == 0)
        {
            return;
        }

        try
        {
            var startedAt = Setup.Parts.Time.GetTimestamp();
            var offsetsByPartition = offsets.Values.Select(
                record => KeyValuePair.Create(
                    record.SourcePartition, (IReadOnlyDictionary<string, object?>?)record.SourceOffset));
            await Offsets.WriteAsync(Setup.Connector, [.. offsetsByPartition], cancellation);
            _sent.MarkArrived(offsetOnlyRecords);
            ReportCommit(Setup.Parts.Time.GetElapsedTime(startedAt));
        }
        catch
        {
            ConnectMetrics.RecordCommitFailed(Setup);
            _sent.PutBack(offsets, offsetOnlyRecords);
            throw;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The offsets of {Task} are not stored, and are tried again: {Reason}")]
    private static partial void NotStored(ILogger log, string task, string reason);
}
