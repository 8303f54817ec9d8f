using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Runs the commits and write-backs of a directory's journal. One commit covers all logs that were queued during the
/// previous one. Thread-safe.
/// </summary>
/// <param name="segmentFlushes">Takes the logs that a commit has left unflushed.</param>
internal sealed class JournalQueue(
    Journal journal, IThreadFactory threads, FlushQueue segmentFlushes, SyncTimer syncTimer, ShortageWarnings shortages)
    : IDisposable
{
    private readonly IDiskThreads _commitThread = threads.CreatePool("milena.journal", maxThreads: 1);
    private readonly IDiskThreads _writeBackThread = threads.CreatePool("milena.writeback", maxThreads: 1);
    private readonly Lock _gate = new();
    private List<Request> _queued = [];
    private List<Request> _spare = [];
    private volatile bool _isWritingBack;

    public void Enqueue(Log log, FlushCallback onEnded)
    {
        bool isFirst;
        lock (_gate)
        {
            isFirst = _queued.Count == 0;
            _queued.Add(new Request(log, log.LogEndOffset, onEnded));
        }

        if (isFirst)
        {
            _ = _commitThread.RunAsync(CommitQueued);
        }
    }

    public void Dispose()
    {
        _commitThread.Stop();
        _writeBackThread.Stop();
    }

    private void CommitQueued()
    {
        List<Request> requests;
        lock (_gate)
        {
            requests = _queued;
            _queued = _spare;
        }

        var bug = TryCommit(requests);
        foreach (var (log, endOffset, onEnded) in requests)
        {
            if (bug is not null || log.FlushedOffset >= endOffset)
            {
                onEnded(bug);
            }
            else
            {
                segmentFlushes.Enqueue(log, onEnded);
            }
        }

        requests.Clear();
        _spare = requests;
        if (journal.NeedsWriteBack && !_isWritingBack)
        {
            _isWritingBack = true;
            _ = _writeBackThread.RunAsync(WriteBack);
        }
    }

    /// <returns>An exception that no state of the disk explains.</returns>
    private Exception? TryCommit(List<Request> requests)
    {
        try
        {
            syncTimer.Measure(requests.Select(request => request.Log), journal.Commit);
            return null;
        }
        catch (LogIOException e)
        {
            ReportIfShortage(e);
            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }

    /// <summary>After a shortage, the next commit starts another try.</summary>
    private void WriteBack()
    {
        try
        {
            journal.WriteBack();
        }
        catch (LogIOException e)
        {
            ReportIfShortage(e);
        }
        finally
        {
            _isWritingBack = false;
        }
    }

    /// <summary>The journal has reported any other error, which takes the directory offline.</summary>
    private void ReportIfShortage(LogIOException error)
    {
        if (error.IsShortage())
        {
            shortages.Report(error);
        }
    }

    private readonly record struct Request(Log Log, long EndOffset, FlushCallback OnEnded);
}
