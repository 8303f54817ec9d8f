using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// Holds the commits and aborts that a task has requested until their records are processed. The task may call it from
/// another thread.
/// </summary>
internal sealed class SourceTransactions : ISourceTransactions
{
    private readonly Lock _lock = new();
    private readonly Dictionary<SourceRecord, End> _requestsByRecord = new(ReferenceEqualityComparer.Instance);
    private End _batchRequest;

    public enum End
    {
        None,
        Commit,
        Abort,
    }

    public void Commit() => RequestAfterBatch(End.Commit);

    public void Commit(SourceRecord last) => RequestAfterRecord(last, End.Commit);

    public void Abort() => RequestAfterBatch(End.Abort);

    public void Abort(SourceRecord last) => RequestAfterRecord(last, End.Abort);

    /// <summary>Removes and returns the commit or abort that was requested after this record.</summary>
    public End Take(SourceRecord record)
    {
        lock (_lock)
        {
            return _requestsByRecord.Remove(record, out var end) ? end : End.None;
        }
    }

    /// <summary>Removes and returns the commit or abort that was requested after the current poll's records.</summary>
    public End Take()
    {
        lock (_lock)
        {
            var end = _batchRequest;
            _batchRequest = End.None;
            return end;
        }
    }

    private void RequestAfterBatch(End end)
    {
        lock (_lock)
        {
            // An abort is final: a later commit does not undo it.
            if (_batchRequest != End.Abort)
            {
                _batchRequest = end;
            }
        }
    }

    private void RequestAfterRecord(SourceRecord last, End end)
    {
        ArgumentNullException.ThrowIfNull(last);
        lock (_lock)
        {
            if (_requestsByRecord.GetValueOrDefault(last) != End.Abort)
            {
                _requestsByRecord[last] = end;
            }
        }
    }
}
