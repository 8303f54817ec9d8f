using System.Threading.Channels;

namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// A group commit: changes that share one lookup of the topic's end offset, and one write. No I/O; not thread-safe.
/// </summary>
/// <remarks>
/// To "decide" a change is to compute its records and response. Each change is decided on the state that the earlier
/// changes of the group will produce. Its response, even a rejection, is therefore valid only if all of their records
/// take effect (see <see cref="TopicReplay"/>). Otherwise the change stays in the group and is decided again.
/// </remarks>
internal sealed class ChangeGroup
{
    private const int MaxChanges = 256;

    /// <summary>
    /// An upper bound for what a record has besides its value and its subject: the rest of its key, and its header.
    /// </summary>
    private const int RecordOverheadBytes = 256;

    private readonly List<PendingChange> _changes = [];

    /// <summary>
    /// The changes that wait for the write, each with the number of records that must take effect before its response.
    /// </summary>
    private readonly List<(PendingChange Change, int RequiredRecords, bool Writes)> _decided = [];

    public bool IsEmpty => _changes.TrueForAll(change => change.Done.IsCompleted);

    /// <summary>How many changes have records in the write.</summary>
    public int WritingChangeCount => _decided.Count(entry => entry.Writes);

    /// <summary>
    /// Begins a round (one cycle of read, decide and write) by taking changes from the queue. Read the state after this
    /// call. Otherwise a change could miss a write that was acknowledged before the change arrived.
    /// </summary>
    public void BeginRound(ChannelReader<PendingChange> queue)
    {
        _decided.Clear();
        _changes.RemoveAll(change => change.Done.IsCompleted);
        while (_changes.Count < MaxChanges && queue.TryRead(out var change))
        {
            _changes.Add(change);
        }
    }

    /// <summary>
    /// Decides the changes in order. Until one of them produces records, each change gets its response immediately.
    /// </summary>
    /// <param name="maxBytes">
    /// The limit on the combined record size of several changes; null if the topic does not exist yet.
    /// </param>
    /// <returns>The records to write.</returns>
    public List<KeyValuePair<RecordKey, byte[]?>> Decide(RegistryState state, int? maxBytes)
    {
        var groupRecords = new List<KeyValuePair<RecordKey, byte[]?>>();
        var appliedRecordCount = 0;
        var bytes = 0L;
        foreach (var change in _changes)
        {
            if (change.NeedsWrittenState && groupRecords.Count > 0)
            {
                break;
            }

            for (; appliedRecordCount < groupRecords.Count; appliedRecordCount++)
            {
                state = state.ApplyRecord(groupRecords[appliedRecordCount].Key, groupRecords[appliedRecordCount].Value);
            }

            var records = change.Decide(state);
            if (records.Count == 0 && groupRecords.Count == 0)
            {
                change.Respond();
                continue;
            }

            bytes += records.Sum(EstimateRecordBytes);
            var isGroupFull = groupRecords.Count > 0 && bytes > maxBytes;
            if (maxBytes is null || isGroupFull)
            {
                break;
            }

            if (records.Count == 0 || change.TryMarkSent())
            {
                groupRecords.AddRange(records);
                _decided.Add((change, groupRecords.Count, records.Count > 0));
            }
        }

        return groupRecords;
    }

    /// <param name="effectiveRecords">How many of the records have taken effect, from the first on.</param>
    public void Respond(int effectiveRecords)
    {
        foreach (var (change, _, _) in _decided.Where(entry => entry.RequiredRecords <= effectiveRecords))
        {
            change.Respond();
        }
    }

    /// <summary>Fails the changes whose records were sent, or all changes if the round ended before that.</summary>
    public void Fail(Exception error)
    {
        var sentChanges = _decided.Where(entry => entry.Writes).Select(entry => entry.Change);
        var failedChanges = _decided.Count > 0 ? sentChanges : _changes;
        foreach (var change in failedChanges)
        {
            change.Fail(error);
        }
    }

    private static long EstimateRecordBytes(KeyValuePair<RecordKey, byte[]?> record) =>
        RecordOverheadBytes + (record.Key.Subject?.Length ?? 0) + (record.Value?.LongLength ?? 0);
}
