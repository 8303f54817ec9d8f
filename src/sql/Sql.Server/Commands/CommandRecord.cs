using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Commands;

/// <summary>A parsed record of the command topic, resolved against the catalog that earlier records built.</summary>
/// <param name="Change">Null if there is nothing to change.</param>
internal sealed record CommandRecord(Command Command, Statement Statement, Change? Change)
{
    /// <summary>
    /// The header that marks a record written by a mirror. If several records have the same header value, only the
    /// first is applied.
    /// </summary>
    public const string OriginHeader = "milena.mirror";

    /// <returns>Null unless a mirror has written the record.</returns>
    public static string? OriginOf(ConsumedRecord<string, byte[]> record)
    {
        var origin = record.Headers.FirstOrDefault(header => header.Key == OriginHeader).Value;
        return origin is null ? null : Encoding.UTF8.GetString(origin);
    }

    /// <returns>The <see cref="SavedPlan"/>; null if ksqlDB has written the record.</returns>
    public static byte[]? FindPlan(ConsumedRecord<string, byte[]> record) =>
        record.Headers.FirstOrDefault(header => header.Key == SavedPlan.Header).Value;

    /// <exception cref="SqlException">The statement is invalid.</exception>
    /// <inheritdoc cref="SavedPlan.Read" path="/exception"/>
    public static CommandRecord Read(ConsumedRecord<string, byte[]> record, Engine engine)
    {
        var command = JsonSerializer.Deserialize(record.Value ?? [], CommandJson.Default.Command)!;
        if (engine.Parse(command.Statement) is not [var statement])
        {
            throw new SqlException("There is not exactly one statement in the record.");
        }

        var plan = FindPlan(record);
        Change? change;
        if (plan is null)
        {
            change = engine.Prepare(statement, engine.Settings.With(command.Settings), isReplayed: true);
        }
        else
        {
            change = SavedPlan.Read(plan, statement, engine);
        }

        if (change is AddQuery add
            && command.IsSetByServer(QueryOptions.Guarantee, add.Settings[QueryOptions.Guarantee]))
        {
            // The processing guarantee was the server's default at the time, not the client's choice. Remove it so that
            // the query follows the server's current setting.
            change = add with { Settings = add.Settings.With(QueryOptions.Guarantee, null) };
        }

        if (change is AddQuery { View: not null } view)
        {
            // The record holds only a placeholder for the view's statement.
            statement.Text = view.Sink.Text;
        }

        if (change is not null)
        {
            change = change with { WrittenAt = record.Timestamp };
        }

        return new CommandRecord(command, statement, change);
    }
}
