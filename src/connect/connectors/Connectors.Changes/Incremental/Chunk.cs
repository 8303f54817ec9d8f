namespace Milena.Connectors.Changes;

/// <summary>Rows that wait for their high watermark. The changes until then replace them, so no row follows a newer change. No I/O.</summary>
internal sealed class Chunk
{
    private readonly CapturedTable _table;
    private readonly string?[]?[] _rows;
    private readonly Dictionary<string, int> _indexes = [];
    private CapturedTable _compared;

    /// <param name="rows">At least one, in the order of their keys.</param>
    public Chunk(IReadOnlyList<SnapshotRow> rows)
    {
        _table = rows[0].Table;
        _compared = _table;
        // A query without a snapshot may meet a row twice if that moves meanwhile.
        _rows = [.. rows.Select(row => row.Values).Where(values => _indexes.TryAdd(IdentityOf(_table, values), _indexes.Count))];
        LastKey = _table.KeyValuesOf(rows[^1].Values);
    }

    public string?[] LastKey { get; }

    /// <summary>Whether a change could not be applied, because the table was altered. The rows must be read again.</summary>
    public bool IsStale { get; private set; }

    public IEnumerable<SnapshotRow> Rows => _rows.OfType<string?[]>().Select(values => new SnapshotRow(_table, values));

    /// <inheritdoc cref="IncrementalSnapshot.Apply"/>
    public void Apply(CapturedTable table, string?[]? before, string?[]? after)
    {
        if (IsStale || table.Name != _table.Name || table.SchemaName != _table.SchemaName)
        {
            return;
        }

        if (table != _compared && !Equals(table.KeySchema, _table.KeySchema))
        {
            IsStale = true;
            return;
        }

        _compared = table;
        if (before is null && after is null)
        {
            Array.Clear(_rows);
            return;
        }

        var old = IndexOf(table, before);
        var current = IndexOf(table, after);
        if (old >= 0 && old != current)
        {
            _rows[old] = null;
        }

        if (current >= 0 && _rows[current] is { } row)
        {
            _rows[current] = Complete(table, after!, row);
        }
    }

    /// <summary>A change that lacks large values does not replace the row: only the row can bring them into the topic.</summary>
    /// <returns>Null if the change has all values.</returns>
    private string?[]? Complete(CapturedTable table, string?[] change, string?[] row)
    {
        if (!change.Any(CapturedTable.IsUnavailable))
        {
            return null;
        }

        IsStale = change.Length != row.Length || !table.Envelope.Equals(_table.Envelope);
        return IsStale ? null : [.. change.Zip(row, (changed, read) => CapturedTable.IsUnavailable(changed) ? read : changed)];
    }

    private int IndexOf(CapturedTable table, string?[]? values) => values is null ? -1 : _indexes.GetValueOrDefault(IdentityOf(table, values), -1);

    private static string IdentityOf(CapturedTable table, string?[] values) =>
        string.Concat(table.KeyValuesOf(values).Select(value => $"{value?.Length}:{value}"));
}
