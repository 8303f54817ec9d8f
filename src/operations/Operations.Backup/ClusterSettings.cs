using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Backs up and restores cluster-wide broker settings and group settings.</summary>
internal static class ClusterSettings
{
    private const string MinInSyncReplicas = "min.insync.replicas";

    /// <param name="before">The settings of the last run. Those that cannot be read now are kept.</param>
    /// <param name="missing">Receives messages about settings that cannot be read.</param>
    public static async Task<IReadOnlyList<BackupSettings>> ReadAsync(
        AdminClient admin, IEnumerable<BackupSettings> before, List<string> missing, CancellationToken cancellation)
    {
        var savedSettings = before.ToDictionary(settings => new ConfigResource(settings.Type, settings.Name));
        var groups = await admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false);
        // Also ask for the resources of earlier runs: groups that this user may not see are not listed.
        var resources = groups.Select(group => ConfigResource.Group(group.Id))
            .Append(ConfigResource.AllBrokers)
            .Union(savedSettings.Keys);
        var described = await admin.DescribeConfigsAsync(resources, cancellation: cancellation).ConfigureAwait(false);
        var errorsOfSaved = described.Errors.Where(error => savedSettings.ContainsKey(error.Key)).ToList();
        missing.AddRange(
            errorsOfSaved.Select(
                error =>
                    $"The settings of {error.Key} in the backup are those of an earlier run: {error.Value.Message}"));
        // Older brokers do not support group settings, so those errors are not reported.
        missing.AddRange(
            described.Errors.Except(errorsOfSaved)
                .Where(error => error.Value.Code is not (ErrorCode.InvalidRequest or ErrorCode.UnsupportedVersion))
                .Select(error => error.Value.Message)
                .Distinct());
        var result = errorsOfSaved.ConvertAll(error => savedSettings[error.Key]);
        foreach (var (resource, settings) in described.Values.OrderBy(pair => pair.Key.Name, StringComparer.Ordinal))
        {
            var ownSettings = settings.Values.Where(
                setting => setting.Source is ConfigSource.AllBrokers or ConfigSource.Group)
                .OrderBy(setting => setting.Name, StringComparer.Ordinal);
            var values = new Dictionary<string, string>();
            foreach (var setting in ownSettings)
            {
                if (setting.IsSensitive)
                {
                    missing.Add(
                        $"The setting {setting.Name} of {resource} is not in the backup, since brokers do not tell secrets.");
                }
                else
                {
                    values.Add(setting.Name, setting.Value ?? "");
                }
            }

            if (values.Count > 0)
            {
                result.Add(new BackupSettings(resource.Type, resource.Name, values));
            }
        }

        return result;
    }

    /// <param name="maxReplicas">The most replicas that a topic can have or gain.</param>
    /// <param name="notes">Receives the error messages of rejected changes.</param>
    public static async Task RestoreAsync(
        AdminClient admin,
        IEnumerable<BackupSettings> all,
        int maxReplicas,
        List<string> notes,
        CancellationToken cancellation)
    {
        var changes = all.ToDictionary(settings => new ConfigResource(settings.Type, settings.Name), ToConfigChanges);
        var results = await admin.AlterConfigsAsync(changes, cancellation: cancellation).ConfigureAwait(false);
        notes.AddRange(results.Errors.Values.Select(error => error.Message));

        // Releases before 0.6.0 stored a cluster-wide 1 by themselves.
        IReadOnlyCollection<ConfigChange> ToConfigChanges(BackupSettings saved) =>
            [
                .. saved.Settings.Where(setting => setting is not { Key: MinInSyncReplicas, Value: "1" })
                    .Where(setting => !NeedsMoreReplicas(setting, maxReplicas))
                    .Select(setting => ConfigChange.Set(setting.Key, setting.Value)),
            ];
    }

    /// <summary>
    /// Whether this is a <c>min.insync.replicas</c> above the number of replicas. Kafka would take no writes with
    /// it, and a lower value would stay when the cluster grows.
    /// </summary>
    public static bool NeedsMoreReplicas(KeyValuePair<string, string> setting, int replicas) =>
        setting.Key == MinInSyncReplicas && int.TryParse(setting.Value, out var number) && number > replicas;
}
