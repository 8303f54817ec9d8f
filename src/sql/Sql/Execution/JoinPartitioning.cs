using Milena.Client;
using Milena.Sql.Formats;

namespace Milena.Sql.Execution;

/// <summary>
/// How both sides of a join are co-partitioned. The existing partitioning of one side is used if possible, so that at most the other side
/// needs a repartition topic.
/// </summary>
/// <param name="Source">The source whose key format is used; null for the internal key format of queries.</param>
/// <param name="Keys">Serializes the keys.</param>
internal sealed record JoinPartitioning(Source? Source, ISerde<SqlKey> Keys)
{
    /// <param name="movesStreams">
    /// Whether a stream-table join repartitions the stream instead of the table. If the table is repartitioned, the first stream records overtake it.
    /// Queries of earlier versions keep their original behavior.
    /// </param>
    public static JoinPartitioning Of(JoinSide left, JoinSide right, bool movesStreams)
    {
        if (movesStreams && !left.Input.IsTable && right is { Input: { IsTable: true, Partitioning: { } table }, IsKey: true })
        {
            return new JoinPartitioning(table, new KeyFormat(table.CreateKeyFormat(), table.Window));
        }

        var first = left.IsKey ? left : right.IsKey ? right : null;
        var source = first?.Input.Partitioning;
        // Keys that contain schema ids may have different bytes on the two sides, so they need the internal key format.
        var isOwn = source is null || new[] { left, right }.Any(side => side.IsKey && side.Input is SourceInput && side.Input.Partitioning is null);
        return isOwn
            ? new JoinPartitioning(null, new KeySerde([left.On.Type!], left.Input.Window))
            : new JoinPartitioning(source, new KeyFormat(source!.CreateKeyFormat(), source.Window));
    }

    /// <summary>Whether the records of a side are already partitioned in this way.</summary>
    public bool Has(JoinSide side) => side.IsKey && side.Input.Partitioning is var own && (own, Source) switch
    {
        (null, null) => side.Input is not SourceInput,
        (null, _) or (_, null) => false,
        _ => own.KeyFormat == Source.KeyFormat && (own.Window is null || !own.Window.IsSession || Source.Window is { IsSession: true }),
    };
}
