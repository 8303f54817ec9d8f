using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors;

/// <summary>
/// Copies the <see cref="StatefulFeatures.HiddenTopicSettings"/>. A value follows the source until it is changed here.
/// </summary>
internal static class HiddenSettingCopy
{
    public static async Task<IEnumerable<MirrorNote>> CopyFromSourceAsync(
        MirrorContext context, IEnumerable<MirrorTopic> topics, CancellationToken cancellation)
    {
        var ids = topics.ToDictionary(topic => ConfigResource.Topic(topic.Name), topic => topic.Id);
        var names = StatefulFeatures.HiddenTopicSettings;
        var source = await context.Source.Admin.DescribeConfigsAsync(ids.Keys, names, cancellation: cancellation);
        var local = await context.Own.Admin.DescribeConfigsAsync(source.Succeeded, names, cancellation: cancellation);
        var ledger = new Ledger<(ConfigResource Topic, string Name)>(
            context,
            CopyKind.HiddenTopicSetting,
            key => [ids[key.Topic].ToString(), key.Name],
            CollectValues(source, local.Succeeded),
            CollectValues(local, local.Succeeded),
            isComplete: local.Values.Count == context.Topics.Count);
        var rejected = await ledger.ApplyAsync(ledger.Changes, ApplyChangeAsync, cancellation);
        return rejected.Select(entry => new MirrorNote(
            entry.Key.Topic.Name, $"The setting {entry.Key.Name} is not copied. {entry.Error.Message}"));

        Task ApplyChangeAsync(LedgerChange<(ConfigResource Topic, string Name)> change)
        {
            var (topic, name) = change.Key;
            var setting = change.Value is null ? ConfigChange.Reset(name) : ConfigChange.Set(name, change.Value);
            return context.Own.Admin.AlterConfigsAsync(topic, [setting], cancellation);
        }
    }

    private static Dictionary<(ConfigResource Topic, string Name), string> CollectValues(
        Results<ConfigResource, IReadOnlyDictionary<string, ConfigEntry>> described, IEnumerable<ConfigResource> topics)
    {
        var values =
            from topic in topics
            from name in StatefulFeatures.HiddenTopicSettings
            let value = described[topic].GetValueOrDefault(name)?.Value
            where !string.IsNullOrEmpty(value)
            select KeyValuePair.Create((topic, name), value);
        return values.ToDictionary();
    }
}
