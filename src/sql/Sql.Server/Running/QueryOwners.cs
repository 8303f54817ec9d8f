using Milena.Http;
using Milena.Security;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Ties a persistent query to the user who created it. The query runs with the service's client, and only while its
/// owner may read its sources and write its sink.
/// </summary>
internal sealed class QueryOwners(SqlOptions options)
{
    /// <summary>
    /// Makes the user the owner of a new query. RESUME passes a query on only if the user can run it, and it has no
    /// owner who can, so that the query keeps its state when its owner leaves. It also passes on a mirror's copy.
    /// </summary>
    public Change AssignOwner(Change change, HttpCaller? user, Catalog catalog)
    {
        if (user is null || user.Principal.Type == Principal.ServiceType)
        {
            return change;
        }

        var becomesOwner = change switch
        {
            AddQuery => true,
            PauseOrResume { IsPaused: false, Id: { } id } =>
                catalog.Queries.Any(query => query.Id == id && MayTakeOver(user, query)),
            _ => false,
        };
        return becomesOwner ? change with { Owner = user.Requester.ToString() } : change;
    }

    /// <returns>Why the query must not run; null if it may.</returns>
    public string? FindDenial(Plan query)
    {
        if (options.GetUserPermissions is not { } getPermissions)
        {
            return null;
        }

        var requester = query.Owner is null ? options.DefaultOwner : Requester.FromText(query.Owner);
        if (requester is null)
        {
            return "The query waits for an owner. Start the nodes with milena.default-owner=User:NAME, "
                + $"or become its owner: PAUSE {query.Id}; RESUME {query.Id};";
        }

        var owner = getPermissions(requester);
        if (FindMissingPermission(owner, query) is not var (operation, topic))
        {
            return null;
        }

        return $"The query has the permissions of {owner.Principal}, who is denied the operation {operation} on "
            + $"Topic:{topic}. Grant it, or let a user who has it run: PAUSE {query.Id}; RESUME {query.Id};";
    }

    private bool MayTakeOver(HttpCaller user, Plan query)
    {
        var isUnclaimed = (query.Owner is null || query.IsUnstartedCopy) && options.GetUserPermissions is not null;
        return (isUnclaimed || FindDenial(query) is not null) && FindMissingPermission(user, query) is null;
    }

    private static (Operation Operation, string Topic)? FindMissingPermission(HttpCaller user, Plan query)
    {
        var permissions = query.Sources.Select(source => (Operation.Read, source.Topic))
            .Append((Operation.Write, query.Sink.Topic));
        foreach (var (operation, topic) in permissions)
        {
            if (!user.WouldAllow(operation, Resource.Topic(topic)))
            {
                return (operation, topic);
            }
        }

        return null;
    }
}
