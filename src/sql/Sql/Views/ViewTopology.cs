using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>Adds the steps of one plan to a topology, each once.</summary>
internal sealed class ViewTopology(StreamsBuilder builder, ViewContext context)
{
    /// <summary>
    /// The name prefix of the state stores that know the record keys of source tables.
    /// </summary>
    public const string TablePrefix = "TABLE-STORE-";

    private readonly Dictionary<ViewNode, KRelation<object?[]>> _relationsByNode = [];
    private readonly Dictionary<string, (KStream<byte[], DecodedValue[]> Records, TopicDecoder Decoder)> _topics = [];
    private readonly HashSet<string> _readTables = [];
    private int _tableCount;

    public KeyCodec Keys { get; } = new(context.Codec);

    /// <summary>Returns a stable store name. An automatic name would depend on the number of preceding steps.</summary>
    public string NewTableName() => $"{TablePrefix}{_tableCount++}";

    /// <returns>Whether no other step reads the table yet.</returns>
    public bool AddTableReader(Source table) => _readTables.Add(table.Name);

    /// <summary>The number of tasks over which the rows of a source are spread.</summary>
    public int CountTasks(Source source) =>
        context.Options.Layout == ViewLayout.SingleTask ? 1 : context.Options.Partitions(source.Topic);

    public KRelation<object?[]> GetOrBuild(ViewNode node)
    {
        if (!_relationsByNode.TryGetValue(node, out var relation))
        {
            relation = node.Build(this, node);
            _relationsByNode[node] = relation;
        }

        return relation;
    }

    /// <summary>The format of a step's rows, with only the columns that are needed.</summary>
    public RowCodec CreateRowCodec(ViewNode node) => new(context.Codec, node.Width, node.NeededColumns);

    /// <param name="closing">Defines when a group's state can be discarded; null to keep it forever.</param>
    public KGroupedRelation<RowKey, object?[]> GroupByKey(ViewNode node, int[] key, Closing? closing)
    {
        var rows = GetOrBuild(node).WithFormat(CreateRowCodec(node));
        var selectKeys = ValueKeys.FindSelector(
            key, column => node.Scope.Columns[column].Type, context.Functions.Dialect);
        if (selectKeys is null)
        {
            return rows.GroupBy(row => new RowKey(row, key), Keys, closing?.At);
        }

        int[] allColumns = [.. Enumerable.Range(0, key.Length)];
        return rows.GroupBy(row => new RowKey(selectKeys(row), allColumns), Keys, closing?.At);
    }

    /// <summary>The records of a source's topic, which a topology reads only once.</summary>
    /// <returns>The records, and the position of this source's value among each record's decoded values.</returns>
    public (KStream<byte[], DecodedValue[]> Records, int Index) ReadSource(Source source)
    {
        if (!_topics.TryGetValue(source.Topic, out var topic))
        {
            var decoder = new TopicDecoder(source.Topic, context);
            var start = decoder.HasTable ? OffsetReset.Earliest : (OffsetReset?)null;
            var records = builder.Stream(source.Topic, Serdes.For<byte[]>(), decoder, decoder.ExtractTimestamp, start);
            topic = (records, decoder);
            _topics[source.Topic] = topic;
        }

        return (topic.Records, topic.Decoder.IndexOf(source));
    }

    /// <summary>Constant rows need a task that emits them, so they are attached to the first source.</summary>
    public KRelation<object?[]> CreateConstantRelation(IReadOnlyList<object?[]> rows)
    {
        var source = context.Sources[0];
        var sourceRows = ReadSource(source).Records.ToRelation(CountTasks(source));
        var empty = sourceRows.FlatMap<object?[]>(_ => []);
        return empty.Concat(rows);
    }
}
