using Milena.Sql.Dialects;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;

namespace Milena.Sql.Execution;

/// <summary>Prepares the statements whose query goes to the view planner: infers the sink, and creates its topic.</summary>
internal sealed class ViewCreation(Catalog catalog, SqlSettings settings, IStreamHost host)
{
    private const string JoinsRevise = " There, a join with a table is no lookup: it revises its results when the table changes.";

    /// <param name="limit">Why ksqlDB's planner has not taken the query; null if its syntax has decided.</param>
    /// <exception cref="SqlException">The statement makes no sense.</exception>
    public AddQuery Prepare(CreateView create, SqlException? limit = null)
    {
        var properties = new ViewProperties(create);
        create = create with { Query = properties.Query };
        var partitions = new Dictionary<string, int>();
        var options = new ViewOptions(PartitionsOf, properties.Grace) { MovesKeys = !create.IsMaterializedView };
        var planned = Plan(create, options);
        if (create.IsTable is { } isTable && isTable != planned.Plan.IsTable)
        {
            var wrong = QueryCreation.WrongKind(planned.Plan.IsTable);
            throw limit ?? (create.Query.IsPostgres ? new SqlException(wrong.Message + IPostgresViews.Hint + JoinsRevise) : wrong);
        }

        var sink = properties.ApplyTo(planned.ToSource(create.Name, properties.TopicOf(settings), create.Columns)) with
        {
            Registry = host.Schemas,
            Text = create.Text,
            View = create.IsMaterializedView ? new ViewDefinition(create.Query.Text) : null,
        };
        Check(sink, catalog);
        foreach (var column in create.IsMaterializedView ? [] : sink.Keys.Concat(sink.Values))
        {
            SourceCreation.CheckName(column.Name);
        }

        sink.CheckNesting();
        sink.Validate();
        new ColumnInference(host.Schemas).Check(sink);
        // Some mistakes show only when the steps are added, and must not leave a topic behind.
        var topology = planned.Write(sink);
        var sources = planned.Sources.Select(source => catalog.Find(source.Name)).ToList();
        var widest = sources.Select(source => PartitionsOf(source.Topic)).Append(1).Max();
        var topicSettings = properties.TopicSettings(sink);
        var isNew = host.PartitionsOf(sink.Topic) is null;
        if (isNew)
        {
            host.CreateTopic(sink.Topic, properties.Common.Partitions ?? widest, properties.Common.Replicas, topicSettings);
        }

        sink.RegisterSchemas(onlyFirst: false);
        return new AddQuery(null, QueryPlanner.Everything, sink, CreatesSink: true, OrReplace: false, settings)
        {
            View = new SavedView(create.Query, options.Grace, options.MovesKeys, partitions, sources.ConvertAll(source => source.Name)),
            PlannedView = (planned, topology),
            Expected = sources.ToDictionary(source => source.Name, source => source.Schema),
            AdoptedSettings = isNew ? null : topicSettings,
        };

        int PartitionsOf(string topic) => partitions.TryGetValue(topic, out var count) ? count
            : partitions[topic] = host.PartitionsOf(topic) ?? throw new SqlException($"The topic {topic}, which the query reads, does not exist.");
    }

    /// <summary>A view's records are its rows, so nothing else may write to its topic.</summary>
    /// <exception cref="SqlException">The sink of a query would share its topic with a view.</exception>
    public static void Check(Source sink, Catalog catalog)
    {
        if (catalog.Sources.Values.Any(other => other.Topic == sink.Topic && other.Name != sink.Name && (sink.IsMaintained || other.IsMaintained)))
        {
            throw new SqlException(
                $"The topic {sink.Topic} belongs to another stream, table or view, and cannot be shared with {sink.Name}. Name another KAFKA_TOPIC.");
        }
    }

    /// <exception cref="SqlException">The stream or table would take rows for the topic of a view.</exception>
    public static CreateSource Check(CreateSource create, Catalog catalog)
    {
        var topic = new SourceProperties(create.Properties).Topic;
        return create.IsReadOnly || !catalog.Sources.Values.Any(other => other.IsMaintained && other.Topic == topic && other.Name != create.Name)
            ? create
            : throw new SqlException(
                $"The topic {topic} holds the rows of a view, which only its query may write. To read it, write CREATE SOURCE "
                    + $"{(create.IsTable ? "TABLE" : "STREAM")}.");
    }

    public static SqlException TopicHasRecords(Source sink) => new(
        $"The topic {sink.Topic} already has records, which would count as rows of {sink.Name}. Delete the topic, or name another KAFKA_TOPIC.");

    private PlannedView Plan(CreateView create, ViewOptions options)
    {
        try
        {
            return PlannedView.Of(create.Query, catalog, settings.Functions, options, host.CheckRead);
        }
        catch (SqlException e) when (create is { IsMaterializedView: false, Query.IsPostgres: true } && e.State != SqlError.OutOfMemory)
        {
            throw new SqlException($"{e.Message.TrimEnd('.')}.{IPostgresViews.Hint}", e) { State = e.State };
        }
    }
}
