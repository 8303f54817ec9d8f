using System.Buffers.Binary;
using System.Text;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Sql.Server.Status;

/// <summary>Keeps the <see cref="DropNote"/> of one running task. Not thread-safe.</summary>
/// <remarks>
/// A dropped record of a table counts until a later record replaces its key. A view knows such keys from its state. For
/// ksqlDB's queries, this class keeps them. A key that does not fit in memory, or in the note when the task moves,
/// then counts for good, as a dropped record of a stream does.
/// </remarks>
internal sealed class TaskDrops(Plan query, TaskId task) : ITaskNote
{
    public const int MaxCommittedKeys = 64;

    private const int MaxKeys = 100_000;

    // An offset's metadata has 4,096 bytes, and most of them must be left for the task's times.
    private const int MaxCauseLength = 120;
    private const int MaxFieldLength = 60;

    /// <summary>The topics that the query reads only as tables, each with a hash that tells their keys apart.</summary>
    private readonly Dictionary<string, long> _tableHashes = query.Sources.GroupBy(source => source.Topic)
        .Where(topic => topic.All(source => source.IsTable))
        .ToDictionary(topic => topic.Key, topic => Hash(Encoding.UTF8.GetBytes(topic.Key)));

    private readonly HashSet<long> _keys = [];
    private DropNote _note = new(task.ToString(), Sequence: 0, query.AcceptedAt?.ToUnixTimeMilliseconds() ?? 0);
    private (string? Topic, long? Offset) _lastCounted;

    /// <summary>Null after a change.</summary>
    private string? _entry = "";

    public string Entry => _entry ??= FormatEntry();

    public long Epoch => _note.AcceptedAtMs;

    public void Restore(string metadata)
    {
        if (DropNote.Read(metadata) is not { } note || note.Sequence <= _note.Sequence)
        {
            return;
        }

        if (note.AcceptedAtMs < _note.AcceptedAtMs)
        {
            Update(_note with { Sequence = note.Sequence, AcceptedFailed = note.AcceptedFailed + note.Failed });
            return;
        }

        _keys.Clear();
        foreach (var bytes in (note.Keys ?? []).Chunk(sizeof(long)))
        {
            _keys.Add(BinaryPrimitives.ReadInt64BigEndian(bytes));
        }

        _note = note;
        _entry = null;
    }

    public void BeginRecord(string topic, ReadOnlySpan<byte> key)
    {
        if (_keys.Count > 0 && _tableHashes.TryGetValue(topic, out var table) && _keys.Remove(table ^ Hash(key)))
        {
            Update(_note with { Dropped = _note.Dropped - 1 });
        }
    }

    public void AddUnreadableKeys(int count) => Update(_note with { Dropped = Math.Max(0, _note.Dropped + count) });

    /// <summary>Names the cause for <see cref="AddUnreadableKeys"/>, which another task may call.</summary>
    public void SetLastDrop(DropCause cause) => Update(_note with { LastDrop = Shorten(cause) });

    /// <summary>Counts a record that the results should have, once for all steps that drop it.</summary>
    /// <param name="key">The record's key; null if it has none.</param>
    public void AddDropped(DropCause cause, byte[]? key)
    {
        if (!TryCountRecord(cause))
        {
            return;
        }

        if (key is not null && _keys.Count < MaxKeys && _tableHashes.TryGetValue(cause.Topic ?? "", out var table))
        {
            _keys.Add(table ^ Hash(key));
        }

        Update(_note with { Dropped = _note.Dropped + 1, LastDrop = Shorten(cause) });
    }

    public void AddLate(DropCause cause)
    {
        if (TryCountRecord(cause))
        {
            Update(_note with { Late = _note.Late + 1 });
        }
    }

    /// <param name="copies">The copies of the row whose expression fails; negative if they are removed.</param>
    public void AddFailed(DropCause cause, long copies)
    {
        if (copies > 0)
        {
            Update(_note with { Failed = _note.Failed + copies, LastFailure = Shorten(cause) });
            return;
        }

        // It is unknown whether a removed row was accepted. Assuming so never ends a warning too early.
        var acceptedCopies = Math.Min(-copies, _note.AcceptedFailed);

        // The row's failure is uncounted if the note was lost, as by a reset of the offsets.
        var failed = Math.Max(0, _note.Failed + copies + acceptedCopies);
        Update(_note with { Failed = failed, AcceptedFailed = _note.AcceptedFailed - acceptedCopies });
    }

    private static long Hash(ReadOnlySpan<byte> bytes) => unchecked((long)Murmur3.Hash(bytes));

    private static DropCause Shorten(DropCause cause) => cause with
    {
        Cause = Truncate(cause.Cause, MaxCauseLength),
        Field = cause.Field is null ? null : Truncate(cause.Field, MaxFieldLength),
        Timestamp = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
    };

    private static string Truncate(string text, int maxLength) =>
        text.Length <= maxLength ? text : string.Concat(text.EnumerateRunes().Take(maxLength));

    private bool TryCountRecord(DropCause cause)
    {
        var record = (cause.Topic, cause.Offset);
        var isCounted = cause.Offset is not null && record == _lastCounted;
        _lastCounted = record;
        return !isCounted;
    }

    private void Update(DropNote note)
    {
        _note = note with { Sequence = note.Sequence + 1 };
        _entry = null;
    }

    private string FormatEntry()
    {
        var keys = new byte[Math.Min(_keys.Count, MaxCommittedKeys) * sizeof(long)];
        foreach (var (index, hash) in _keys.Take(MaxCommittedKeys).Index())
        {
            BinaryPrimitives.WriteInt64BigEndian(keys.AsSpan(index * sizeof(long)), hash);
        }

        var note = _note with
        {
            Keys = keys.Length > 0 ? keys : null,
            LastFailure = _note.Failed > 0 ? _note.LastFailure : null,
        };
        return note.ToEntry();
    }
}
