using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Server.Postgres.Definitions;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>
/// Handles the topic when DROP removes a result of PostgreSQL's CREATE TABLE … AS. In ksqlDB's dialect, the same two
/// statements keep the topic. So its deletion must neither make DROP fail, nor go unnoticed.
/// </summary>
/// <param name="catalog">The catalog before DROP.</param>
internal sealed class DroppedTopics(DefinitionScope scope, Catalog catalog)
{
    public RemoveRelation KeepIfUndeletable(RemoveRelation removal)
    {
        if (FindTable(removal) is not { } table)
        {
            return removal;
        }

        var isShared = catalog.Sources.Values.Any(other => other.Topic == table.Topic && other.Name != table.Name);
        var isDenied = scope.Session.Rights.Caller?.WouldAllow(Operation.Delete, Resource.Topic(table.Topic)) == false;
        return removal with { DeletesTopic = removal.DeletesTopic && !isShared && !isDenied };
    }

    public void AnnounceDeletion(RemoveRelation removal)
    {
        if (removal.DeletesTopic && FindTable(removal) is { } table && scope.Session.Rights.MaySee(table.Topic))
        {
            scope.SendNotice($"The topic {table.Topic} of {table.Name} is deleted with it.");
        }
    }

    private Source? FindTable(RemoveRelation removal) =>
        catalog.Sources.GetValueOrDefault(removal.Name) is { IsPostgresTable: true } table ? table : null;
}
