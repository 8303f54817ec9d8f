using Milena.Client;
using Milena.Model;

namespace Milena.Host.Remote;

/// <summary>
/// Warns of a node with logins but no authorizer whose own user administers a Milena cluster with ACLs. Each user of
/// the node then gets past those ACLs.
/// </summary>
/// <remarks>Beside Kafka, or with a limited user, sharing the login is the intended setup.</remarks>
internal sealed class SharedLoginCheck(TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    /// <summary>Without the second, asking the brokers would fill their audit log with denials.</summary>
    private static readonly AclOperation[] AdministratorOperations = [AclOperation.Alter, AclOperation.DescribeConfigs];

    private static readonly ServiceWarning Warning = new(
        "shared permissions",
        "All users of this node have the permissions of its own user, which administers the cluster. "
            + "The cluster's ACLs do not apply to them.",
        "Set authorizer.class.name as on the brokers, or give the node a user without Alter on the cluster.");

    private long? _checkedAt;
    private volatile bool _bypassesAcls;

    public IReadOnlyList<ServiceWarning> Warnings => _bypassesAcls ? [Warning] : [];

    /// <param name="cluster">With the operations that this node may perform on it.</param>
    public async Task RefreshAsync(AdminClient admin, ClusterDescription cluster, CancellationToken cancellation)
    {
        if (_checkedAt is { } checkedAt && time.GetElapsedTime(checkedAt) < Interval)
        {
            return;
        }

        _checkedAt = time.GetTimestamp();
        var isAdministrator = cluster.AuthorizedOperations?.IsSupersetOf(AdministratorOperations) == true;
        _bypassesAcls = isAdministrator && await HasAclsAsync(admin, cluster, cancellation);
    }

    private async Task<bool> HasAclsAsync(AdminClient admin, ClusterDescription cluster, CancellationToken cancellation)
    {
        try
        {
            await RemoteAuthorizer.ReadReportAsync(admin, cluster, cancellation);
            return true;
        }
        catch (ClientException e)
        {
            // A broker that fails to respond changes nothing, and must not make the node unready.
            return e.Code != ErrorCode.SecurityDisabled && _bypassesAcls;
        }
    }
}
