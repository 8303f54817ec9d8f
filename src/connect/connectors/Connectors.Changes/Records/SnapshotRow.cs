using System.Runtime.CompilerServices;

namespace Milena.Connectors.Changes;

/// <summary>An existing row that a snapshot has read.</summary>
/// <param name="Mark">Its place in the snapshot, for the field <c>source.snapshot</c>.</param>
internal sealed record SnapshotRow(CapturedTable Table, string?[] Values, string Mark = "true")
{
    public bool IsLast => Mark == "last";

    /// <summary>
    /// Marks the first and last rows of each table and of the snapshot. For that, each row is held back until the next
    /// one.
    /// </summary>
    public static async IAsyncEnumerable<SnapshotRow> MarkAsync(
        IAsyncEnumerable<SnapshotRow> rows, [EnumeratorCancellation] CancellationToken cancellation)
    {
        SnapshotRow? pending = null;
        await foreach (var row in rows.WithCancellation(cancellation))
        {
            if (pending is null)
            {
                pending = row with { Mark = "first" };
                continue;
            }

            var startsTable = pending.Table != row.Table;
            if (startsTable && pending.Mark == "true")
            {
                pending = pending with { Mark = "last_in_data_collection" };
            }

            yield return pending;
            pending = startsTable ? row with { Mark = "first_in_data_collection" } : row;
        }

        if (pending is not null)
        {
            yield return pending with { Mark = "last" };
        }
    }
}
