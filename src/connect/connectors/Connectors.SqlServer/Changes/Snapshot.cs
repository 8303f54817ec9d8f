using System.Runtime.CompilerServices;

namespace Milena.Connectors.SqlServer;

/// <summary>Reads the existing rows, table by table.</summary>
/// <remarks>
/// The capture job lags behind the writers, so locking could not align the snapshot with a captured commit. Instead,
/// the position is taken before the first row. A change may appear in both the snapshot and the stream, but none is
/// lost.
/// </remarks>
internal sealed class Snapshot(
    ISession session, Catalog catalog, SqlServerSettings settings, Envelope envelope, ISourceTaskContext context)
{
    private const string StatusKey = "snapshot";

    /// <param name="next">The position at which streaming starts afterwards.</param>
    public async IAsyncEnumerable<SourceRecord> ReadAsync(
        Captures captures, Position next, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var snapshotOffset = (next with { IsInSnapshot = true }).ToOffset();
        await foreach (var row in SnapshotRow.MarkAsync(ReadRowsAsync(captures, cancellation), cancellation))
        {
            var key = row.Table.KeyOf(row.Values);
            var after = row.Table.RowOf(row.Values);
            var source = new Origin(row.Mark, Envelope.NowUs, next.Commit).ToSource(envelope, settings, row.Table);
            var offset = row.IsLast ? next.ToOffset() : snapshotOffset;
            yield return envelope.CreateChange(row.Table, "r", key, null, after, source, offset);
        }

        context.ReportStatus(StatusKey, null);
    }

    private async IAsyncEnumerable<SnapshotRow> ReadRowsAsync(
        Captures captures, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var newest = captures.Instances.Where(
            instance => settings.IsInSnapshot(instance.Table.Schema, instance.Table.Name))
            .GroupBy(instance => instance.Table.Id, (_, ofTable) => ofTable.Last()).ToList();
        foreach (var (index, instance) in newest.Index())
        {
            var table = instance.Table;
            context.ReportStatus(StatusKey, $"Reads the rows of {table}, table {index + 1} of {newest.Count}.");
            var shape = await catalog.DescribeAsync(instance, isSnapshot: true, cancellation);
            await SetIsolationLevelAsync(settings.Isolation, cancellation);
            await foreach (var values in session.ReadAsync(shape.BuildSelectQuery(table), [], cancellation))
            {
                yield return new SnapshotRow(shape.GetTableFor(values), values);
            }

            await SetIsolationLevelAsync("READ COMMITTED", cancellation);
        }
    }

    private async Task SetIsolationLevelAsync(string level, CancellationToken cancellation) =>
        await session.ReadAsync($"SET TRANSACTION ISOLATION LEVEL {level}", [], cancellation).CountAsync(cancellation);
}
