using Milena.Sql.Execution;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;

namespace Milena.Sql.Server.Postgres.Definitions;

/// <summary>Runs DROP, RENAME TO, SET SCHEMA and the statements about schemas. They only edit the draft.</summary>
internal sealed class NameCommands(DefinitionScope scope)
{
    public void Drop(DropRelations drop)
    {
        var names = drop.Names.Select(name => FindDropped(name, drop.IfExists)).OfType<string>().Distinct().ToList();
        foreach (var name in names)
        {
            CheckKind(name, drop.Kind, "DROP");
        }

        AddRemovals(names, drop.Cascades, []);
    }

    public void Move(MoveRelation move)
    {
        if (scope.FindRelation(move.Name, move.IfExists) is not { } name)
        {
            return;
        }

        // As in PostgreSQL, ALTER TABLE moves any relation.
        if (move.Kind != RelationKind.Table)
        {
            CheckKind(name, move.Kind, "ALTER");
        }

        var current = scope.Names.Describe(name);
        var stored = move.NewName is null
            ? PostgresViews.ToStoredName(current.Name)
            : PgRelationNames.ToNewStoredName(move.NewName);
        var newName = scope.Names.CreateName(move.NewSchema ?? current.Schema, stored);
        if (move.NewSchema != current.Schema && scope.MayCreate(newName, ifNotExists: false))
        {
            scope.Draft.Add(new RenameRelation(name, scope.Catalog.FindIdentity(name)!, newName));
        }
    }

    public void CreateSchema(CreateSchema create)
    {
        var stored = PgRelationNames.ToNewStoredName(create.Name);
        var isReserved = create.Name.StartsWith("pg_", StringComparison.Ordinal)
            || stored.StartsWith(StagedNames.Prefix, StringComparison.Ordinal)
            || stored.Contains('.', StringComparison.Ordinal);
        if (isReserved)
        {
            throw SqlError.Of(
                SqlError.ReservedName, "the name of a schema cannot have a dot, or begin with pg_ or milena_pending_");
        }

        if (!scope.Catalog.Schemas.Contains(stored) && PgSchemas.OidOf(create.Name) == 0)
        {
            scope.Draft.Add(new AddSchema(stored));
            return;
        }

        if (!create.IfNotExists)
        {
            throw SqlError.Of(SqlError.DuplicateSchema, $"schema \"{create.Name}\" already exists");
        }

        scope.SendNotice($"schema \"{create.Name}\" already exists, and stays as it is");
    }

    public void DropSchemas(DropSchemas drop)
    {
        var schemas = drop.Names.Distinct()
            .Where(name => MayDropSchema(name, drop.IfExists))
            .Select(PostgresViews.ToStoredName)
            .ToList();
        var members = drop.Cascades ? schemas.SelectMany(scope.Catalog.ListRelationsIn) : [];
        AddRemovals([.. members], drop.Cascades, schemas);
    }

    private bool MayDropSchema(string name, bool ifExists)
    {
        if (PgSchemas.OidOf(name) != 0)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, $"the schema {name} is built in, and cannot be dropped");
        }

        if (scope.Names.HoldsRelations(name))
        {
            return true;
        }

        if (!ifExists)
        {
            throw PgRelationNames.CreateUnknownSchemaError(name);
        }

        scope.SendNotice($"schema \"{name}\" does not exist, so nothing is changed");
        return false;
    }

    /// <summary>Also takes the name that SHOW TABLES prints, such as that of a dead node's staged relation.</summary>
    private string? FindDropped(QualifiedName name, bool ifExists)
    {
        var isStoredName = name.Schema is null
            && scope.Names.Find(name) is null
            && scope.Catalog.HasRelation(name.Name);
        return isStoredName ? name.Name : scope.FindRelation(name, ifExists);
    }

    /// <param name="schemas">The schemas that DROP SCHEMA names; empty if the statement names relations.</param>
    private void AddRemovals(List<string> names, bool cascades, List<string> schemas)
    {
        var catalog = scope.Catalog;
        var topics = new Dialects.DroppedTopics(scope, catalog);
        var removals = Removals.Of(names, catalog)
            .FindAll(removal => cascades || !removal.IsCascaded)
            .ConvertAll(topics.KeepIfUndeletable);
        scope.Draft.Add([.. removals, .. schemas.Select(schema => new RemoveSchema(schema))]);
        removals.ForEach(topics.AnnounceDeletion);
        var dependents = removals.Where(removal => removal.IsCascaded || schemas.Count > 0)
            .Select(removal => removal.Name)
            .ToList();
        if (dependents.Count > 0)
        {
            var notice = $"CASCADE also drops [{string.Join(", ", dependents)}].";
            scope.SendNotice(scope.Session.Rights.Conceal(notice, catalog));
        }

        foreach (var removal in removals.Where(removal => !removal.DeletesTopic))
        {
            if (catalog.Sources.ContainsKey(removal.Name) && scope.Session.Rights.MaySee(removal.Identity))
            {
                scope.SendNotice($"The topic {removal.Identity} of {removal.Name} stays.");
            }
        }
    }

    private void CheckKind(string name, RelationKind wanted, string verb)
    {
        var source = scope.Catalog.Sources.GetValueOrDefault(name);
        var (kind, words) = source switch
        {
            null => (RelationKind.View, "VIEW"),
            { View: not null } => (RelationKind.MaterializedView, "MATERIALIZED VIEW"),
            { IsTable: true } => (RelationKind.Table, "TABLE"),
            _ => (RelationKind.Stream, "STREAM"),
        };

        // CREATE TABLE … AS gives a stream if its rows are only added.
        var isStreamOfTable = source is { IsPostgresTable: true } && wanted == RelationKind.Table;
        if (kind != wanted && !isStreamOfTable)
        {
            throw SqlError.Of(
                SqlError.WrongObjectType, $"{name} is a {words.ToLowerInvariant()}. Use {verb} {words}.");
        }
    }
}
