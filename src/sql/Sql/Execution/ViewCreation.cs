using Milena.Sql.Dialects;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;

namespace Milena.Sql.Execution;

/// <summary>
/// Prepares the statements whose query goes to the view planner: infers the sink, and creates its topic.
/// </summary>
internal sealed class ViewCreation(Catalog catalog, SqlSettings settings, IStreamHost host)
{
    private const string TableJoinHint =
        " There, a join with a table is no lookup: it revises its results when the table changes.";

    /// <param name="checkLimitations">
    /// Throws why ksqlDB's planner cannot run the query; null if its syntax alone requires the view planner.
    /// </param>
    /// <exception cref="SqlException">The statement is invalid.</exception>
    public AddQuery Prepare(CreateView create, Action? checkLimitations = null)
    {
        var properties = new ViewProperties(create);
        create = create with { Query = properties.Query };
        var partitions = new Dictionary<string, int>();
        var options = new ViewOptions(GetPartitionCount, properties.Grace)
        {
            MovesKeys = !create.IsMaterializedView,
            Layout = properties.Layout,
        };
        var idleTimeout = properties.IdleTimeout;
        var planned = PlanView(create, options);
        if (create.IsTable is { } isTable && isTable != planned.Plan.IsTable)
        {
            checkLimitations?.Invoke();
            throw CreateWrongKindError(create, planned.Plan.IsTable);
        }

        var sink = properties.ApplyTo(
            planned.ToSource(create.Name, properties.GetSinkTopic(settings), create.Columns)) with
        {
            Registry = host.Schemas,
            Text = create.Text,
            View = create.IsMaterializedView && !create.IsPostgresTable ? new ViewDefinition(create.Query.Text) : null,
            IsPostgresTable = create.IsPostgresTable,
        };
        ValidateSink(sink, create.IsMaterializedView);
        // Some errors surface only while the topology is built. Build it before creating the topic, so that a failed
        // statement leaves no topic behind.
        var topology = planned.Write(sink);
        var sources = planned.Sources.Select(source => catalog.Find(source.Name)).ToList();
        var maxSourcePartitions = sources.Select(source => GetPartitionCount(source.Topic)).Append(1).Max();
        var topicSettings = properties.TopicSettings(sink);
        var isNewTopic = host.PartitionsOf(sink.Topic) is null;
        if (isNewTopic)
        {
            host.CreateTopic(
                sink.Topic,
                properties.Common.Partitions ?? maxSourcePartitions,
                properties.Common.Replicas,
                topicSettings);
        }

        sink = sink with { HasAdoptedTopic = !isNewTopic };
        sink.RegisterSchemas(onlyFirst: false);
        return new AddQuery(null, QueryPlanner.SelectStar, sink, CreatesSink: true, OrReplace: false, settings)
        {
            View = new SavedView(
                AddBindings(create.Query),
                options.Grace,
                options.MovesKeys,
                partitions,
                sources.ConvertAll(source => source.Name))
            {
                Layout = options.Layout,
                IdleTimeout = idleTimeout,
            },
            PlannedView = (planned, topology),
            Expected = sources.ToDictionary(source => source.Name, source => source.Schema),
            AdoptedSettings = isNewTopic ? null : topicSettings,
            Settings = properties.AddDefaultsTo(settings),
        };

        int GetPartitionCount(string topic)
        {
            if (!partitions.TryGetValue(topic, out var count))
            {
                count = host.PartitionsOf(topic)
                    ?? throw new SqlException($"The topic {topic}, which the query reads, does not exist.");
                partitions[topic] = count;
            }

            return count;
        }
    }

    /// <summary>A view's records are its rows, so nothing else may write to its topic.</summary>
    /// <exception cref="SqlException">The sink of a query would share its topic with a view.</exception>
    public static void CheckTopicIsNotShared(Source sink, Catalog catalog)
    {
        var othersOnTopic = catalog.Sources.Values.Where(other => other.Topic == sink.Topic && other.Name != sink.Name);
        if (othersOnTopic.Any(other => sink.HasExclusiveTopic || other.HasExclusiveTopic))
        {
            throw new SqlException(
                $"The topic {sink.Topic} belongs to another stream, table or view, and cannot be shared with {sink.Name}. Name another KAFKA_TOPIC.");
        }
    }

    /// <exception cref="SqlException">The new stream or table would allow inserts into a view's topic.</exception>
    public static CreateSource CheckDoesNotWriteToViewTopic(CreateSource create, Catalog catalog)
    {
        var topic = new SourceProperties(create.Properties).Topic;
        var othersOnTopic = catalog.Sources.Values.Where(other => other.Topic == topic && other.Name != create.Name);
        if (!create.IsReadOnly && othersOnTopic.Any(other => other.IsMaintained))
        {
            var kind = create.IsTable ? "TABLE" : "STREAM";
            throw new SqlException(
                $"The topic {topic} holds the rows of a view, which only its query may write. To read it, write CREATE SOURCE "
                    + $"{kind}.");
        }

        if (!create.IsReadOnly && othersOnTopic.Any(other => other.Definition is not null))
        {
            throw new SqlException(
                $"The topic {topic} belongs to a table with constraints, which an INSERT through {create.Name} would "
                    + "evade. To read it, add SOURCE after CREATE.");
        }

        return create;
    }

    public static SqlException CreateTopicNotEmptyError(Source sink) => new(
        $"The topic {sink.Topic} already has records, which would count as rows of {sink.Name}. Delete the topic, or name another KAFKA_TOPIC.");

    private static SqlException CreateWrongKindError(CreateView create, bool isTable)
    {
        var error = QueryCreation.CreateWrongKindError(isTable);
        return create.Query.IsPostgres ? new SqlException(error.Message + IPostgresViews.Hint + TableJoinHint) : error;
    }

    private ViewQuery AddBindings(ViewQuery query) =>
        query.IsPostgres ? query with { Bindings = query.Bindings ?? catalog.Postgres!.Bind(query, catalog) } : query;

    private void ValidateSink(Source sink, bool isMaterializedView)
    {
        CheckTopicIsNotShared(sink, catalog);
        if (!isMaterializedView)
        {
            foreach (var column in sink.Keys.Concat(sink.Values))
            {
                SourceCreation.CheckName(column.Name);
            }
        }

        sink.CheckNesting();
        sink.Validate();
        new ColumnInference(host.Schemas).CheckSinkColumns(sink);
    }

    private PlannedView PlanView(CreateView create, ViewOptions options)
    {
        try
        {
            return PlannedView.Of(create.Query, catalog, settings.Functions, options, host.CheckRead);
        }
        catch (SqlException e)
            when (create is { IsMaterializedView: false, Query.IsPostgres: true } && e.State != SqlError.OutOfMemory)
        {
            throw new SqlException($"{e.Message.TrimEnd('.')}.{IPostgresViews.Hint}", e) { State = e.State };
        }
    }
}
