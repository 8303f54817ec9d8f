using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// Holds the commits and aborts that a task has requested until their records are processed. The task may call it from another thread.
/// </summary>
internal sealed class SourceTransactions : ISourceTransactions
{
    private readonly Lock _lock = new();
    private readonly Dictionary<SourceRecord, End> _ofRecords = new(ReferenceEqualityComparer.Instance);
    private End _ofBatch;

    public enum End
    {
        None,
        Commit,
        Abort,
    }

    public void Commit() => Set(End.Commit);

    public void Commit(SourceRecord last) => Set(last, End.Commit);

    public void Abort() => Set(End.Abort);

    public void Abort(SourceRecord last) => Set(last, End.Abort);

    /// <summary>What is to be done after a record.</summary>
    public End Take(SourceRecord record)
    {
        lock (_lock)
        {
            return _ofRecords.Remove(record, out var end) ? end : End.None;
        }
    }

    /// <summary>What is to be done after the last record of a call.</summary>
    public End Take()
    {
        lock (_lock)
        {
            var end = _ofBatch;
            _ofBatch = End.None;
            return end;
        }
    }

    private void Set(End end)
    {
        lock (_lock)
        {
            // An abort is final: a later commit does not undo it.
            if (_ofBatch != End.Abort)
            {
                _ofBatch = end;
            }
        }
    }

    private void Set(SourceRecord last, End end)
    {
        ArgumentNullException.ThrowIfNull(last);
        lock (_lock)
        {
            if (_ofRecords.GetValueOrDefault(last) != End.Abort)
            {
                _ofRecords[last] = end;
            }
        }
    }
}
