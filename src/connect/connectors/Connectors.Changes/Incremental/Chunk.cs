namespace Milena.Connectors.Changes;

/// <summary>
/// Snapshot rows that are held until the log is read up to their high watermark. A change before then supersedes its
/// row, so that no row is delivered after a newer change. No I/O.
/// </summary>
internal sealed class Chunk
{
    private readonly CapturedTable _table;
    private readonly string?[]?[] _rows;
    private readonly Dictionary<string, int> _indexesByKey = [];
    private CapturedTable _lastCheckedTable;

    /// <param name="rows">At least one, in the order of their keys.</param>
    public Chunk(IReadOnlyList<SnapshotRow> rows)
    {
        _table = rows[0].Table;
        _lastCheckedTable = _table;
        var distinctRows = new List<string?[]>(rows.Count);
        foreach (var row in rows)
        {
            // A query without snapshot isolation may return a row twice if the row moves meanwhile.
            if (_indexesByKey.TryAdd(FormatRowKey(_table, row.Values), distinctRows.Count))
            {
                distinctRows.Add(row.Values);
            }
        }

        _rows = [.. distinctRows];
        LastKey = _table.KeyValuesOf(rows[^1].Values);
    }

    public string?[] LastKey { get; }

    /// <summary>
    /// Whether a change could not be applied, because the table was altered. The rows must be read again.
    /// </summary>
    public bool IsStale { get; private set; }

    public IEnumerable<SnapshotRow> Rows => _rows.OfType<string?[]>().Select(values => new SnapshotRow(_table, values));

    /// <inheritdoc cref="IncrementalSnapshot.Apply"/>
    public void Apply(CapturedTable table, string?[]? before, string?[]? after)
    {
        if (IsStale || table.Name != _table.Name || table.SchemaName != _table.SchemaName)
        {
            return;
        }

        if (table != _lastCheckedTable && !Equals(table.KeySchema, _table.KeySchema))
        {
            IsStale = true;
            return;
        }

        _lastCheckedTable = table;
        var isTruncate = before is null && after is null;
        if (isTruncate)
        {
            Array.Clear(_rows);
            return;
        }

        var beforeIndex = FindRowIndex(table, before);
        var afterIndex = FindRowIndex(table, after);
        if (beforeIndex >= 0 && beforeIndex != afterIndex)
        {
            _rows[beforeIndex] = null;
        }

        if (afterIndex >= 0 && _rows[afterIndex] is { } row)
        {
            _rows[afterIndex] = MergeIncompleteChange(table, after!, row);
        }
    }

    /// <summary>
    /// Merges a change that omits unchanged large values into the snapshot row. The row must still be delivered,
    /// because it is the only source of those values.
    /// </summary>
    /// <returns>The merged row, or null to discard the row because the change is complete or the chunk stale.</returns>
    private string?[]? MergeIncompleteChange(CapturedTable table, string?[] change, string?[] row)
    {
        if (!change.Any(CapturedTable.IsUnavailable))
        {
            return null;
        }

        IsStale = change.Length != row.Length || !table.Envelope.Equals(_table.Envelope);
        if (IsStale)
        {
            return null;
        }

        return
        [
            .. change.Zip(row, (newValue, oldValue) => CapturedTable.IsUnavailable(newValue) ? oldValue : newValue),
        ];
    }

    private int FindRowIndex(CapturedTable table, string?[]? values) =>
        values is null ? -1 : _indexesByKey.GetValueOrDefault(FormatRowKey(table, values), -1);

    private static string FormatRowKey(CapturedTable table, string?[] values) =>
        string.Concat(table.KeyValuesOf(values).Select(value => $"{value?.Length}:{value}"));
}
