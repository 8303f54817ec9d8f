using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Resources;

/// <summary>Exports cluster-wide broker settings and group settings, and plans changes to them.</summary>
internal sealed class SettingResources(ResourceServers servers)
{
    public async Task<SettingsResource> ExportClusterAsync(CancellationToken cancellation)
    {
        var settings = await servers.Admin.DescribeConfigsAsync(ConfigResource.AllBrokers, cancellation);
        return new SettingsResource("", SettingDifference.Export(ConfigResource.AllBrokers, settings));
    }

    public async Task<IReadOnlyList<SettingsResource>> ExportGroupsAsync(CancellationToken cancellation)
    {
        var described =
            await servers.Admin.DescribeConfigsAsync(await ListGroupsAsync(cancellation), cancellation: cancellation);
        // Older brokers do not support group settings, so those errors are ignored.
        if (described.Errors.Values.Any(
            error => error.Code is not (ErrorCode.InvalidRequest or ErrorCode.UnsupportedVersion)))
        {
            described.ThrowIfFailed();
        }

        return
        [
            .. described.Values.Select(
                group => new SettingsResource(group.Key.Name, SettingDifference.Export(group.Key, group.Value)))
                .Where(group => group.Settings.Count > 0)
                .OrderBy(group => group.Name, StringComparer.Ordinal)
        ];
    }

    public async Task PlanAsync(ResourceSet wanted, ResourcePlan plan, CancellationToken cancellation)
    {
        if (wanted.Cluster is { } cluster)
        {
            await PlanSettingsAsync("cluster", ConfigResource.AllBrokers, cluster, plan, cancellation);
        }

        if (wanted.Groups is { } groups)
        {
            var groupsNotInFile = (await ExportGroupsAsync(cancellation))
                .ExceptBy(groups.Select(group => group.Name), group => group.Name);
            foreach (var group in groups.Concat(
                groupsNotInFile.Select(other => new SettingsResource(other.Name, new Dictionary<string, Given>()))))
            {
                await PlanSettingsAsync("group", ConfigResource.Group(group.Name), group, plan, cancellation);
            }
        }
    }

    private async Task PlanSettingsAsync(
        string kind, ConfigResource owner, SettingsResource wanted, ResourcePlan plan, CancellationToken cancellation)
    {
        var admin = servers.Admin;
        var difference = new SettingDifference(
            wanted, owner, wanted.Settings, await admin.DescribeConfigsAsync(owner, cancellation), plan);
        if (difference.Changes.Count == 0)
        {
            return;
        }

        var changes = new Dictionary<ConfigResource, IReadOnlyCollection<ConfigChange>>
        {
            [owner] = difference.Changes,
        };
        foreach (var error in (await admin.AlterConfigsAsync(changes, validateOnly: true, cancellation)).Errors.Values)
        {
            plan.Reject(wanted, error.Message);
        }

        plan.Add(new(
            ChangeAction.Update,
            kind,
            wanted.Name,
            difference.Details,
            stop => admin.AlterConfigsAsync(owner, difference.Changes, stop))
        {
            Loss = difference.Loss,
            IsSecretRenewal = difference.IsSecretRenewal,
        });
    }

    /// <summary>Lists groups that may have settings. Only newer brokers include groups that do not exist yet.</summary>
    private async Task<IEnumerable<ConfigResource>> ListGroupsAsync(CancellationToken cancellation)
    {
        try
        {
            return await servers.Admin.ListConfigResourcesAsync([ConfigResourceType.Group], cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnsupportedVersion)
        {
            return (await servers.Admin.ListGroupsAsync(cancellation: cancellation))
                .Select(group => ConfigResource.Group(group.Id));
        }
    }
}
