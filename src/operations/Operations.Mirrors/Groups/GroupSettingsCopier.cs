using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>Copies the settings of the chosen groups, such as <c>share.auto.offset.reset</c>.</summary>
internal sealed class GroupSettingsCopier : IMirrorCopier
{
    public string Kind => "group settings";

    public bool IsWanted(MirrorSettings settings) => settings.HasGroups;

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        var localGroups = await context.Own.Admin.ListConfigResourcesAsync([ConfigResourceType.Group], cancellation)
            .ConfigureAwait(false);
        var groups = (await ListSourceGroupsAsync(context.Source.Admin, cancellation).ConfigureAwait(false))
            .Union(localGroups)
            .Where(group => context.Settings.TakesGroup(group.Name));
        var source = new Dictionary<(string Group, string Name), string>();
        var local = new Dictionary<(string Group, string Name), string>();
        var errors = new List<ClientException>();
        foreach (var chunk in groups.Chunk(OffsetTransfer.MaxGroupsPerRequest))
        {
            var sourceConfigs = await context.Source.Admin.DescribeConfigsAsync(chunk, cancellation: cancellation)
                .ConfigureAwait(false);
            var localConfigs = await context.Own.Admin.DescribeConfigsAsync(
                sourceConfigs.Succeeded.Intersect(localGroups), cancellation: cancellation).ConfigureAwait(false);
            localConfigs.ThrowIfFailed();
            errors.AddRange(sourceConfigs.Errors.Values);
            CollectGroupSettings(sourceConfigs, source);
            CollectGroupSettings(localConfigs, local);
        }

        var ledger = new Ledger<(string Group, string Name)>(
            context, CopyKind.GroupSetting, key => [key.Group, key.Name], source, local, isComplete: errors.Count == 0);
        var rejected = await ledger.ApplyAsync(
            ledger.Changes,
            change => context.Own.Admin.AlterConfigsAsync(
                ConfigResource.Group(change.Key.Group),
                [
                    change.Value is null
                        ? ConfigChange.Reset(change.Key.Name)
                        : ConfigChange.Set(change.Key.Name, change.Value),
                ],
                cancellation),
            cancellation).ConfigureAwait(false);
        // Brokers before Kafka 4.0 do not support group settings.
        errors.RemoveAll(error => error.Code is ErrorCode.InvalidRequest or ErrorCode.UnsupportedVersion);
        return
        [
            .. errors.Take(1)
                .Select(
                    error => new MirrorNote(
                        "groups", $"The settings of {errors.Count} of them are not copied. {error.Message}")),
            .. rejected.Select(
                entry =>
                    new MirrorNote(OffsetTransfer.SubjectOf(entry.Key.Group), entry.Error.Message, IsWarning: true)),
            .. ledger.Differences.Select(key => new MirrorNote(
                OffsetTransfer.SubjectOf(key.Group),
                $"{key.Name} stays as it was set in this cluster. The source has {source[key]}.")),
        ];
    }

    private static async Task<IEnumerable<ConfigResource>> ListSourceGroupsAsync(
        AdminClient source, CancellationToken cancellation)
    {
        try
        {
            return await source.ListConfigResourcesAsync([ConfigResourceType.Group], cancellation)
                .ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnsupportedVersion or ErrorCode.ClusterAuthorizationFailed)
        {
            // This misses only the settings of groups that do not exist yet.
            return (await source.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false))
                .Select(group => ConfigResource.Group(group.Id));
        }
    }

    private static void CollectGroupSettings(
        Results<ConfigResource, IReadOnlyDictionary<string, ConfigEntry>> described,
        Dictionary<(string Group, string Name), string> values)
    {
        foreach (var (group, settings) in described.Values)
        {
            foreach (var setting in settings.Values.Where(
                setting => setting is { Source: ConfigSource.Group, Value: not null }))
            {
                values[(group.Name, setting.Name)] = setting.Value!;
            }
        }
    }
}
