using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// Prepares the statements that start a persistent query: infers the columns and the sink, and creates the sink's
/// topic.
/// </summary>
/// <param name="isReplayed">
/// Whether ksqlDB has accepted the statement. It then skips the checks that apply only to new statements, and its
/// stream-table joins repartition the table (see <see cref="JoinPartitioning.Of"/>).
/// </param>
internal sealed class QueryCreation(Catalog catalog, SqlSettings settings, IStreamHost host, bool isReplayed = false)
{
    /// <summary>The prefixes of generated query ids.</summary>
    private static readonly string[] ReservedIdPrefixes = ["INSERTQUERY_", "CTAS_", "CSAS_", "CST_"];

    /// <summary>The topic that the results go to.</summary>
    public static string GetSinkTopic(CreateAs create, SqlSettings settings) =>
        new SourceProperties(create.Properties).Topic ?? settings.TopicPrefix + create.Name;

    /// <summary>The format of a result's keys, if the statement names none.</summary>
    public static string GetInheritedKeyFormat(Source from, SqlSettings settings) =>
        from.KeyFormat == "NONE" ? settings.KeyFormat : RowFormat.GetInherited(from.KeyFormat);

    /// <param name="isTable">Whether the query gives a table.</param>
    public static SqlException CreateWrongKindError(bool isTable) => new(isTable
        ? "The result of this query is a table. Write CREATE TABLE in place of CREATE STREAM."
        : "The result of this query is a stream. Write CREATE STREAM in place of CREATE TABLE.");

    /// <exception cref="SqlException">The statement is invalid.</exception>
    public AddQuery Prepare(CreateAs create)
    {
        if (!isReplayed
            && ViewRouting.FindPlannerLimitation(create.Query, catalog, settings.Functions, isPush: false)
                is not null)
        {
            return new ViewCreation(catalog, settings, host).Prepare(
                ViewRouter.ToViewStatement(create),
                () => ViewRouting.CheckLimitations(create.Query, catalog, settings.Functions));
        }

        var replaced = catalog.Queries.FirstOrDefault(plan => plan.CreatesSink && plan.Sink.Name == create.Name);
        var repartitioning = replaced?.Repartitioning ?? ChooseRepartitioning(create.Query);
        var query = CreatePlanner(repartitioning).Plan(create.Query);
        CheckSharedTopics(query);
        if (query.IsTable != create.IsTable)
        {
            throw CreateWrongKindError(query.IsTable);
        }

        var properties = new SourceProperties(create.Properties);
        if (create.Query.PartitionBy is [Literal { Value: null }] && properties.KeyFormat is not (null or "NONE"))
        {
            throw new SqlException(
                "The result has no key for a key format to apply to. Remove KEY_FORMAT, or add a key with PARTITION BY.");
        }

        var sink = InferSink(create, query, properties);
        if (!isReplayed)
        {
            sink.CheckNesting();
            new ColumnInference(host.Schemas).CheckSinkColumns(sink);
        }

        PrepareSinkTopic(query, sink, properties);
        if (!isReplayed)
        {
            // Skipped for replayed statements: ksqlDB has already registered the schemas, and writing the first record
            // registers them again.
            sink.RegisterSchemas(onlyFirst: false);
        }

        return new AddQuery(null, create.Query, sink, CreatesSink: true, create.OrReplace, settings)
        {
            Planned = query,
            Expected = GetSchemasBySourceName(query.From.Sources),
            AlignsStreamToTable = !isReplayed && create.Query.Joins.Count > 0,
            Repartitioning = repartitioning,
        };
    }

    /// <exception cref="SqlException">The statement is invalid.</exception>
    public AddQuery Prepare(InsertInto insert)
    {
        var sink = catalog.Find(insert.Name);
        sink.CheckNotMaintained("INSERT");
        if (sink.Headers.Count > 0)
        {
            throw new SqlException($"{sink.Name} has HEADER columns, which INSERT INTO cannot fill.");
        }

        var repartitioning = ChooseRepartitioning(insert.Query);
        var query = CreatePlanner(repartitioning).Plan(insert.Query, sink);
        CheckSharedTopics(query);
        if (query.From.Sources.FirstOrDefault(ViewRouting.HasNoUsableKey) is { } table)
        {
            throw ViewRouting.CreateNoUsableKeyError(table);
        }

        CheckSinkAcceptsResults(sink, query);
        var properties = new SourceProperties(insert.Properties);
        CheckQueryId(properties.QueryId);
        PrepareSinkTopic(query, sink, properties);
        return new AddQuery(properties.QueryId, insert.Query, sink, CreatesSink: false, OrReplace: false, settings)
        {
            Planned = query,
            Expected = GetSchemasBySourceName([.. query.From.Sources, sink]),
            AlignsStreamToTable = !isReplayed && insert.Query.Joins.Count > 0,
            Repartitioning = repartitioning,
        };
    }

    private Planner CreatePlanner(Repartitioning repartitioning) =>
        new(catalog.Find, settings.Functions, host.PartitionsOf, alignsStreamToTable: !isReplayed)
        {
            Repartitioning = repartitioning,
        };

    private Repartitioning ChooseRepartitioning(Query query)
    {
        var groupsOrJoins = query.GroupBy.Count > 0 || query.Joins.Count > 0;
        if (isReplayed || !groupsOrJoins || catalog.Find(query.From.Name).IsTable)
        {
            return Repartitioning.AllColumns;
        }

        if (settings.PrefersSingleTask)
        {
            return Repartitioning.SingleTask;
        }

        return query.Joins.Count == 0 ? Repartitioning.ReadColumns : Repartitioning.AllColumns;
    }

