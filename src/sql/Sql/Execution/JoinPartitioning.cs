using Milena.Client;
using Milena.Sql.Formats;

namespace Milena.Sql.Execution;

/// <summary>
/// How the records of both sides of a join are spread over partitions: as one of them is already, so that only the other has to go through a topic of the query, if any.
/// </summary>
/// <param name="Source">In whose form keys are written; null for the form that keys have within queries.</param>
/// <param name="Keys">Writes them.</param>
internal sealed record JoinPartitioning(Source? Source, ISerde<SqlKey> Keys)
{
    /// <param name="movesStreams">
    /// Whether a table stays where it is, and the stream that it is joined to moves. Otherwise the first records of the stream overtake the table. Queries of earlier versions go on as they began.
    /// </param>
    public static JoinPartitioning Of(JoinSide left, JoinSide right, bool movesStreams)
    {
        if (movesStreams && !left.Input.IsTable && right is { Input: { IsTable: true, Partitioning: { } table }, IsKey: true })
        {
            return new JoinPartitioning(table, new KeyFormat(table.CreateKeyFormat(), table.Window));
        }

        var first = left.IsKey ? left : right.IsKey ? right : null;
        var source = first?.Input.Partitioning;
        // Keys with the ids of schemas are no more the same on both sides.
        var isOwn = source is null || new[] { left, right }.Any(side => side.IsKey && side.Input is SourceInput && side.Input.Partitioning is null);
        return isOwn ? new JoinPartitioning(null, new KeySerde([left.On.Type!], left.Input.Window)) : new JoinPartitioning(source, new KeyFormat(source!.CreateKeyFormat(), source.Window));
    }

    /// <summary>Whether the records of a side lie that way already.</summary>
    public bool Has(JoinSide side) => side.IsKey && side.Input.Partitioning is var own && (own, Source) switch
    {
        (null, null) => side.Input is not SourceInput,
        (null, _) or (_, null) => false,
        _ => own.KeyFormat == Source.KeyFormat && (own.Window is null || !own.Window.IsSession || Source.Window is { IsSession: true }),
    };
}
