using Milena.Client;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>Adds the steps of one plan to a topology, each once.</summary>
internal sealed class ViewTopology(StreamsBuilder builder, ViewContext context)
{
    private readonly Dictionary<ViewNode, KRelation<object?[]>> _built = [];
    private readonly Dictionary<string, KStream<byte[], byte[]>> _topics = [];
    private int _tables;

    public KeyCodec Keys { get; } = new(context.Codec);

    /// <summary>A generated name would change with the number of steps before it.</summary>
    public string NewTableName() => $"TABLE-STORE-{_tables++}";

    public KRelation<object?[]> Of(ViewNode node)
    {
        if (!_built.TryGetValue(node, out var relation))
        {
            _built[node] = relation = node.Build(this, node);
        }

        return relation;
    }

    /// <summary>The format of a step's rows, with only the columns that are needed.</summary>
    public RowCodec FormatOf(ViewNode node) => new(context.Codec, node.Width, node.NeededColumns);

    /// <param name="closing">The key column by which groups close; null if they never do.</param>
    public KGroupedRelation<RowKey, object?[]> Group(ViewNode node, int[] key, Closing? closing) =>
        Of(node).Map(row => row, FormatOf(node)).GroupBy(row => new RowKey(row, key), Keys, closing is null ? null : closing.At);

    /// <summary>The records of a source as bytes, because several sources may read one topic in different ways.</summary>
    public KStream<byte[], byte[]> Records(Source source)
    {
        if (!_topics.TryGetValue(source.Topic, out var records))
        {
            // A query that is asked once also reads records without a timestamp.
            _topics[source.Topic] = records = builder.Stream(
                source.Topic,
                Serdes.For<byte[]>(),
                Serdes.For<byte[]>(),
                (record, _) => record.Timestamp < DateTimeOffset.UnixEpoch ? DateTimeOffset.UnixEpoch : record.Timestamp,
                context.Sources.Any(other => other.Topic == source.Topic && other.IsTable) ? OffsetReset.Earliest : null);
        }

        return records;
    }

    /// <summary>Constant rows. They need a task to start in, and take one of the first source.</summary>
    public KRelation<object?[]> Constants(IReadOnlyList<object?[]> rows)
    {
        var carrier = context.Sources[0];
        return Records(carrier).ToRelation(context.Options.Partitions(carrier.Topic)).FlatMap<object?[]>(_ => []).Concat(rows);
    }
}
