using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Mirroring;

namespace Milena.Sql.Server.Migrations;

/// <summary>Leaves an outdated query to the servers of release 0.5.0, as long as one of them runs it.</summary>
/// <remarks>
/// Such a server keeps the results current by the old rules. It would wait at <see cref="RecoveryStep.Upgrade"/>, and
/// apply no later statements. An upgraded server never joins the query's old group, so all its members are of 0.5.0.
/// </remarks>
internal static class RollingUpgrade
{
    /// <returns>Null if the query need not wait.</returns>
    public static async Task<WorkHealth?> FindHoldAsync(
        AdminClient admin, Plan query, string group, CancellationToken cancellation)
    {
        if (query.Outdated is null || !await QueryPosition.HasMembersAsync(admin, group, cancellation))
        {
            return null;
        }

        return WorkHealth.Waiting("Servers that are not upgraded run the query. It is rebuilt after the last one.");
    }
}
