using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// Determines what a statement changes, and creates the topics and schemas that it needs. The catalog stays as it is.
/// </summary>
/// <param name="host">Creates the topics and schemas.</param>
/// <param name="isReplayed">Whether ksqlDB has accepted the statement, perhaps under other rules.</param>
internal sealed class StatementPreparer(Catalog catalog, SqlSettings settings, IStreamHost host, bool isReplayed)
{
    /// <returns>Null if there is nothing to change.</returns>
    /// <exception cref="SqlException">The statement is invalid, or is not a kind that changes the catalog.</exception>
    public Change? Prepare(Statement statement) => statement switch
    {
        CreateSource create => PrepareCreateSource(create),
        CreateAs create => PrepareCreateAs(create),
        CreateView create => PrepareCreateView(create),
        InsertInto insert => new QueryCreation(catalog, settings, host, isReplayed).Prepare(insert),
        DropSource drop => PrepareDropSource(drop),
        CreateType create => PrepareCreateType(create),
        DropType { IfExists: true } drop when !catalog.Types.ContainsKey(drop.Name) => null,
        DropType drop => CheckAndReturn(new RemoveType(drop.Name)),
        AlterSource alter => PrepareAlterSource(alter),
        PauseQuery pause => CheckAndReturn(new PauseOrResume(pause.Id, IsPaused: true)),
        ResumeQuery resume => CheckAndReturn(new PauseOrResume(resume.Id, IsPaused: false)),
        AlterSystem alter => new ChangeSetting(alter.Name, alter.Value),
        TerminateQuery terminate => CheckAndReturn(new EndQuery(terminate.Id)),
        Select => throw new SqlException(
            "A SELECT by itself is no statement that goes on. Give its results a name: CREATE STREAM name AS SELECT …"),
        ReadOnlyStatement or RefreshView or InsertValues or SetProperty or DefineVariable or CreateConnector
            or DropConnector or AssertValues or AssertSource or DialectStatement =>
            throw new SqlException($"{statement.GetType().Name} is not supported yet."),
    };

    private AddSource? PrepareCreateSource(CreateSource create)
    {
        if (!catalog.MayCreate(create.Name, create.IsTable, create.OrReplace, create.IfNotExists, create.IsReadOnly))
        {
            return null;
        }

        if (catalog.Postgres is { } postgres
            && new SourceProperties(create.Properties).ValueFormat == Formats.RowFormat.Captured)
        {
            return postgres.PrepareCapturedTable(create, catalog, host);
        }

        var replaced = catalog.Sources.GetValueOrDefault(create.Name);
        var change = SourceCreation.Prepare(
            ViewCreation.CheckDoesNotWriteToViewTopic(create, catalog), settings, host, isReplayed, replaced);
        return Replacement.Check(catalog, change);
    }

    private AddQuery? PrepareCreateAs(CreateAs create)
    {
        if (!catalog.MayCreate(create.Name, create.IsTable, create.OrReplace, create.IfNotExists))
        {
            return null;
        }

        var change = new QueryCreation(catalog, settings, host, isReplayed).Prepare(create);
        return Replacement.Check(catalog, change, isReplayed);
    }

    private AddQuery? PrepareCreateView(CreateView create)
    {
        if (create.OrReplace && catalog.HasRelation(create.Name))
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

        if (!catalog.MayCreate(create.Name, create.IsTable ?? true, orReplace: false, create.IfNotExists))
        {
            return null;
        }

        return new ViewCreation(catalog, settings, host).Prepare(create);
    }

    private Change? PrepareDropSource(DropSource drop)
    {
        if (!catalog.Sources.ContainsKey(drop.Name))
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

    private Change? PrepareCreateType(CreateType create)
    {
        if (create.IfNotExists && catalog.Types.ContainsKey(create.Name))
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
        var inserts = catalog.Queries.Where(query => !query.CreatesSink).ToList();
        string JoinInsertIds(Func<Plan, bool> uses) =>
            string.Join(", ", inserts.Where(uses).Select(query => query.Id).Order(StringComparer.Ordinal));
        var readers = JoinInsertIds(query => query.Sources.Any(source => source.Name == drop.Name));
        var writers = JoinInsertIds(query => query.Sink.Name == drop.Name);
        if (readers.Length + writers.Length > 0)
        {
            throw new SqlException(
                $"{drop.Name} is in use by INSERT INTO queries (reading: [{readers}], writing: [{writers}]). TERMINATE them, then drop it.");
        }

        if (catalog.DerivedFrom(drop.Name) is { Count: > 0 } dependents)
        {
            throw Preconditions.CreateInUseError(drop.Name, dependents);
        }

        var topic = catalog.Find(drop.Name).Topic;
        var sourcesOnTopic = catalog.Sources.Values.Where(source => source.Topic == topic && source.Name != drop.Name);
        var otherSourceNames = string.Join(
            ", ", sourcesOnTopic.Select(source => source.Name).Order(StringComparer.Ordinal));
        if (drop.DeletesTopic && otherSourceNames.Length > 0)
        {
            throw new SqlException(
                $"The topic {topic} cannot be deleted while it also holds {otherSourceNames}. Drop those first, or leave out DELETE TOPIC.");
        }
    }

    /// <exception cref="SqlException">The statement is for another kind of source.</exception>
    private RemoveSource CreateRemoval(DropSource drop) => catalog.Find(drop.Name) switch
    {
        { View: null } other when drop.IsView => throw SqlError.Of(
            SqlError.WrongObjectType,
            $"{drop.Name} is no materialized view. Use DROP {other.Kind.ToUpperInvariant()}."),
        // A running view must be dropped together with its topic. A terminated view may leave its topic behind, because
        // /ksql/terminate keeps all topics that it is not asked to delete.
        { View: not null }
            when drop is { IsView: false, DeletesTopic: false }
                && catalog.Queries.Any(query => query.Sink.Name == drop.Name) =>
            throw SqlError.Of(
                SqlError.WrongObjectType,
                $"{drop.Name} is a materialized view. Use DROP MATERIALIZED VIEW, which deletes its topic too."),
        // PostgreSQL's CREATE TABLE … AS gives a stream if its rows are only added.
        { IsPostgresTable: true, IsTable: false } => new RemoveSource(drop.Name, false, drop.DeletesTopic),
        var source => new RemoveSource(drop.Name, drop.IsView ? source.IsTable : drop.IsTable, drop.DeletesTopic),
    };

    private AlterColumns PrepareAlterSource(AlterSource alter)
    {
        var source = catalog.Sources.GetValueOrDefault(alter.Name);
        source?.CheckNotMaintained("ALTER");
        source?.CheckHasNoConstraints("ALTER");
        return new AlterColumns(SourceAlteration.AddColumns(catalog, alter, isReplayed));
    }

    private Change CheckAndReturn(Change change)
    {
        Preconditions.Check(change, catalog);
        return change;
    }
}
