using System.Threading.Channels;

namespace Milena.SchemaRegistry.Storage;

/// <summary>Changes that share one request for the topic's end, and one write. No I/O; for one thread at a time.</summary>
/// <remarks>
/// Each change is decided on the state that the changes before it will leave. So its response, even a rejection, holds only when all their records count.
/// A change that is not served stays in the group, and is decided again.
/// </remarks>
internal sealed class ChangeGroup
{
    private const int MaxChanges = 256;

    /// <summary>An upper bound for what a record has besides its value and its subject: the rest of its key, and its header.</summary>
    private const int RecordBytes = 256;

    private readonly List<PendingChange> _changes = [];

    /// <summary>The changes that wait for the write, each with the number of records that must count before it is served.</summary>
    private readonly List<(PendingChange Change, int Needs, bool Writes)> _decided = [];

    public bool IsEmpty => _changes.TrueForAll(change => change.Done.IsCompleted);

    /// <summary>How many changes have records in the write.</summary>
    public int Writers => _decided.Count(entry => entry.Writes);

    /// <summary>Begins a round. The state for it must be read after this call, or a change could miss what was acknowledged before it came.</summary>
    public void Take(ChannelReader<PendingChange> queue)
    {
        _decided.Clear();
        _changes.RemoveAll(change => change.Done.IsCompleted);
        while (_changes.Count < MaxChanges && queue.TryRead(out var change))
        {
            _changes.Add(change);
        }
    }

    /// <summary>Decides the changes in their order, and serves those before the first that has records.</summary>
    /// <param name="maxBytes">What the records of several changes may have together; null while there is no topic to write to.</param>
    /// <returns>The records to write.</returns>
    public List<KeyValuePair<RecordKey, byte[]?>> Decide(RegistryState state, int? maxBytes)
    {
        var all = new List<KeyValuePair<RecordKey, byte[]?>>();
        var applied = 0;
        var bytes = 0L;
        foreach (var change in _changes.TakeWhile(change => all.Count == 0 || !change.NeedsWrittenState))
        {
            for (; applied < all.Count; applied++)
            {
                state = state.After(all[applied].Key, all[applied].Value);
            }

            var records = change.Decide(state);
            if (records.Count == 0 && all.Count == 0)
            {
                change.Respond();
                continue;
            }

            bytes += records.Sum(record => RecordBytes + (record.Key.Subject?.Length ?? 0) + (record.Value?.LongLength ?? 0));
            if (maxBytes is null || (all.Count > 0 && bytes > maxBytes))
            {
                break;
            }

            if (records.Count == 0 || change.TrySend())
            {
                all.AddRange(records);
                _decided.Add((change, all.Count, records.Count > 0));
            }
        }

        return all;
    }

    /// <param name="counted">How many of the records count, from the first on.</param>
    public void Respond(int counted)
    {
        foreach (var (change, _, _) in _decided.Where(entry => entry.Needs <= counted))
        {
            change.Respond();
        }
    }

    /// <summary>Fails the changes whose records were sent, or all changes if the round ended before that.</summary>
    public void Fail(Exception error)
    {
        foreach (var change in _decided.Count > 0 ? _decided.Where(entry => entry.Writes).Select(entry => entry.Change) : _changes)
        {
            change.Fail(error);
        }
    }
}
