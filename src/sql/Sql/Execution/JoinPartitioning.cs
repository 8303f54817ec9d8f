using Milena.Client;
using Milena.Sql.Formats;

namespace Milena.Sql.Execution;

/// <summary>
/// How both sides of a join are co-partitioned. The existing partitioning of one side is used if possible, so that at
/// most the other side needs a repartition topic.
/// </summary>
/// <param name="Source">The source whose key format is used; null for the internal key format of queries.</param>
/// <param name="Keys">Serializes the keys.</param>
internal sealed record JoinPartitioning(Source? Source, ISerde<SqlKey> Keys)
{
    /// <param name="alignsStreamToTable">
    /// Whether a stream-table join repartitions the stream instead of the table. Repartitioning the table delays its
    /// rows, so the first stream records reach the join before them. False for queries that were taken over from
    /// ksqlDB. The query's internal topics depend on it.
    /// </param>
    public static JoinPartitioning Of(JoinSide left, JoinSide right, bool alignsStreamToTable)
    {
        if (alignsStreamToTable
            && !left.Input.IsTable
            && right is { Input: { IsTable: true, Partitioning: { } table }, IsKey: true })
        {
            return new JoinPartitioning(table, new KeyFormat(table.CreateKeyFormat(), table.Window));
        }

        var keyedSides = Array.FindAll([left, right], side => side.IsKey);
        var source = keyedSides.FirstOrDefault()?.Input.Partitioning;
        // Keys that contain schema ids may have different bytes on the two sides, so they need the internal key format.
        if (source is null || keyedSides.Any(side => side.Input is SourceInput { Partitioning: null }))
        {
            return new JoinPartitioning(null, new KeySerde([left.On.Type!], left.Input.Window));
        }

        return new JoinPartitioning(source, new KeyFormat(source.CreateKeyFormat(), source.Window));
    }

    /// <summary>Whether the records of a side are already partitioned in this way.</summary>
    public bool IsSatisfiedBy(JoinSide side)
    {
        if (!side.IsKey)
        {
            return false;
        }

        var current = side.Input.Partitioning;
        if (Source is null)
        {
            // Only the result of an earlier join is partitioned by the internal key format.
            return current is null && side.Input is not SourceInput;
        }

        if (current is null || current.KeyFormat != Source.KeyFormat)
        {
            return false;
        }

        return current.Window is not { IsSession: true } || Source.Window is { IsSession: true };
    }
}
