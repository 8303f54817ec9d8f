using System.Collections.Immutable;
using System.Globalization;

namespace Milena.Connectors.MySql;

/// <summary>
/// How far the binlog has been read. Offsets are stored in Debezium's format, so this connector and Debezium can each
/// resume from the other's offsets.
/// </summary>
/// <param name="Point">The end of the last transaction that was read in full.</param>
/// <param name="Gtids">
/// The GTID set of all transactions read, or null if the server does not use GTIDs. If set, it takes precedence over
/// <paramref name="Point"/>.
/// </param>
/// <param name="LogOf">
/// The id of the server whose binlog <paramref name="Point"/> refers to. Null in offsets that Debezium wrote.
/// </param>
internal sealed record Position(BinlogPosition Point, string? Gtids, string? LogOf)
{
    private const string FileKey = "file";
    private const string PositionKey = "pos";
    private const string GtidsKey = "gtids";
    private const string SnapshotKey = "snapshot";
    private const string LogOfKey = "log_of_server";
    private const string CreatedKey = "file_created";
    private const string TransactionKey = "open_transaction";
    private const string RowsKey = "rows_of_transaction";

    /// <summary>
    /// When the server created the binlog file, in seconds since 1970. This detects a binlog reset, after which file
    /// names and GTIDs repeat but creation times differ.
    /// </summary>
    public long? FileCreated { get; init; }

    /// <summary>Whether a snapshot is still in progress.</summary>
    public bool IsInSnapshot { get; init; }

    /// <summary>The id of the transaction that follows <see cref="Point"/>, if it was partly read.</summary>
    public string? Transaction { get; init; }

    /// <summary>
    /// The number of rows already read from <see cref="Transaction"/>, per table. Debezium counts events instead, but a
    /// replica may split the same rows into different events. Counting per table keeps the counts valid when the set of
    /// captured tables changes.
    /// </summary>
    public ImmutableDictionary<string, long> Rows { get; init; } = [];

    /// <summary>Seconds since 1970.</summary>
    public long? Time { get; init; }

    /// <exception cref="ConnectException">The offset has no valid position.</exception>
    public static Position Read(IReadOnlyDictionary<string, object?> offset)
    {
        try
        {
            if (FindText(FileKey) is not { Length: > 0 } file || FindText(PositionKey) is not { } position)
            {
                throw new ConnectException($"The offset needs {FileKey} and {PositionKey}.");
            }

            return new Position(
                new BinlogPosition(file, uint.Parse(position, CultureInfo.InvariantCulture)),
                FindText(GtidsKey),
                FindText(LogOfKey))
            {
                IsInSnapshot = FindText(SnapshotKey)?.ToUpperInvariant() is "TRUE" or "INITIAL"
                    && offset.GetValueOrDefault("snapshot_completed") is not true,
                FileCreated = FindText(CreatedKey) is { } created
                    ? long.Parse(created, CultureInfo.InvariantCulture)
                    : null,
                Transaction = FindText(TransactionKey),
                Rows = ParseRowCounts(FindText(RowsKey) ?? ""),
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException)
        {
            throw new ConnectException(
                $"The offset's {PositionKey}, {CreatedKey} or {RowsKey} is not valid: {e.Message}", e);
        }

        string? FindText(string key) =>
            offset.GetValueOrDefault(key) is { } value ? Convert.ToString(value, CultureInfo.InvariantCulture) : null;
    }

    public IReadOnlyDictionary<string, object?> ToOffset()
    {
        var offset = new Dictionary<string, object?> { [FileKey] = Point.File, [PositionKey] = Point.Position };
        AddIfPresent("ts_sec", Time);
        AddIfPresent(GtidsKey, Gtids);
        AddIfPresent(LogOfKey, LogOf);
        AddIfPresent(CreatedKey, FileCreated);
        if (IsInSnapshot)
        {
            offset[SnapshotKey] = true;
        }

        if (Transaction is not null)
        {
            offset[TransactionKey] = Transaction;
            offset[RowsKey] = string.Join(',', Rows.Select(row => $"{Uri.EscapeDataString(row.Key)}={row.Value}"));
        }

        return offset;

        void AddIfPresent(string key, object? value)
        {
            if (value is not null)
            {
                offset[key] = value;
            }
        }
    }

    /// <summary>Parses <c>table=count,table=count</c>, in which the table names are URI-escaped.</summary>
    private static ImmutableDictionary<string, long> ParseRowCounts(string text)
    {
        var pairs = text.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(entry => entry.Split('='));
        return pairs.ToImmutableDictionary(
            pair => Uri.UnescapeDataString(pair[0]),
            pair => long.Parse(pair[^1], CultureInfo.InvariantCulture));
    }
}
