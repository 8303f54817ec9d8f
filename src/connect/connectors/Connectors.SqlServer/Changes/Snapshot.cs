using System.Runtime.CompilerServices;

namespace Milena.Connectors.SqlServer;

/// <summary>Reads the existing rows, table by table.</summary>
/// <remarks>
/// The capture job runs behind the writers, so no lock would tie the rows to one commit. The position is taken before
/// the first row instead: a change may be both in the rows and among the changes that follow, but no change is lost.
/// </remarks>
internal sealed class Snapshot(
    ISession session, Catalog catalog, SqlServerSettings settings, Envelope envelope, ISourceTaskContext context)
{
    private const string Subject = "snapshot";

    /// <param name="next">Where the changes continue.</param>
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
            yield return envelope.Change(row.Table, "r", key, null, after, source, offset);
        }

        context.ReportStatus(Subject, null);
    }

    private async IAsyncEnumerable<SnapshotRow> ReadRowsAsync(
        Captures captures, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var newest = captures.Instances.Where(instance => settings.HasRows(instance.Table.Schema, instance.Table.Name))
            .GroupBy(instance => instance.Table.Id, (_, ofTable) => ofTable.Last()).ToList();
        foreach (var (index, instance) in newest.Index())
        {
            var table = instance.Table;
            context.ReportStatus(Subject, $"Reads the rows of {table}, table {index + 1} of {newest.Count}.");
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