    /// <summary>The sink inherits the formats of the query's source, unless the WITH clause overrides them.</summary>
    private Source InferSink(CreateAs create, PlannedQuery query, SourceProperties properties)
    {
        var from = query.From.Source;
        var sink = new Source(create.Name, create.IsTable, GetSinkTopic(create, settings), query.Keys, query.Values)
        {
            KeyFormat = query.Keys.Count == 0 ? "NONE" : GetInheritedKeyFormat(from, settings),
            ValueFormat = RowFormat.GetInherited(from.ValueFormat),
            KeyDelimiter = from.KeyDelimiter,
            ValueDelimiter = from.ValueDelimiter,
            Window = query.Window,
            WrapsSingleValue = settings.WrapsSingleValues,
            Registry = host.Schemas,
            KeySchema = from.KeySchema.InheritedBy(properties.KeyFormat ?? from.KeyFormat, from.KeyFormat),
            ValueSchema = from.ValueSchema.InheritedBy(properties.ValueFormat ?? from.ValueFormat, from.ValueFormat),
            Text = create.Text,
        };
        return properties.ApplyTo(sink);
    }

    private static void CheckSinkAcceptsResults(Source sink, PlannedQuery query)
    {
        if (sink.IsReadOnly)
        {
            var kind = sink.IsTable ? "table" : "stream";
            throw new SqlException($"{sink.Name} was created as a read-only SOURCE {kind}, and takes no INSERT.");
        }

        if (sink.IsTable || query.IsTable)
        {
            var reason = sink.IsTable ? $"{sink.Name} is a table." : "The query gives a table.";
            throw new SqlException("INSERT INTO … SELECT adds the rows of a stream to a stream. " + reason);
        }

        var resultColumns = query.Keys.Concat(query.Values).Select(column => (column.Name, column.Type));
        var sinkColumns = sink.Keys.Concat(sink.Values).Select(column => (column.Name, column.Type));
        if (!resultColumns.SequenceEqual(sinkColumns))
        {
            throw new SqlException(
                $"The query's schema {(sink with { Keys = query.Keys, Values = query.Values }).Schema} differs from that of {sink.Name}: "
                    + $"{sink.Schema}. Select the same columns with the same types.");
        }

        if ((query.Window?.Kind, query.Window?.Size) != (sink.Window?.Kind, sink.Window?.Size))
        {
            throw new SqlException(
                $"Incompatible windows between results and sink. Keys of the results have {query.Window?.Kind ?? "no"} windows, "
                    + $"and those of {sink.Name} have {sink.Window?.Kind ?? "none"}, or others.");
        }
    }

    /// <summary>
    /// Checks a query id. Other users put it into TERMINATE statements, so it must not be able to inject SQL. Not
    /// checked for replayed statements.
    /// </summary>
    /// <exception cref="SqlException">The id is not allowed.</exception>
    private void CheckQueryId(string? id)
    {
        if (isReplayed || id is null)
        {
            return;
        }

        if (id is "" or "ALL" || !id.All(character => char.IsAsciiLetterOrDigit(character) || character == '_'))
        {
            throw new SqlException(
                $"'{id}' cannot be a QUERY_ID. Use letters, digits and '_', and not ALL, which stands for every query.");
        }

        if (Array.Exists(ReservedIdPrefixes, prefix => id.StartsWith(prefix, StringComparison.Ordinal)))
        {
            throw new SqlException(
                $"The QUERY_ID '{id}' begins like the ids that the server gives out ({string.Join(", ", ReservedIdPrefixes)}). Choose another beginning.");
        }
    }

    /// <summary>A topology reads each topic only once, in one format. Not checked for replayed statements.</summary>
    /// <exception cref="SqlException">Two sources with different columns or formats share a topic.</exception>
    private void CheckSharedTopics(PlannedQuery query)
    {
        if (isReplayed)
        {
            return;
        }

        static bool HasSeveralLayouts(IEnumerable<Source> sources) =>
            sources.DistinctBy(source => (source.Schema, source.KeyFormat, source.ValueFormat)).Count() > 1;

        var shared = query.From.Sources.GroupBy(source => source.Topic).FirstOrDefault(HasSeveralLayouts);
        if (shared is not null)
        {
            throw new SqlException(
                $"{string.Join(" and ", shared.Select(source => source.Name))} read the topic {shared.Key} with different columns, and a query reads "
                    + "each topic in one way only. Copy one of them to another topic.");
        }
    }

    private static Dictionary<string, string> GetSchemasBySourceName(IEnumerable<Source> sources) =>
        sources.DistinctBy(source => source.Name).ToDictionary(source => source.Name, source => source.Schema);

    private void PrepareSinkTopic(PlannedQuery query, Source sink, SourceProperties properties)
    {
        sink.Validate();
        ViewCreation.CheckTopicIsNotShared(sink, catalog);
        if (host.PartitionsOf(sink.Topic) is null)
        {
            var partitions = properties.Partitions ?? host.PartitionsOf(query.From.Source.Topic) ?? 1;
            host.CreateTopic(sink.Topic, partitions, properties.Replicas, properties.TopicSettings(sink));
        }
    }
}
