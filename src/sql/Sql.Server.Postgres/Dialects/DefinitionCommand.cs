using System.Globalization;
using Milena.Client;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>Runs a statement whose dialect <see cref="DefinitionDialect"/> has chosen.</summary>
internal sealed class DefinitionCommand(ClientSession session, Output output)
{
    private readonly Engine _engine = session.Node.Engine;
    private readonly ViewCommands _commands = new(session);

    public async Task RunAsync(DialectChoice<Statement> definition, CancellationToken cancellation)
    {
        if (definition.Statement is not CreateView { IsPostgresTable: true } table)
        {
            await _commands.SubmitAsync(definition.Statement, output, cancellation);
            SendNotice(definition.Notice);
            return;
        }

        if (_engine.Catalog.Sources.ContainsKey(table.Name))
        {
            // The statement fails, or has IF NOT EXISTS and changes nothing.
            await _commands.SubmitAsync(table, output, cancellation);
            return;
        }

        var otherTopic = await FindOtherTopicAsync(table, cancellation);
        if (otherTopic is not null)
        {
            table = TableOptions.Add(table, "KAFKA_TOPIC", otherTopic);
        }

        await _commands.SubmitAsync(table, output, cancellation);
        SendNotice(definition.Notice);
        SendNotice(otherTopic is null ? null : $"A topic of the table's name exists, so its topic is {otherTopic}.");
        await WaitForRowsAsync(table.Name, cancellation);
    }

    /// <summary>
    /// A dropped table of ksqlDB leaves its topic behind. Its records must not count as rows of the new table.
    /// </summary>
    /// <returns>Null if the statement names its topic, or the default name is free.</returns>
    private async Task<string?> FindOtherTopicAsync(CreateView table, CancellationToken cancellation)
    {
        var properties = new ViewProperties(table);
        if (properties.Common.Topic is not null)
        {
            return null;
        }

        var topic = properties.GetSinkTopic(_engine.Settings.With(session.Settings.OfQueries));
        var existing = await session.Node.Client.Admin.ListTopicsAsync(cancellation: cancellation);
        var names = existing.Select(other => other.Name).ToHashSet();
        if (!names.Contains(topic))
        {
            return null;
        }

        return Enumerable.Range(2, names.Count)
            .Select(number => string.Create(CultureInfo.InvariantCulture, $"{topic}_{number}"))
            .First(candidate => !names.Contains(candidate));
    }

    /// <summary>In PostgreSQL, the table has its rows when the statement returns.</summary>
    private async Task WaitForRowsAsync(string name, CancellationToken cancellation)
    {
        if (_engine.Catalog.Sources.GetValueOrDefault(name) is not { } table
            || session.Rights.Caller?.WouldAllow(Operation.Read, Resource.Topic(table.Topic)) == false)
        {
            return;
        }

        try
        {
            await _commands.SubmitAsync(new RefreshView(name), output, cancellation);
        }
        catch (SqlException e)
        {
            output.Report("WARNING", States.Warning, $"The table exists, but may lack rows. {e.Message}");
        }
    }

    private void SendNotice(string? notice)
    {
        if (notice is not null)
        {
            output.Report("NOTICE", States.Success, notice);
        }
    }
}
