using Milena.Operations.Tests.Reference;

namespace Milena.Operations.Tests.Survival;

/// <summary>The manual's table of the promises that <see cref="SurvivalTests"/> checks.</summary>
internal static class SurvivalPage
{
    public static ReferencePage Create() => new ReferencePage("What survives")
        .Text("""
            This table shows what each feature with state does at each event in a cluster's life. For every cell, a
            [test](../../tests/README.md#the-survival-matrix) checks an application's result, on clusters of one node.
            """)
        .Table(
            ["Feature", .. Column.All.Select(column => column.Title)],
            Matrix.Rows.Select(string[] (row) => [row.Title, .. Column.All.Select(column => FormatCell(row, column))]))
        .Text("""
            - **continues**: every record has its effect once. A query or view may first
              [rebuild itself](../sql/recovery.md).
            - **may repeat**: it continues and skips nothing, but may process records again: those since its last
              commit, since the backup began, or since the mirror was in sync.
            - **stops**: its error, or the event's command, names [what continues it](#after-a-stop).
            - **may stop**: it stops if its state and its offsets were copied up to different points.
            - **refused**: the cluster rejects the change, and the feature continues.
            - An empty cell means that the event does not concern the feature.
            """)
        .Heading("The events")
        .Text("""
            - A [restore](../operate/backup.md) and a [failover](../operate/failover.md) lose the records that were not
              copied. Their effects outside the cluster stay.
            - For a [planned cutover](../operate/migrate.md) and a [failback](../operate/failback.md), you stop the
              applications at one site, and they start at the other. The mirror has the options for all services.
            - After a failover, the failback stops for a topic whose lost records the first site has compacted. It names
              the commands that copy the whole topic back.
            - After its topic is created again, a view has only the new records. An aggregation adds them to its totals.
            - Partitions are added while the application is stopped.
            - A long pause lasts beyond `offsets.retention.minutes`.
            - Records that retention deletes unread have no effect. A feature that continues reads all that remain.
            - The [upgrade](../operate/upgrade.md) replaces the nodes' program, and not the applications' libraries.
            """)
        .Heading("After a stop")
        .Table(
            ["Feature", "Continues after"],
            Matrix.Rows.Where(row => row.Remedy is not null).Select(string[] (row) => [row.Title, row.Remedy!.Text]));

    private static string FormatCell(Row row, Column column)
    {
        if (row.Skips.Contains(column))
        {
            return "";
        }

        if (row.StopsAt.Contains(column))
        {
            return "**stops**";
        }

        if (row.MayStopAt.Contains(column))
        {
            return "**may stop**";
        }

        if (row.RefusesPartitions && column == Column.Partitions)
        {
            return "refused";
        }

        return (row.RepeatsAfter & column.Hazard) == Hazards.None ? "continues" : "may repeat";
    }
}
