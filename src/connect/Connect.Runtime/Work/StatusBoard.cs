using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;

namespace Milena.Connect.Runtime;

/// <summary>Writes the statuses of this worker's jobs. Of several changes in a row, only the last one is written.</summary>
internal sealed partial class StatusBoard(ConnectStore store, string worker, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FlushPatience = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<JobId, PluginStatus> _statuses = [];
    private readonly ConcurrentDictionary<string, KeyValuePair<string, byte[]?>> _waiting = [];
    private readonly ConcurrentDictionary<(string, string), bool> _topics = [];
    private readonly SemaphoreSlim _writing = new(1);
    private readonly CancellationTokenSource _stopping = new();

    private const int MaxTrace = 100_000;

    /// <summary>The start time of this worker, so that its statuses are newer than earlier ones.</summary>
    private readonly int _generation = (int)(time.GetUtcNow().ToUnixTimeSeconds() & int.MaxValue);

    public void Set(JobId job, string state, string? trace = null, string? version = null)
    {
        // Truncate the trace: the topic would refuse a record that is too large, and that would block later statuses.
        var kept = trace?.Length > MaxTrace ? trace[..MaxTrace] : trace;
        Write(job, _statuses.AddOrUpdate(
            job,
            _ => new PluginStatus(state, worker, kept, version),
            (_, old) => old with { State = state, Trace = kept, Version = version ?? old.Version }));
    }

    /// <param name="sentence">Null removes the note on that subject.</param>
    public void Tell(JobId job, string subject, string? sentence)
    {
        if (sentence is null && _statuses.GetValueOrDefault(job)?.Notes.ContainsKey(subject) != true)
        {
            return;
        }

        Write(job, _statuses.AddOrUpdate(
            job,
            _ => new PluginStatus(PluginStatus.Running, worker, null, null)
            {
                Notes = WithNote(ImmutableSortedDictionary<string, string>.Empty, subject, sentence)
            },
            (_, old) => old with { Notes = WithNote(old.Notes, subject, sentence) }));
    }

    /// <summary>Deletes the status of a job that no longer exists.</summary>
    public void Forget(JobId job)
    {
        _statuses.TryRemove(job, out _);
        Post(StatusReplay.Status(job.Connector, job.Task, null, _generation));
    }

    /// <summary>Notes a topic of a connector, once.</summary>
    public void UseTopic(string connector, string topic)
    {
        if (_topics.TryAdd((connector, topic), true))
        {
            Post(StatusReplay.Topic(connector, topic, 0, time.GetUtcNow()));
        }
    }

    /// <summary>Lets a connector's topics be noted again, after their list was reset or the connector was deleted.</summary>
    public void ForgetTopics(string connector)
    {
        foreach (var one in _topics.Keys.Where(one => one.Item1 == connector))
        {
            _topics.TryRemove(one, out _);
        }
    }

    /// <summary>
    /// Completes when all earlier statuses are written, or after a timeout: other workers are waiting to take over this worker's jobs.
    /// </summary>
    public async Task FlushAsync()
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        patience.CancelAfter(FlushPatience);
        while (!_waiting.IsEmpty && !patience.IsCancellationRequested)
        {
            await WriteAsync().WaitAsync(patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _writing.WaitAsync();
        _writing.Dispose();
    }

    private static ImmutableSortedDictionary<string, string> WithNote(
        ImmutableSortedDictionary<string, string> notes, string subject, string? sentence) =>
        sentence is null ? notes.Remove(subject) : notes.SetItem(subject, sentence);

    private void Write(JobId job, PluginStatus status) => Post(StatusReplay.Status(job.Connector, job.Task, status, _generation));

    private void Post(KeyValuePair<string, byte[]?> record)
    {
        _waiting[record.Key] = record;
        _ = WriteAsync();
    }

    private async Task WriteAsync()
    {
        try
        {
            await _writing.WaitAsync(_stopping.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            return;
        }

        try
        {
            var records = _waiting.Values.ToList();
            if (records.Count > 0)
            {
                await store.WriteStatusesAsync(records, _stopping.Token);
                records.ForEach(record => _waiting.TryRemove(KeyValuePair.Create(record.Key, record)));
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The worker is stopping.
        }
        catch (Exception e)
        {
            NotWritten(logger, e.Message);
            await Task.Delay(RetryPause, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _ = Task.Run(WriteAsync);
        }
        finally
        {
            _writing.Release();
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Statuses of connectors cannot be written, and are tried again: {Reason}")]
    private static partial void NotWritten(ILogger log, string reason);
}
