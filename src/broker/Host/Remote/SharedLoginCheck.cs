using Milena.Client;
using Milena.Model;

namespace Milena.Host.Remote;

/// <summary>
/// Finds out whether the own user of a node without an authorizer administers a Milena cluster with ACLs. Each client
/// of the node would then get past those ACLs.
/// </summary>
/// <remarks><see cref="Configuration.NodeKeys.AllowSharedLogin"/> does not permit that.</remarks>
internal sealed class SharedLoginCheck(TimeProvider time)
{
    public const string ErrorMessage =
        "All clients of this node would have the permissions of its own user, which administers a cluster with ACLs. "
            + "Set authorizer.class.name as on the brokers, or give the node a user without Alter on the cluster.";

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    /// <summary>Without the second, asking the brokers would fill their audit log with denials.</summary>
    private static readonly AclOperation[] AdministratorOperations = [AclOperation.Alter, AclOperation.DescribeConfigs];

    private long? _checkedAt;

    /// <summary>Asks the cluster at most once in an interval, and returns false meanwhile.</summary>
    /// <param name="cluster">With the operations that this node may perform on it.</param>
    public async Task<bool> BypassesAclsAsync(
        AdminClient admin, ClusterDescription cluster, CancellationToken cancellation)
    {
        var isDue = _checkedAt is not { } checkedAt || time.GetElapsedTime(checkedAt) >= Interval;
        if (!isDue || cluster.AuthorizedOperations?.IsSupersetOf(AdministratorOperations) != true)
        {
            return false;
        }

        try
        {
            await RemoteAuthorizer.ReadReportAsync(admin, cluster, cancellation);
            return true;
        }
        catch (ClientException)
        {
            // No broker has ACLs to report. One that fails to respond must not make the node unready.
            _checkedAt = time.GetTimestamp();
            return false;
        }
    }
}
