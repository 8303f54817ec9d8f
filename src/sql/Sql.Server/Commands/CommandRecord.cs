using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Commands;

/// <summary>What a record of a command topic means, after the records before it.</summary>
/// <param name="Change">Null if there is nothing to change.</param>
internal sealed record CommandRecord(Command Command, Statement Statement, Change? Change)
{
    /// <summary>The header of a record that a mirror has written. Of the records with one value, only the first counts.</summary>
    public const string OriginHeader = "milena.mirror";

    /// <returns>Null unless a mirror has written the record.</returns>
    public static string? OriginOf(ConsumedRecord<string, byte[]> record) =>
        record.Headers.FirstOrDefault(header => header.Key == OriginHeader).Value is { } value ? Encoding.UTF8.GetString(value) : null;

    /// <exception cref="SqlException">The statement makes no sense.</exception>
    /// <inheritdoc cref="SavedPlan.Read" path="/exception"/>
    public static CommandRecord Read(ConsumedRecord<string, byte[]> record, Engine engine)
    {
        var command = JsonSerializer.Deserialize(record.Value ?? [], CommandJson.Default.Command)!;
        if (engine.Parse(command.Statement) is not [var statement])
        {
            throw new SqlException("There is not exactly one statement in the record.");
        }

        // A record without a plan was written by ksqlDB.
        var plan = record.Headers.FirstOrDefault(header => header.Key == SavedPlan.Header).Value;
        var change = plan is null ? engine.Prepare(statement, engine.Settings.With(command.Settings), isOld: true) : SavedPlan.Read(plan, statement);
        if (change is AddQuery add && command.IsServerError(QueryOptions.Guarantee, add.Settings[QueryOptions.Guarantee]))
        {
            // The guarantee came from the server's settings, which may have changed since. The current setting applies to the query.
            change = add with { Settings = add.Settings.With(QueryOptions.Guarantee, null) };
        }

        statement.Text = change is AddQuery { View: not null } view ? view.Sink.Text : statement.Text;
        return new CommandRecord(command, statement, change);
    }
}
