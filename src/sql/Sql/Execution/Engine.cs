using Milena.Sql.Dialects;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>Runs statements one at a time, and owns the catalog of streams and tables.</summary>
/// <remarks>
/// A statement has two steps. <see cref="Prepare"/> checks it; for a persistent query, <see cref="QueryCreation"/>
/// calls the <see cref="Planner"/> and has the host create the sink's topic. <see cref="Apply"/> then changes the
/// catalog on every node, builds the query's topology and has the host start it. Only one thread at a time may run
/// statements. Any thread may read <see cref="Catalog"/>.
/// </remarks>
/// <param name="functions">The functions that statements may call; null for the built-in functions.</param>
/// <param name="postgres">
/// Support for persistent and push queries in PostgreSQL's dialect; null to allow only ksqlDB's dialect.
/// </param>
internal sealed class Engine(
    IStreamHost host,
    IReadOnlyDictionary<string, string> settings,
    FunctionCatalog? functions = null,
    IPostgresViews? postgres = null)
{
    /// <summary>The consumer group names of all queries so far, including terminated queries.</summary>
    private readonly HashSet<string> _usedGroups = [];

    private int _nextQueryNumber;

    /// <summary>The current streams, tables, types and queries.</summary>
    public Catalog Catalog { get; private set; } = new() { Postgres = postgres };

    /// <summary>The default settings, used when the caller passes none with a statement.</summary>
    public SqlSettings Settings { get; private set; } = new(settings) { Known = functions ?? FunctionCatalog.Standard };

    public IReadOnlyCollection<Source> Sources => [.. Catalog.Sources.Values];

    public IReadOnlyList<Plan> Queries => Catalog.Queries;

    public FunctionCatalog Functions => Settings.Functions;

    /// <exception cref="SqlException">The text has a syntax error.</exception>
    public IReadOnlyList<Statement> Parse(string text) => new ViewRouter(Catalog.Types, postgres).Parse(text);

    /// <summary>Serves a pull query. Later statements do not change the result.</summary>
    /// <exception cref="SqlException">The text is not a single pull query, or its source cannot be queried.</exception>
    public PullQueryResult RunPullQuery(string text, ITopicReader topics)
    {
        if (Parse(text) is not [Select select])
        {
            throw new SqlException("Only a single SELECT without EMIT CHANGES can be asked.");
        }

        return Ask(select, topics);
    }

    /// <summary>Serves a pull query in ksqlDB's dialect.</summary>
    /// <param name="settings">The settings for this query; null for <see cref="Settings"/>.</param>
    /// <param name="checkAccess">
    /// Called for each stream and table that the query reads, and throws to deny access; null to allow all.
    /// </param>
    /// <exception cref="SqlException">The statement is a push query, or its source cannot be queried.</exception>
    public PullQueryResult Ask(
        Select select,
        ITopicReader topics,
        SqlSettings? settings = null,
        Action<Source>? checkAccess = null,
        Catalog? catalog = null) =>
        RunPullQuery(select, topics, (settings ?? Settings).Functions, checkAccess, catalog ?? Catalog);

    /// <summary>Serves a pull query in another dialect. The result can be read once.</summary>
    /// <exception cref="SqlException">The query is invalid.</exception>
    public PullQueryResult Ask(
        Select select,
        ITopicReader topics,
        IDialect dialect,
        SqlSettings? settings = null,
        Action<Source>? checkAccess = null) =>
        RunPullQuery(select, topics, (settings ?? Settings).Functions.With(dialect), checkAccess, Catalog);

    private static PullQueryResult RunPullQuery(
        Select select, ITopicReader topics, FunctionCatalog functions, Action<Source>? checkAccess, Catalog catalog)
    {
        var query = select.Expression
            ?? throw new SqlException("Only a single SELECT without EMIT CHANGES can be asked.");
        var planner = new QueryPlanner(FindAndCheckSource, IsWrittenByQuery, functions, Run.Create(topics, functions));
        return planner.Plan(query);

        bool IsWrittenByQuery(Source source) =>
            source.Definition is not null || catalog.Queries.Any(plan => plan.Sink.Name == source.Name);

        Source FindAndCheckSource(SourceReference reference)
        {
            var source = functions.Dialect.FindSource(reference, catalog);
            checkAccess?.Invoke(source);
            return source;
        }
    }

    /// <exception cref="SqlException">There is no such stream or table.</exception>
    public Source Find(string name) => Catalog.Find(name);

    /// <summary>The query that keeps a materialized view current.</summary>
    /// <exception cref="SqlException">There is no such view, or its query is terminated.</exception>
    public Plan FindView(string name) => Catalog.Sources.GetValueOrDefault(name) switch
    {
        null => throw SqlError.Of(SqlError.UndefinedTable, $"The materialized view {name} does not exist."),
        { IsMaintained: false } other =>
            throw SqlError.Of(SqlError.WrongObjectType, $"{name} is a {other.Kind}, and no materialized view."),
        _ => Queries.FirstOrDefault(query => query.Sink.Name == name)
            ?? throw new SqlException(
                $"The query of {name} was terminated, so its rows no longer change. Drop it and create it again."),
    };

    /// <summary>Prepares and applies a statement in one step.</summary>
    /// <exception cref="SqlException">The statement cannot be carried out.</exception>
    public void Execute(Statement statement)
    {
        switch (statement)
        {
            case SetProperty set:
                Settings = Settings.With(set.Name, set.Value);
                break;
            case RefreshView refresh:
                // Only check that the view exists. Hosts that call Execute process each record as it is written, so the
                // view is already up to date.
                FindView(refresh.Name);
                break;
            case InsertValues insert:
                var record = RowInsertion.CreateRecord(insert, Find(insert.Name), Settings);
                host.Write(record.Topic, record.Key, record.Value, record.TimestampMs ?? 0);
                break;
            default:
                if (Prepare(statement, Settings) is not { } change)
                {
                    break;
                }

                var previousCatalog = Catalog;
                Apply(change, _nextQueryNumber, statement.Text);
                if (change is RemoveSource { DeletesTopic: true } drop
                    && previousCatalog.Find(drop.Name) is { IsReadOnly: false } source)
                {
                    host.DeleteTopic(source.Topic);
                }

                break;
        }
    }

    /// <summary>
    /// Determines what a statement changes, and creates the topics and schemas that it needs. The catalog is not
    /// changed yet.
    /// </summary>
    /// <param name="isOld">Whether the statement is replayed. It may have been accepted under other rules.</param>
    /// <param name="maker">Creates the topics and schemas; null for the host.</param>
    /// <returns>Null if there is nothing to change.</returns>
    /// <exception cref="SqlException">The statement is invalid, or is not a kind that changes the catalog.</exception>
    public Change? Prepare(Statement statement, SqlSettings settings, bool isOld = false, IStreamHost? maker = null) =>
        statement switch
        {
            CreateSource create => PrepareCreateSource(create, settings, maker ?? host, isOld),
            CreateAs create => PrepareCreateAs(create, settings, maker ?? host, isOld),
            CreateView create => PrepareCreateView(create, settings, maker ?? host),
            InsertInto insert => new QueryCreation(Catalog, settings, maker ?? host, !isOld).Prepare(insert),
            DropSource drop => PrepareDropSource(drop, isOld),
            CreateType create => PrepareCreateType(create, isOld),
            DropType { IfExists: true } drop when !Catalog.Types.ContainsKey(drop.Name) => null,
            DropType drop => CheckAndReturn(new RemoveType(drop.Name)),
            AlterSource alter => PrepareAlterSource(alter, isOld),
            PauseQuery pause => CheckAndReturn(new PauseOrResume(pause.Id, IsPaused: true)),
            ResumeQuery resume => CheckAndReturn(new PauseOrResume(resume.Id, IsPaused: false)),
            AlterSystem alter => new ChangeSetting(alter.Name, alter.Value),
            TerminateQuery terminate => CheckAndReturn(new EndQuery(terminate.Id)),
            Select => throw new SqlException(
                "A SELECT by itself is no statement that goes on. Give its results a name: CREATE STREAM name AS SELECT …"),
            _ => throw new SqlException($"{statement.GetType().Name} is not supported yet."),
        };

    /// <summary>
    /// Applies a change. Its preconditions are checked again, because other statements may have been applied since it
    /// was prepared.
    /// </summary>
    /// <param name="number">The statement's number, used in the id of a query that it starts.</param>
    /// <param name="text">The statement's text.</param>
    /// <returns>The query that the change started, or null.</returns>
    /// <exception cref="SqlException">The change is no longer possible. Nothing was changed.</exception>
    public Plan? Apply(Change change, long number, string text)
    {
        Plan? startedQuery = null;
        switch (change)
        {
            case AddSource add:
                // MayCreate throws if the name is no longer available.
                Catalog.MayCreate(add.Source.Name, add.Source.IsTable, add.OrReplace, ifNotExists: false);
                Replacement.Check(Catalog, add);
                Catalog = Catalog.With(add.Source with { Registry = host.Schemas });
                break;
            case AddQuery add:
                var sink = add.Sink with { Registry = host.Schemas };
                startedQuery = StartQuery(
                    add with { Sink = sink, Settings = add.Settings.With(Settings.Known) }, number, text);
                _nextQueryNumber++;
                break;
            case RemoveSource remove:
                CheckPreconditions(remove);
                var source = Find(remove.Name);
                EndQueries(Queries.Where(query => query.Sink.Name == source.Name));
                Catalog = Catalog.Without(source);
                break;
            case EditCatalog edit:
                ApplyEdits(edit);
                break;
            case AlterColumns alter:
                var statements = $"{Find(alter.Source.Name).Text};\n{text}";
                // The change lists all columns of the source. Without this check, it would remove columns that another
                // statement has added meanwhile.
                Replacement.Check(Catalog, alter.Source);
                Catalog = Catalog.With(alter.Source with { Registry = host.Schemas, Text = statements });
                break;
            case PauseOrResume pause:
                CheckPreconditions(pause);
                SetPaused(pause);
                break;
            case RecoverQuery step:
                ApplyRecoveryStep(step);
                break;
            case ChangeSetting set:
                Settings = Settings.With(set.Name, set.Value);
                break;
            case EndQuery end:
                CheckPreconditions(end);
                EndQueries(Queries.Where(query => end.Id is null || query.Id == end.Id));
                break;
            case AddType add:
                CheckPreconditions(add);
                Catalog = Catalog with
                {
                    Types = new Dictionary<string, SqlType>(Catalog.Types) { [add.Name] = add.Type },
                };
                break;
            case RemoveType remove:
                CheckPreconditions(remove);
                Catalog = Catalog with { Types = Catalog.Types.Where(type => type.Key != remove.Name).ToDictionary() };
                break;
        }

        return startedQuery;
    }

    private AddSource? PrepareCreateSource(
        CreateSource create, SqlSettings settings, IStreamHost topicCreator, bool isReplayed)
    {
        if (!Catalog.MayCreate(create.Name, create.IsTable, create.OrReplace, create.IfNotExists, create.IsReadOnly))
        {
            return null;
        }

        var catalog = Catalog;
        if (postgres is not null && new SourceProperties(create.Properties).ValueFormat == Formats.RowFormat.Captured)
        {
            return postgres.PrepareCapturedTable(create, catalog, topicCreator);
        }

        var replaced = catalog.Sources.GetValueOrDefault(create.Name);
        var change = SourceCreation.Prepare(
            ViewCreation.CheckDoesNotWriteToViewTopic(create, catalog), settings, topicCreator, isReplayed, replaced);
        return Replacement.Check(catalog, change);
    }

    private AddQuery? PrepareCreateAs(CreateAs create, SqlSettings settings, IStreamHost topicCreator, bool isReplayed)
    {
        if (!Catalog.MayCreate(create.Name, create.IsTable, create.OrReplace, create.IfNotExists))
        {
            return null;
        }

        var catalog = Catalog;
        var change = new QueryCreation(catalog, settings, topicCreator, !isReplayed).Prepare(create);
        return Replacement.Check(catalog, change, isReplayed);
    }

    private AddQuery? PrepareCreateView(CreateView create, SqlSettings settings, IStreamHost topicCreator)
    {
        if (create.OrReplace && Catalog.HasRelation(create.Name))
        {
            var kind = create.IsPostgresTable ? "table in PostgreSQL's dialect" : "materialized view";
            throw SqlError.Of(
                SqlError.FeatureNotSupported, $"A {kind} cannot be altered or replaced here. Use PostgreSQL's port.");
        }

        if (create.Schema is not (null or "public"))
        {
            throw SqlError.Of(
                SqlError.InvalidSchemaName, "Here, views are created in the schema public. Use PostgreSQL's port.");
        }

        if (!Catalog.MayCreate(create.Name, create.IsTable ?? true, orReplace: false, create.IfNotExists))
        {
            return null;
        }

        return new ViewCreation(Catalog, settings, topicCreator).Prepare(create);
    }

    private Change? PrepareDropSource(DropSource drop, bool isReplayed)
    {
        if (!Catalog.Sources.ContainsKey(drop.Name))
        {
            if (drop.IfExists)
            {
                return null;
            }

            throw SqlError.Of(
                SqlError.UndefinedTable, $"{drop.Name} does not exist. Add IF EXISTS to drop it only if it does.");
        }

        if (!isReplayed)
        {
            CheckUnused(drop);
        }

        return CheckAndReturn(CreateRemoval(drop));
    }

    private Change? PrepareCreateType(CreateType create, bool isReplayed)
    {
        if (create.IfNotExists && Catalog.Types.ContainsKey(create.Name))
        {
            return null;
        }

        var type = isReplayed ? create.Type : Nesting.CheckDepth(create.Name, create.Type);
        return CheckAndReturn(new AddType(create.Name, type));
    }

    /// <summary>
    /// Checks that nothing depends on the source. Not checked for replayed statements, which were accepted under
    /// another rule.
    /// </summary>
    /// <exception cref="SqlException">Other sources or queries need the source or its topic.</exception>
    private void CheckUnused(DropSource drop)
    {
        var inserts = Queries.Where(query => !query.CreatesSink).ToList();
        string JoinInsertIds(Func<Plan, bool> uses) =>
            string.Join(", ", inserts.Where(uses).Select(query => query.Id).Order(StringComparer.Ordinal));
        var readers = JoinInsertIds(query => query.Sources.Any(source => source.Name == drop.Name));
        var writers = JoinInsertIds(query => query.Sink.Name == drop.Name);
        if (readers.Length + writers.Length > 0)
        {
            throw new SqlException(
                $"{drop.Name} is in use by INSERT INTO queries (reading: [{readers}], writing: [{writers}]). TERMINATE them, then drop it.");
        }

        if (Catalog.DerivedFrom(drop.Name) is { Count: > 0 } dependents)
        {
            throw CreateInUseError(drop.Name, dependents);
        }

        var topic = Find(drop.Name).Topic;
        var sourcesOnTopic = Sources.Where(source => source.Topic == topic && source.Name != drop.Name);
        var otherSourceNames = string.Join(
            ", ", sourcesOnTopic.Select(source => source.Name).Order(StringComparer.Ordinal));
        if (drop.DeletesTopic && otherSourceNames.Length > 0)
        {
            throw new SqlException(
                $"The topic {topic} cannot be deleted while it also holds {otherSourceNames}. Drop those first, or leave out DELETE TOPIC.");
        }
    }

    /// <exception cref="SqlException">The statement is for another kind of source.</exception>
    private RemoveSource CreateRemoval(DropSource drop) => Find(drop.Name) switch
    {
        { View: null } other when drop.IsView => throw SqlError.Of(
            SqlError.WrongObjectType,
            $"{drop.Name} is no materialized view. Use DROP {other.Kind.ToUpperInvariant()}."),
        // A running view must be dropped together with its topic. A terminated view may leave its topic behind, because
        // /ksql/terminate keeps all topics that it is not asked to delete.
        { View: not null }
            when drop is { IsView: false, DeletesTopic: false } && Queries.Any(query => query.Sink.Name == drop.Name) =>
            throw SqlError.Of(
                SqlError.WrongObjectType,
                $"{drop.Name} is a materialized view. Use DROP MATERIALIZED VIEW, which deletes its topic too."),
        // PostgreSQL's CREATE TABLE … AS gives a stream if its rows are only added.
        { IsPostgresTable: true, IsTable: false } => new RemoveSource(drop.Name, false, drop.DeletesTopic),
        var source => new RemoveSource(drop.Name, drop.IsView ? source.IsTable : drop.IsTable, drop.DeletesTopic),
    };

    private AlterColumns PrepareAlterSource(AlterSource alter, bool isReplayed)
    {
        var source = Catalog.Sources.GetValueOrDefault(alter.Name);
        source?.CheckNotMaintained("ALTER");
        source?.CheckHasNoConstraints("ALTER");
        return new AlterColumns(SourceAlteration.AddColumns(Catalog, alter, isReplayed));
    }

    private static SqlException CreateInUseError(string name, IEnumerable<string> readers) =>
        new($"{name} is the input of [{string.Join(", ", readers)}]. Drop those first.");

    private Change CheckAndReturn(Change change)
    {
        CheckPreconditions(change);
        return change;
    }

    private void CheckPreconditions(Change change)
    {
        switch (change)
        {
            case RemoveSource remove:
                CheckRemovable(remove);
                break;
            case PauseOrResume { Id: { } id } when !Queries.Any(query => query.Id == id):
                throw new SqlException($"No query has the id {id}. SHOW QUERIES lists the ids.");
            case EndQuery { Id: { } id } when !Queries.Any(query => query.Id == id):
                throw new SqlException($"No query has the id {id}. SHOW QUERIES lists the ids.");
            case AddType add when Catalog.Types.TryGetValue(add.Name, out var existing):
                throw new SqlException(
                    $"The type '{add.Name}' already exists as {existing}. Use DROP TYPE first, or another name.");
            case RemoveType remove when !Catalog.Types.ContainsKey(remove.Name):
                throw new SqlException($"There is no type {remove.Name} to drop. SHOW TYPES lists them.");
        }
    }

    private void CheckRemovable(RemoveSource remove)
    {
        var source = Find(remove.Name);
        if (source.IsTable != remove.IsTable)
        {
            var kind = source.IsTable ? "table" : "stream";
            throw new SqlException($"{remove.Name} is a {kind}. Use DROP {kind.ToUpperInvariant()}.");
        }

        var readers = Queries.Where(query => query.Sources.Any(input => input.Name == remove.Name));
        var dependents = readers.Select(query => query.Sink.Name).Distinct().Order(StringComparer.Ordinal).ToList();
        dependents.AddRange(Catalog.DerivedFrom(remove.Name).Where(Catalog.PlainViews.ContainsKey));
        if (dependents.Count > 0)
        {
            throw CreateInUseError(remove.Name, dependents);
        }

        if (remove.DeletesTopic && source.IsReadOnly)
        {
            throw new SqlException(
                $"{remove.Name} was created as a read-only SOURCE, so its topic stays. Leave out DELETE TOPIC.");
        }
    }

    private Plan StartQuery(AddQuery add, long number, string text)
    {
        Plan? replaced = null;
        if (add.CreatesSink)
        {
            Catalog.MayCreate(add.Sink.Name, add.Sink.IsTable, add.OrReplace, ifNotExists: false);
            Replacement.Check(Catalog, add);
            replaced = Queries.FirstOrDefault(query => query.CreatesSink && query.Sink.Name == add.Sink.Name);
        }

        CheckSourcesUnchanged(add);
        Catalog.CheckBindings(add.View?.Query);
        ViewCreation.CheckTopicIsNotShared(add.Sink, Catalog);
        var plan = CreatePlan(add, replaced, number, text);
        _usedGroups.Add(plan.Group);
        if (replaced is not null)
        {
            EndQueries([replaced], isReplaced: true);
        }

        var catalog = add.CreatesSink ? Catalog.With(add.Sink, plan.Inputs!.CurrentNames.Values) : Catalog;
        Catalog = catalog with { Queries = [.. Queries, plan] };
        if (!plan.IsPaused)
        {
            host.Start(plan);
        }
        else if (replaced is { IsPaused: false })
        {
            host.Pause(plan.Id);
        }

        return plan;
    }

    private Plan CreatePlan(AddQuery add, Plan? replaced, long number, string text)
    {
        var movesStreams = replaced?.MovesStreams ?? add.MovesStreams;
        Source? firstSource = null;
        if (add.KeepsColumns && replaced is not null)
        {
            firstSource = replaced.FirstSource ?? replaced.Sources[0];
        }

        var names = add.View?.Sources ?? [add.Query.From.Name, .. add.Query.Joins.Select(join => join.Source.Name)];
        List<Source> sources = [.. names.Select(Find)];
        var inputs = QueryInputs.Of(sources, add.View?.Query, Catalog);
        var alwaysRepartitions = replaced?.AlwaysRepartitions ?? false;
        var repartitioning = replaced?.Repartitioning ?? add.Repartitioning;
        var (topology, steps, problem) =
            BuildTopology(add, inputs, movesStreams, alwaysRepartitions, repartitioning, firstSource);
        // A query that replaces another keeps its id, and so continues where the old one stopped.
        var id = replaced?.Id ?? FindUnusedQueryId(add, number);
        // Never reuse a group: a terminated query with the same id may still have offsets and state in the cluster.
        var unusedGroup = _usedGroups.Contains(id) ? $"{id}_{number}" : id;
        return new Plan(id, topology, add.Sink, sources)
        {
            Query = add.Query,
            View = add.View,
            Inputs = inputs,
            Steps = steps,
            CreatesSink = add.CreatesSink,
            Text = text,
            Settings = add.Settings,
            MovesStreams = movesStreams,
            Repartitioning = repartitioning,
            FirstSource = firstSource,
            Problem = problem,
            IsPaused = add.IsPaused,
            IsUnstartedCopy = add.IsPaused && (replaced?.IsUnstartedCopy ?? true),
            // The new query processes the records that the replaced query has not read yet.
            Begins = replaced is null ? add.Begins : replaced.Begins,
            Group = replaced?.Group ?? unusedGroup,
            Logs = replaced is null ? add.Logs : replaced.Logs,
            CreatedAt = replaced?.CreatedAt ?? add.WrittenAt,
            Owner = add.Owner,
            IsTakenOver = replaced?.IsTakenOver ?? add is { Begins: null, IsPaused: false },
            Rebuild = replaced?.Rebuild,
            AlwaysRepartitions = alwaysRepartitions,
        };
    }

    /// <summary>
    /// Finds an id that no query uses. The preferred id can be taken if another node saved the same id concurrently, or
    /// if statements were lost and a statement number is used again.
    /// </summary>
    private string FindUnusedQueryId(AddQuery add, long number)
    {
        var preferredId = add.IdAt(number);
        if (!IsInUse(preferredId))
        {
            return preferredId;
        }

        var numberedId = (add with { Id = null }).IdAt(number);
        var candidate = numberedId;
        for (var suffix = 2; IsInUse(candidate); suffix++)
        {
            candidate = $"{numberedId}_{suffix}";
        }

        return candidate;

        bool IsInUse(string id) => Queries.Any(query => query.Id == id);
    }

    /// <summary>
    /// Builds the query's topology. A query that another node accepted for the same columns exists on every node, even
    /// on a node that cannot plan it.
    /// </summary>
    /// <returns>An empty topology and the reason, if this node cannot plan the query.</returns>
    private (Topology Topology, IReadOnlyList<string> Steps, string? Problem) BuildTopology(
        AddQuery add,
        QueryInputs inputs,
        bool movesStreams,
        bool alwaysRepartitions,
        Repartitioning repartitioning,
        Source? firstSource)
    {
        try
        {
            if (add.View is { } saved)
            {
                var view = PlannedView.Of(
                    saved.Query, inputs.Restore(Catalog), add.Settings.Functions, saved.ToOptions());
                return (view.Write(add.Sink), view.Steps, null);
            }

            var planner = new Planner(
                Find, add.Settings.Functions, movesStreams: movesStreams, alwaysRepartitions: alwaysRepartitions)
            {
                Repartitioning = repartitioning,
            };
            var planned = add.Planned;
            var inheritsOtherLayout = movesStreams != add.MovesStreams || repartitioning != add.Repartitioning;
            if (planned is null || inheritsOtherLayout || alwaysRepartitions || firstSource is not null)
            {
                var existingSink = add.CreatesSink ? null : add.Sink;
                planned = planner.Plan(add.Query, existingSink, firstSource: firstSource);
            }

            planned.Write(add.Sink);
            return (planned.Builder.Build(), [], null);
        }
        catch (SqlException e) when (add.BindsAll && !FailureClassifier.IsTransient(e))
        {
            return (new StreamsBuilder().Build(), [], e.Message);
        }
    }

    /// <summary>
    /// Checks that the sources still have the columns that the query was planned for. Otherwise values would be written
    /// to the wrong columns.
    /// </summary>
    /// <exception cref="SqlException">Another statement has changed a source meanwhile.</exception>
    private void CheckSourcesUnchanged(AddQuery add)
    {
        foreach (var (name, schema) in add.Expected ?? new Dictionary<string, string>())
        {
            var source = Find(name);
            var hasTakenName = Catalog.MovedTopics.Contains(source.Topic)
                && add.Logs?.ContainsKey(source.Topic) == false;
            if (hasTakenName)
            {
                throw Catalog.CreateConflictError(name);
            }

            var currentSchema = source.Schema;
            if (currentSchema != schema)
            {
                throw new SqlException(
                    $"{name} was changed by another statement at the same time. It had the columns {schema}, and has {currentSchema}. "
                        + "Run the statement again.");
            }
        }
    }

    private void ApplyEdits(EditCatalog edit)
    {
        var edited = edit.ApplyTo(Catalog);
        var endedQueries = Queries.ExceptBy(edited.Queries.Select(query => query.Id), query => query.Id).ToList();
        Catalog = edited;
        EndQueries(endedQueries);
    }

    private void SetPaused(PauseOrResume change)
    {
        var targets = Queries.Where(query => change.Id is null || query.Id == change.Id);
        foreach (var query in targets.Where(query => query.IsPaused != change.IsPaused).ToList())
        {
            var changed = query with
            {
                IsPaused = change.IsPaused,
                IsUnstartedCopy = false,
                Owner = change.Owner ?? query.Owner,
            };
            if (query.IsUnstartedCopy && change.NewGroups?.GetValueOrDefault(query.Id) is { } group)
            {
                // An empty set of start offsets makes the query read every topic from the beginning.
                changed = changed with
                {
                    Group = group,
                    Begins = new Dictionary<string, TopicStart>(),
                    Logs = null,
                    CreatedAt = change.WrittenAt,
                };
            }

            UpdateQuery(changed);
            if (changed.IsPaused)
            {
                host.Pause(changed.Id);
            }
            else
            {
                host.Resume(changed);
            }
        }
    }

    private void ApplyRecoveryStep(RecoverQuery step)
    {
        if (Queries.FirstOrDefault(step.AppliesTo) is not { } query)
        {
            return;
        }

        var changed = step.ApplyTo(query);
        if (step.Step == RecoveryStep.CaughtUp)
        {
            UpdateQuery(changed);
            return;
        }

        RestartQuery(query, step.Step == RecoveryStep.Rebuild ? QueryTopology.Replan(changed, Catalog) : changed);
        if (step.Step == RecoveryStep.Cleared && step.Logs[query.Sink.Topic].IsRewritten)
        {
            // The readers would count the rows of the stream twice.
            foreach (var reader in Queries.Where(other => other.Reads(query.Sink.Topic)))
            {
                RestartQuery(reader, step.AddMarksTo(reader));
            }
        }
    }

    private void RestartQuery(Plan query, Plan changed)
    {
        UpdateQuery(changed);
        host.Stop(query.Id);
        if (changed.Group != query.Group)
        {
            host.Forget(query);
        }

        if (!changed.IsPaused)
        {
            host.Start(changed);
        }
    }

    private void UpdateQuery(Plan changed) =>
        Catalog = Catalog with { Queries = [.. Queries.Select(other => other.Id == changed.Id ? changed : other)] };

    private void EndQueries(IEnumerable<Plan> queries, bool isReplaced = false)
    {
        foreach (var query in queries.ToList())
        {
            Catalog = Catalog with { Queries = [.. Queries.Where(other => other != query)] };
            host.Stop(query.Id);
            if (!isReplaced)
            {
                host.Forget(query);
            }
        }
    }
}
