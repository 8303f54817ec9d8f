using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// Writes the statuses of this worker's jobs. Of several changes in a row, only the last one is written.
/// </summary>
internal sealed partial class StatusPublisher(ConnectStore store, string worker, TimeProvider time, ILogger logger)
    : IAsyncDisposable
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<JobId, PluginStatus> _statuses = [];

    /// <summary>
    /// Boxed for reference equality: a tombstone that is posted while an equal one is being written must stay pending.
    /// </summary>
    private readonly ConcurrentDictionary<string, StrongBox<KeyValuePair<string, byte[]?>>> _pendingRecords = [];

    private readonly ConcurrentDictionary<(string Connector, string Topic), bool> _topics = [];
    private readonly Lock _statusLock = new();
    private readonly SemaphoreSlim _writeLock = new(1);
    private readonly CancellationTokenSource _stopping = new();

    private const int MaxTraceLength = 100_000;

    /// <summary>The start time of this worker, so that its statuses are newer than earlier ones.</summary>
    private readonly int _generation = (int)(time.GetUtcNow().ToUnixTimeSeconds() & int.MaxValue);

    public JobSecrets Secrets { get; } = new();

    public string Worker => worker;

    public IEnumerable<JobId> RunningTasks =>
        _statuses.Where(job => job.Key.Task is not null && job.Value.State == PluginStatus.Running)
            .Select(job => job.Key);

    /// <summary>The last state that this worker set for a job, even if not yet written; null if it set none.</summary>
    public string? StateOf(JobId job) => _statuses.GetValueOrDefault(job)?.State;

    public void Set(JobId job, string state, string? trace = null, string? version = null)
    {
        trace = trace is null ? null : Secrets.Of(job).Hide(trace);
        if (trace is { Length: > MaxTraceLength })
        {
            // The topic would refuse a record that is too large, and that would block later statuses.
            trace = trace[..MaxTraceLength];
        }

        UpdateStatus(job, old => old with { State = state, Trace = trace, Version = version ?? old.Version });
    }

    /// <param name="sentence">Null removes the note on that subject.</param>
    public void SetNote(JobId job, string subject, string? sentence)
    {
        sentence = sentence is null ? null : Secrets.Of(job).Hide(sentence);
        if (_statuses.GetValueOrDefault(job)?.Notes.GetValueOrDefault(subject) == sentence)
        {
            return;
        }

        if (sentence is null)
        {
            UpdateStatus(job, old => old with { Notes = old.Notes.Remove(subject) });
        }
        else
        {
            UpdateStatus(job, old => old with { Notes = old.Notes.SetItem(subject, sentence) });
        }
    }

    /// <summary>Ends a job's alert about lost or changed data.</summary>
    public void ClearDataLosses(JobId job)
    {
        foreach (var subject in _statuses.GetValueOrDefault(job)?.Notes.Keys.Where(DataLossNotes.IsDataLoss) ?? [])
        {
            SetNote(job, subject, sentence: null);
        }
    }

    /// <summary>Takes over the data losses of a job that returns from another worker.</summary>
    public void AdoptDataLosses(JobId job)
    {
        lock (_statusLock)
        {
            var hasRunElsewhere = store.Statuses.Find(job.Connector, job.Task)?.Worker != worker;
            if (hasRunElsewhere && _statuses.TryGetValue(job, out var status))
            {
                _statuses[job] = CopyStoredDataLosses(job, status);
            }
        }
    }

    public void SetRetrying(JobId job, Retrying? retrying)
    {
        if (_statuses.GetValueOrDefault(job)?.Retrying != retrying)
        {
            UpdateStatus(job, old => old with { Retrying = retrying });
        }
    }

    /// <summary>
    /// Does nothing if the job has no status yet, because creating one would show the job as RUNNING.
    /// </summary>
    public void SetDropped(JobId job, DropReport? dropped)
    {
        lock (_statusLock)
        {
            if (_statuses.TryGetValue(job, out var status) && status.Dropped != dropped)
            {
                UpdateStatus(job, old => old with { Dropped = dropped });
            }
        }
    }

    /// <summary>Deletes the status of a job that no longer exists.</summary>
    public void Forget(JobId job)
    {
        lock (_statusLock)
        {
            _statuses.TryRemove(job, out _);
            Secrets.Forget(job);
            Post(StatusReplay.CreateStatusRecord(job.Connector, job.Task, status: null, _generation));
        }
    }

    /// <summary>Records that a connector uses a topic. Only the first call for each topic writes a record.</summary>
    public void UseTopic(string connector, string topic)
    {
        if (_topics.TryAdd((connector, topic), true))
        {
            Post(StatusReplay.CreateTopicRecord(connector, topic, task: 0, time.GetUtcNow()));
        }
    }

    /// <summary>
    /// Lets a connector's topics be noted again, after their list was reset or the connector was deleted.
    /// </summary>
    public void ForgetTopics(string connector)
    {
        foreach (var key in _topics.Keys.Where(entry => entry.Connector == connector))
        {
            _topics.TryRemove(key, out _);
        }
    }

    /// <summary>
    /// Waits until all pending statuses are written. The wait is limited because other workers are waiting to take over
    /// this worker's jobs.
    /// </summary>
    public async Task FlushAsync(TimeSpan timeout)
    {
        using var timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        timeoutSource.CancelAfter(timeout);
        while (!_pendingRecords.IsEmpty && !timeoutSource.IsCancellationRequested)
        {
            await WritePendingAsync()
                .WaitAsync(timeoutSource.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Gives up all statuses that are not written yet, and all later ones.</summary>
    public Task AbortAsync() => _stopping.CancelAsync();

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _writeLock.WaitAsync();
        _writeLock.Dispose();
    }

    /// <summary>
    /// Changes a status and queues it under one lock. A plug-in and its actor may update a status concurrently, and the
    /// older version must not be written last.
    /// </summary>
    private void UpdateStatus(JobId job, Func<PluginStatus, PluginStatus> change)
    {
        lock (_statusLock)
        {
            var previous = _statuses.GetValueOrDefault(job)
                ?? CopyStoredDataLosses(job, new(PluginStatus.Running, worker, Trace: null, Version: null));
            var status = change(previous);
            _statuses[job] = status;
            Post(StatusReplay.CreateStatusRecord(job.Connector, job.Task, status, _generation));
        }
    }

    /// <summary>A loss may be reported only once, so its alert must outlive the worker that has reported it.</summary>
    private PluginStatus CopyStoredDataLosses(JobId job, PluginStatus status)
    {
        var stored = store.Statuses.Find(job.Connector, job.Task);
        var losses = stored?.Notes.Where(note => DataLossNotes.IsDataLoss(note.Key)) ?? [];
        var otherNotes = status.Notes.RemoveRange(status.Notes.Keys.Where(DataLossNotes.IsDataLoss));

        // Without a task's counts in its first status, a crash before the next one would reset them.
        var dropped = job.Task is null ? status.Dropped : stored?.Dropped;
        return status with { Notes = otherNotes.SetItems(losses), Dropped = dropped };
    }

    /// <summary>Queues a record for the status topic, in place of a waiting one with the same key.</summary>
    public void Post(KeyValuePair<string, byte[]?> record)
    {
        _pendingRecords[record.Key] = new(record);
        _ = WritePendingAsync();
    }

    private async Task WritePendingAsync()
    {
        try
        {
            await _writeLock.WaitAsync(_stopping.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            return;
        }

        try
        {
            var records = _pendingRecords.Values.ToList();
            if (records.Count > 0)
            {
                await store.WriteStatusesAsync([.. records.Select(record => record.Value)], _stopping.Token);
                records.ForEach(record => _pendingRecords.TryRemove(KeyValuePair.Create(record.Value.Key, record)));
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The worker is stopping.
        }
        catch (Exception e)
        {
            NotWritten(logger, e.Message);
            await Task.Delay(RetryBackoff, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _ = Task.Run(WritePendingAsync);
        }
        finally
        {
            _writeLock.Release();
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "Statuses of connectors cannot be written, and are tried again: {Reason}")]
    private static partial void NotWritten(ILogger log, string reason);
}
