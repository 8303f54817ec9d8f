namespace Milena.Connectors.SqlServer;

/// <summary>An insert, a delete, or both rows of an update.</summary>
/// <param name="Place">The position of the change's last row in the change table.</param>
/// <param name="Committed">
/// The commit time in the server's local time. Null if the cleanup job has just removed that entry.
/// </param>
/// <param name="Old">The row before an update.</param>
internal sealed record Change(
    ChangePosition Place, WideTime? Committed, CapturedTable Table, string?[] Values, string?[]? Old);

/// <summary>
/// Reads a range of one change table in pages, so that one connection serves all tables, and holds no lock between
/// pages.
/// </summary>
/// <param name="first">The first commit to read.</param>
/// <param name="last">The last commit to read.</param>
internal sealed class ChangeTableReader(
    ISession session, CaptureInstance instance, TableShape shape, Lsn first, Lsn last, int pageRows)
{
    /// <summary>
    /// The number of leading metadata columns in a result row: the four of <see cref="ChangePosition"/>, and the commit
    /// time. They are followed by the column values, and then by a "was updated" flag for each large column.
    /// </summary>
    private const int MetadataColumns = 5;
    private const int TimeColumn = 4;

    private readonly Queue<string?[]> _rows = [];
    private ChangePosition _lastFetchedPosition = ChangePosition.StartOf(first);
    private bool _isAtEnd;

    /// <summary>Whether the next change needs another page. An update needs two rows.</summary>
    public bool NeedsPage => _rows.Count < 2 && !_isAtEnd;

    public async Task FetchAsync(CancellationToken cancellation)
    {
        var limit = Math.Max(pageRows, 2);
        var count = 0;
        (string, object)[] parameters =
        [
            ("@lsn", _lastFetchedPosition.Commit),
            ("@command", _lastFetchedPosition.Command),
            ("@sequence", _lastFetchedPosition.Sequence),
            ("@operation", _lastFetchedPosition.Operation),
            ("@last", last),
            ("@rows", limit),
        ];
        await foreach (var row in session.ReadAsync(BuildPageQuery(), parameters, cancellation))
        {
            _rows.Enqueue(row);
            _lastFetchedPosition = ParsePosition(row);
            count++;
        }

        _isAtEnd = count < limit;
    }

    /// <returns>Null at the end of the range.</returns>
    public Change? TakeNextChange()
    {
        if (!_rows.TryDequeue(out var row))
        {
            return null;
        }

        var place = ParsePosition(row);
        var values = GetValues(row);
        string?[]? old = null;
        switch (place.Operation)
        {
            case ChangePosition.Insert:
                break;
            case ChangePosition.Delete:
                MarkUnavailableValues(values);
                break;
            case ChangePosition.BeforeUpdate:
                (var afterRow, place) = TakeAfterImage(place.Commit);
                old = values;
                values = GetValues(afterRow);
                RestoreOldLargeValues(old, values, afterRow);
                break;
            default:
                throw CreateIncompleteUpdateError(place.Commit);
        }

        var committed = row[TimeColumn] is { } time ? TimeText.Read(time) : default(WideTime?);
        return new Change(place, committed, shape.GetTableFor(values, old), values, old);
    }

    private (string?[] Row, ChangePosition Position) TakeAfterImage(Lsn commit)
    {
        if (_rows.TryDequeue(out var row))
        {
            var position = ParsePosition(row);
            if (position.Operation == ChangePosition.AfterUpdate && position.Commit == commit)
            {
                return (row, position);
            }
        }

        throw CreateIncompleteUpdateError(commit);
    }

    /// <summary>The server leaves out the old value of a large column that an update has not changed.</summary>
    private void RestoreOldLargeValues(string?[] old, string?[] values, string?[] afterRow)
    {
        var flagIndex = MetadataColumns + values.Length;
        foreach (var (index, column) in shape.Columns.Index().Where(entry => entry.Item.IsLarge))
        {
            var isUnchanged = afterRow[flagIndex] == "0";
            flagIndex++;
            if (isUnchanged)
            {
                old[index] = values[index];
            }
            else if (column.Type.IsWithoutPast)
            {
                old[index] = CapturedTable.Unavailable;
            }
        }
    }

    private void MarkUnavailableValues(string?[] deleted)
    {
        for (var i = 0; i < deleted.Length; i++)
        {
            if (shape.Columns[i].Type.IsWithoutPast)
            {
                deleted[i] = CapturedTable.Unavailable;
            }
        }
    }

    private MissedChangesException CreateIncompleteUpdateError(Lsn commit) =>
        new($"cdc.{instance.ChangeTable} has only one row of an update in the transaction {commit}");

    private string?[] GetValues(string?[] row) => row[MetadataColumns..(MetadataColumns + shape.Columns.Count)];

    private ChangePosition ParsePosition(string?[] row)
    {
        if (row[1] is null)
        {
            throw new ConnectException(
                $"cdc.{instance.ChangeTable} has rows without __$command_id, from a server before 2016. Their order is unknown.");
        }

        return new ChangePosition(
            Lsn.Parse(row[0]!), Catalog.ParseInt(row[1]), Lsn.Parse(row[2]!), Catalog.ParseInt(row[3]));
    }

    private string BuildPageQuery()
    {
        const string Place = "c.[__$start_lsn], c.[__$command_id], c.[__$seqval], c.[__$operation]";
        var flags = shape.Columns.Where(column => column.IsLarge)
            .Select(column => $"sys.fn_cdc_is_bit_set({column.Ordinal}, c.[__$update_mask])");
        return $"""
            SELECT {string.Join(", ", [Place, "m.tran_end_time", .. shape.GetSelectExpressions(), .. flags])}
            FROM cdc.{Session.Quote(instance.ChangeTable)} AS c LEFT JOIN cdc.lsn_time_mapping AS m ON m.start_lsn = c.[__$start_lsn]
            WHERE c.[__$start_lsn] > @lsn AND c.[__$start_lsn] <= @last
              OR c.[__$start_lsn] = @lsn AND (
                c.[__$command_id] IS NULL
                OR c.[__$command_id] > @command
                OR c.[__$command_id] = @command AND (c.[__$seqval] > @sequence OR c.[__$seqval] = @sequence AND c.[__$operation] > @operation))
            ORDER BY {Place}
            OFFSET 0 ROWS FETCH NEXT @rows ROWS ONLY
            """;
    }
}
