using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Definitions;

namespace Milena.Sql.Server.Postgres.Definitions;

/// <summary>Runs CREATE TABLE and ALTER TABLE … ADD COLUMN.</summary>
internal sealed class TableCommands(DefinitionScope scope)
{
    public async Task CreateAsync(CreateTable create)
    {
        var name = scope.Names.CreateName(create.Name.Schema, PgRelationNames.ToNewStoredName(create.Name.Name));
        if (!scope.MayCreate(name, create.IfNotExists))
        {
            return;
        }

        var table = TableBuilder.Create(create, name, scope.CreateContext());
        var options = new SourceProperties(create.Options);
        try
        {
            await scope.CreateAsync(name, stored => AddTableAsync(table with { Name = stored }, options));
        }
        catch (SqlException) when (scope.Catalog.HasRelation(name))
        {
            // Another session was faster, which IF NOT EXISTS allows.
            scope.MayCreate(name, create.IfNotExists);
        }
    }

    public async Task AddColumnsAsync(AddColumns add)
    {
        if (scope.FindRelation(add.Name, add.IfExists) is not { } name)
        {
            return;
        }

        var table = scope.Catalog.Find(name);
        if (table.Definition is null)
        {
            await AlterInKsqlDialectAsync(add, table);
            return;
        }

        var extended = table with { Text = $"{table.Text};\n{add.Text}" };
        foreach (var column in DefinitionParser.ReadAddedColumns(add))
        {
            var stored = PostgresViews.ToStoredName(column.Name);
            if (column.IfNotExists && extended.DeclaredColumns.Any(existing => existing.Name == stored))
            {
                scope.SendNotice($"column \"{column.Name}\" already exists, and stays as it is");
                continue;
            }

            extended = TableBuilder.AddColumn(extended, column, scope.CreateContext());
        }

        if (extended.Values.Count > table.Values.Count)
        {
            scope.Draft.Add(new ExtendTable(extended, table.Schema));
        }
    }

    private Task AddTableAsync(Source table, SourceProperties options) => scope.Node.EditAsync(
        (catalog, host) => [new AddTable(table with { Topic = CreateTopic(table, options, catalog, host) })],
        scope.Session.Rights,
        scope.Cancellation);

    /// <summary>Never adopts a topic, because its records would become rows that no constraint has checked.</summary>
    private string CreateTopic(Source table, SourceProperties options, Catalog catalog, IStreamHost host)
    {
        catalog.CheckNameIsFree(table.Name);
        var settings = scope.Node.Engine.Settings.With(scope.Session.Settings.OfQueries);
        var topics = new DefaultTopics(catalog, settings, host);
        var preferred = topics.GetPreferred(table.Name);
        scope.Session.Rights.Require(Operation.Write, preferred);
        var topic = topics.FindUnused(preferred);
        scope.Session.Rights.Reauthorize(Operation.Write, topic);
        host.CreateTopic(topic, options.Partitions ?? 1, options.Replicas, options.TopicSettings(table));
        return topic;
    }

    private async Task AlterInKsqlDialectAsync(AddColumns add, Source table)
    {
        // These come before the parser, whose error about a type of PostgreSQL would hide the real obstacle.
        table.CheckNotMaintained("ALTER");
        if (table.IsCaptured)
        {
            throw SqlError.Of(
                SqlError.WrongObjectType,
                "a captured table gets its columns from its database; add the column there, and then run "
                    + "CREATE OR REPLACE TABLE with the same WITH");
        }

        if (scope.Session.IsInBlock)
        {
            throw SqlError.Of(
                States.InTransaction,
                "a table of ksqlDB's dialect cannot be altered in a transaction; run COMMIT or ROLLBACK first");
        }

        if (scope.Node.Engine.Parse(add.Text) is not [Parsing.AlterSource alter])
        {
            throw SqlError.Of(SqlError.SyntaxError, "this table takes ALTER TABLE only in ksqlDB's dialect");
        }

        scope.SendNotice((await scope.SubmitAsync(alter with { Name = table.Name })).Message);
    }
}
