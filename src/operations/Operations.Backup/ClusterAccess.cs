using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Backs up and restores users, ACLs and quotas.</summary>
/// <param name="notes">Receives a sentence for everything that is left out.</param>
internal sealed class ClusterAccess(AdminClient admin, List<string> notes)
{
    /// <summary>Returns the manifest with the cluster's users, ACLs and quotas.</summary>
    /// <param name="previous">The last run's manifest. It supplies what cannot be read now.</param>
    public async Task<BackupManifest> AddAccessAsync(
        BackupManifest manifest, BackupManifest? previous, bool includesKeys, CancellationToken cancellation)
    {
        var rules = await ReadWithFallbackAsync(
            "ACLs", admin.DescribeAclsAsync(cancellation: cancellation), previous?.Rules).ConfigureAwait(false);
        var quotas = await ReadWithFallbackAsync("quotas", ReadQuotasAsync(cancellation), previous?.Quotas)
            .ConfigureAwait(false);
        var users = await ReadWithFallbackAsync("users", ReadUsersAsync(cancellation), previous?.Users)
            .ConfigureAwait(false);
        var keys = previous?.UserKeys is { Count: > 0 } savedKeys ? savedKeys : null;
        if (includesKeys && users.Count > 0)
        {
            keys = await ReadWithFallbackAsync("passwords", admin.DescribeScramKeysAsync(cancellation), keys)
                .ConfigureAwait(false);
        }

        // The saved keys of a user who has been deleted since must not bring that user back.
        var userNames = users.ToHashSet();
        var currentKeys = (keys ?? []).Where(key => userNames.Contains(key.User)).ToList();
        var usersWithoutKeys = users.Except(currentKeys.Select(key => key.User)).ToList();
        if (usersWithoutKeys.Count > 0)
        {
            notes.Add(
                "Passwords of users are not in the backup. Set them again after restoring: "
                    + $"{string.Join(", ", usersWithoutKeys)}.");
        }

        return manifest with { Rules = rules, Quotas = quotas, Users = users, UserKeys = currentKeys };
    }

    /// <summary>Restores the users, and those ACLs of services that cannot stop the rest of the restore.</summary>
    public async Task RestoreAccessOfJobsAsync(
        BackupManifest manifest, List<TopicRestorePlan> jobs, CancellationToken cancellation)
    {
        if (manifest.UserKeys.Count > 0)
        {
            await RestoreUsersAsync(manifest.UserKeys, cancellation).ConfigureAwait(false);
        }

        if (jobs.Count > 0)
        {
            // Any rule closes its resource to other users, if the cluster allows everyone where it finds none.
            var rules = manifest.Rules
                .Where(rule => rule.Principal.StartsWith("Service:", StringComparison.Ordinal))
                .Where(rule => rule.ResourceType != AclResourceType.Cluster)
                .Where(rule => !jobs.Exists(job => CoversTopic(rule, job.Name)));
            await CreateRulesAsync([.. rules], cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The last step, because the ACLs may take away the permissions of the user who restores.</summary>
    public async Task RestoreQuotasAndRulesAsync(BackupManifest manifest, CancellationToken cancellation)
    {
        var deniedQuotas = new List<BackupQuota>();
        foreach (var quota in manifest.Quotas)
        {
            try
            {
                await SetQuotaAsync(quota, cancellation).ConfigureAwait(false);
            }
            catch (ClientException e) when (e.Code == ErrorCode.ClusterAuthorizationFailed)
            {
                // The ACLs may also grant the missing permission.
                deniedQuotas.Add(quota);
            }
        }

        await CreateRulesAsync(manifest.Rules, cancellation).ConfigureAwait(false);
        foreach (var quota in deniedQuotas)
        {
            await SetQuotaAsync(quota, cancellation).ConfigureAwait(false);
        }
    }

    private Task SetQuotaAsync(BackupQuota quota, CancellationToken cancellation)
    {
        var limits = quota.Limits.ToDictionary(limit => limit.Key, limit => (double?)limit.Value);
        return admin.AlterQuotasAsync(quota.Entity, limits, cancellation: cancellation);
    }

    private async Task CreateRulesAsync(IReadOnlyList<AclRule> rules, CancellationToken cancellation)
    {
        if (rules.Count > 0)
        {
            var results = await admin.CreateAclsAsync(rules, cancellation).ConfigureAwait(false);
            notes.AddRange([.. results.Errors.Values.Select(error => error.Message).Except(notes)]);
        }
    }

    private static bool CoversTopic(AclRule rule, string topic) => rule switch
    {
        { ResourceType: not AclResourceType.Topic } => false,
        { Pattern: AclPattern.Prefixed } => topic.StartsWith(rule.ResourceName, StringComparison.Ordinal),
        _ => rule.ResourceName == "*" || rule.ResourceName == topic,
    };

    /// <summary>A user who has a password here gets no second one. It may be the user who restores.</summary>
    private async Task RestoreUsersAsync(IReadOnlyList<ScramKeys> keys, CancellationToken cancellation)
    {
        try
        {
            var existing = await admin.DescribeScramUsersAsync(cancellation).ConfigureAwait(false);
            foreach (var key in keys.Where(key => !existing.ContainsKey(key.User)))
            {
                await admin.SetScramKeysAsync(key, cancellation).ConfigureAwait(false);
            }
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnsupportedVersion or ErrorCode.ClusterAuthorizationFailed)
        {
            var users = string.Join(", ", keys.Select(key => key.User).Distinct());
            notes.Add($"Set the passwords of these users again: {users}. {e.Message}");
        }
    }

    private async Task<IReadOnlyList<BackupQuota>> ReadQuotasAsync(CancellationToken cancellation)
    {
        var quotas = await admin.DescribeQuotasAsync(cancellation: cancellation).ConfigureAwait(false);
        return [.. quotas.Select(quota => new BackupQuota(quota.Key, quota.Value))];
    }

    private async Task<IReadOnlyList<string>> ReadUsersAsync(CancellationToken cancellation)
    {
        var users = await admin.DescribeScramUsersAsync(cancellation).ConfigureAwait(false);
        return [.. users.Keys.Order(StringComparer.Ordinal)];
    }

    /// <summary>Awaits a request that the cluster may not support, or may refuse to this user.</summary>
    /// <param name="previous">The result of the last run, kept if this user is refused; null if there is none.</param>
    private async Task<IReadOnlyList<T>> ReadWithFallbackAsync<T>(
        string subject, Task<IReadOnlyList<T>> query, IReadOnlyList<T>? previous)
    {
        try
        {
            return await query.ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code is ErrorCode.SecurityDisabled or ErrorCode.UnsupportedVersion)
        {
            return [];
        }
        catch (ClientException e) when (e.Code == ErrorCode.ClusterAuthorizationFailed)
        {
            if (previous is null)
            {
                notes.Add($"The {subject} are not in the backup: this user may not read them.");
                return [];
            }

            notes.Add($"The {subject} in the backup are those of an earlier run: this user may not read them.");
            return previous;
        }
    }
}
