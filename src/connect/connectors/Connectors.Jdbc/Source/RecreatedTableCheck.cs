using System.Data.Common;
using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Detects a recreated table, whose counter may have restarted. Reading continues if the table still has the row that
/// was read last, and otherwise starts from the beginning.
/// </summary>
/// <param name="table">Null for a query.</param>
internal sealed class RecreatedTableCheck(
    Dialect dialect, SourceSettings settings, TableName? table, string name, IPluginContext context)
{
    /// <summary>
    /// The <see cref="TablePosition.Incarnation"/> after the table was found missing. Any table that appears later
    /// differs from it.
    /// </summary>
    private const string MissingTableIncarnation = "gone";

    private readonly CounterWatch _counterWatch = new(context, name);

    /// <summary>Belongs to the table's present incarnation, and starts over with the next.</summary>
    public SettledCounter SettledCounter { get; private set; } = new(settings.Delay);

    /// <summary>Returns the position for a table that does not exist now.</summary>
    public TablePosition MarkMissing(TablePosition position)
    {
        var marked = position with { Incarnation = MissingTableIncarnation };
        return marked.NullTimeCounter is null ? marked : RewindNullTimes(marked);
    }

    /// <summary>Finds the position from which a query by the counter reads.</summary>
    /// <param name="cursor">The cursor of that query.</param>
    /// <param name="isCatchUp">Whether it is a <see cref="Cursor.CatchUp"/> query.</param>
    /// <param name="isBetweenPages">Whether it continues after a full page.</param>
    /// <returns>Null if the table was recreated and is still empty, so the check must be repeated later.</returns>
    public async Task<TablePosition?> FindPositionAsync(
        DbConnection connection,
        RowLookup rows,
        TablePosition position,
        Cursor cursor,
        bool isCatchUp,
        bool isBetweenPages,
        CancellationToken cancellation)
    {
        // Refresh the fingerprint on each poll: rows are updated and deleted, and a new index can look like a new
        // table. Read the row before the incarnation, so that a row of a newer table is never stored with the old
        // incarnation.
        var lastCounter = GetLastCounter(position, cursor);
        var checksLastRow = table is not null && !isBetweenPages && lastCounter is not null;
        var current = checksLastRow ? await rows.FindRowAsync(lastCounter, cancellation) : null;
        var incarnation = table is null ? "" : await dialect.FindIncarnationAsync(connection, table, cancellation);
        if (lastCounter is null || position.Incarnation is null || position.Incarnation == incarnation)
        {
            if (checksLastRow && (!isCatchUp || cursor.ReadsNullTimes))
            {
                _counterWatch.CheckCounter(lastCounter!.Value, current?.Counter);
            }

            return position with { Row = current?.Print ?? position.Row, Incarnation = incarnation };
        }

        if (await rows.FindRowAsync(lastCounter, cancellation) is not { } found)
        {
            return null;
        }

        var lastRowText = string.Create(CultureInfo.InvariantCulture, $"{rows.CounterName} = {lastCounter}");
        return ContinueInNewTable(position, cursor, found, lastRowText) with { Incarnation = incarnation };
    }

    /// <summary>Returns the counter value behind which a query reads; null for all rows.</summary>
    private static long? GetLastCounter(TablePosition position, Cursor cursor)
    {
        if (!cursor.ReadsNullTimes)
        {
            return position.Counter;
        }

        return position.NullTimeCounter == TablePosition.BeforeFirstCounter ? null : position.NullTimeCounter;
    }

    /// <param name="found">The new table's row at the position, or the nearest one before it.</param>
    private TablePosition ContinueInNewTable(
        TablePosition position, Cursor cursor, (long Counter, long Print) found, string lastRowText)
    {
        var isComparable = position.Row is { } stored && RowFingerprint.HaveSameColumns(stored, found.Print);
        var isLastRowMissing = isComparable
            ? found.Print != position.Row
            : found.Counter != GetLastCounter(position, cursor);
        if (isLastRowMissing && cursor.ReadsNullTimes)
        {
            Report($"{name} was made again, so all rows without a time are read.");
            return RewindNullTimes(position);
        }

        if (isLastRowMissing)
        {
            Report($"{name} was made again without the row last read ({lastRowText}), so it is read from its beginning.");
            _counterWatch.ForgetCounter();
            return TablePosition.Start;
        }

        if (!isComparable)
        {
            Report($"{name} was altered or made again, and is read on behind {lastRowText}. Reset its offset to read all rows.");
        }

        return position with { Row = found.Print };
    }

    private TablePosition RewindNullTimes(TablePosition position)
    {
        SettledCounter = new SettledCounter(settings.Delay);
        _counterWatch.ForgetCounter();
        return position with { NullTimeCounter = TablePosition.BeforeFirstCounter, Row = null };
    }

    private void Report(string sentence) => context.ReportStatus($"table {name}", sentence);
}
