using System.Globalization;

namespace Milena.Connectors.SqlServer;

/// <summary>
/// How far the changes have been read. Offsets are stored in Debezium's format, so this connector and Debezium can
/// each resume from the other's offsets.
/// </summary>
/// <param name="Commit">The last transaction that was read, in full or up to <see cref="Within"/>.</param>
internal sealed record Position(Lsn Commit)
{
    public const string TablesKey = "captured_tables";

    private const string CommitKey = "commit_lsn";
    private const string ChangeKey = "change_lsn";
    private const string SerialKey = "event_serial_no";
    private const string CommandKey = "command_id";
    private const string OperationKey = "operation";
    private const string SnapshotKey = "snapshot";
    private const string NoLsn = "NULL";

    /// <summary>The last row read within the transaction, or null if the whole transaction has been read.</summary>
    public ChangePosition? Within { get; init; }

    /// <summary>
    /// The number of rows read that share the last row's sequence value. Stored in offsets only for Debezium.
    /// </summary>
    public long Serial { get; init; }

    /// <summary>Whether a snapshot is still in progress.</summary>
    public bool IsInSnapshot { get; init; }

    /// <summary>
    /// The comma-separated ids of the tables that were being captured at this position. If a listed table's change data
    /// now starts after this position, changes were lost. For an unlisted table, a later start only means that capture
    /// was enabled later.
    /// </summary>
    public string Tables { get; init; } = "";

    /// <summary>The first commit that may have unread changes.</summary>
    public Lsn Next => Within is null ? new Lsn(Commit.Value + 1) : Commit;

    /// <exception cref="ConnectException">The offset has no valid position.</exception>
    public static Position Read(IReadOnlyDictionary<string, object?> offset)
    {
        try
        {
            var commit = Lsn.Parse(FindText(CommitKey) ?? throw new ConnectException($"The offset needs {CommitKey}."));
            return new Position(commit)
            {
                Within = FindLastRow(commit),
                Serial = GetNumber(SerialKey),
                IsInSnapshot = FindText(SnapshotKey)?.ToUpperInvariant() is "TRUE" or "INITIAL"
                    && offset.GetValueOrDefault("snapshot_completed") is not true,
                Tables = FindText(TablesKey) ?? "",
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw new ConnectException($"The offset is not valid: {e.Message}", e);
        }

        ChangePosition? FindLastRow(Lsn commit)
        {
            var change = FindText(ChangeKey);
            if (change is null or NoLsn)
            {
                return null;
            }

            // Debezium's offsets have no command id, and the sequence alone does not identify the rows that were read.
            // Therefore replay the whole transaction.
            if (FindText(CommandKey) is null)
            {
                return ChangePosition.StartOf(commit);
            }

            return new ChangePosition(commit, GetNumber(CommandKey), Lsn.Parse(change), GetNumber(OperationKey));
        }

        string? FindText(string key) =>
            offset.GetValueOrDefault(key) is { } value ? Convert.ToString(value, CultureInfo.InvariantCulture) : null;

        int GetNumber(string key) => int.Parse(FindText(key) ?? "0", CultureInfo.InvariantCulture);
    }

    public IReadOnlyDictionary<string, object?> ToOffset()
    {
        var offset = new Dictionary<string, object?>
        {
            [CommitKey] = Commit.ToString(),
            [ChangeKey] = Within?.Sequence.ToString() ?? NoLsn,
            [SerialKey] = Serial,
            [TablesKey] = Tables,
        };
        if (Within is { } row)
        {
            offset[CommandKey] = (long)row.Command;
            offset[OperationKey] = (long)row.Operation;
        }

        if (IsInSnapshot)
        {
            offset[SnapshotKey] = true;
        }

        return offset;
    }
}
