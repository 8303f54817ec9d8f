using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Postgres.Definitions;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>Runs a statement whose dialect <see cref="DefinitionDialect"/> has chosen.</summary>
internal sealed class DefinitionCommand(ClientSession session, Output output, CancellationToken cancellation)
{
    private readonly DefinitionScope _scope = new(session, output, cancellation);

    public async Task RunAsync(DialectChoice<Statement> definition)
    {
        if (definition.Statement is CreateView { IsPostgresTable: true } table)
        {
            await CreateTableAsync(table, definition.Notice);
            return;
        }

        await SubmitAsync(definition.Statement);
        SendNotice(definition.Notice);
    }

    private async Task CreateTableAsync(CreateView create, string? notice)
    {
        var name = new SessionNames(session).GetCreatedName(create);
        var earlierIdentity = _scope.Catalog.FindIdentity(name);

        // A dropped table of ksqlDB leaves its topic behind, whose records must not count as rows of the new table.
        await SubmitAsync(create with { NeedsNewTopic = true });
        if (_scope.Catalog.Sources.GetValueOrDefault(name) is not { } table || table.Topic == earlierIdentity)
        {
            // The statement is still queued, or has IF NOT EXISTS and has changed nothing.
            return;
        }

        SendNotice(notice);
        if (earlierIdentity is not null)
        {
            // A replacement has named the new topic, and waited for the rows.
            return;
        }

        var settings = session.Node.Engine.Settings.With(session.Settings.OfQueries);
        var expectedTopic = new ViewProperties(create with { Name = name }).GetSinkTopic(settings);
        if (table.Topic != expectedTopic)
        {
            SendNotice($"The rows of {name} are in the topic {table.Topic}, and not in {expectedTopic}.");
        }

        // In a block, the staged table has caught up already.
        if (!session.IsInBlock)
        {
            await WaitForRowsAsync(table);
        }
    }

    /// <summary>In PostgreSQL, the table has its rows when the statement returns.</summary>
    private async Task WaitForRowsAsync(Source table)
    {
        if (session.Rights.Caller?.WouldAllow(Operation.Read, Resource.Topic(table.Topic)) == false)
        {
            return;
        }

        try
        {
            await _scope.SubmitAsync(new RefreshView(table.Name));
        }
        catch (SqlException e)
        {
            output.Report("WARNING", States.Warning, $"The table exists, but may lack rows. {e.Message}");
        }
    }

    private Task SubmitAsync(Statement statement) =>
        new ViewCommands(session).SubmitAsync(statement, output, cancellation);

    private void SendNotice(string? notice)
    {
        if (notice is not null)
        {
            _scope.SendNotice(notice);
        }
    }
}
