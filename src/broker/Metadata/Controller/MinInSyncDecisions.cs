using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Copies the minimum ISR sizes of the controller's configuration file into the metadata, where all nodes read the same
/// value. A value that the metadata has already wins.
/// </summary>
public static class MinInSyncDecisions
{
    private static readonly (string Topic, string Setting)[] CoordinatorSettings =
    [
        (TopicNames.TransactionState, "transaction.state.log.min.isr"),
        (TopicNames.ShareGroupState, "share.coordinator.state.topic.min.isr"),
    ];

    public static IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        var records = CoordinatorSettings.Where(entry => image.FindTopic(entry.Topic) is not null)
            .SelectMany(entry => CopySetting(image, entry.Setting, ConfigResource.Topic(entry.Topic), context))
            .ToList();
        if (Features.KeepsEligibleLeaders(image))
        {
            records.AddRange(CopyClusterSetting(image, context));
        }

        return records.Count == 0 ? [] : [.. records, .. DeriveEligibilityChanges(image.With(records), context)];
    }

    internal static IEnumerable<IMessage> CopyClusterSetting(MetadataImage image, ControllerContext context) =>
        CopySetting(image, MinInSyncReplicas.Setting, ConfigResource.AllBrokers, context);

    /// <param name="image">The image with the new values.</param>
    internal static IEnumerable<IMessage> DeriveEligibilityChanges(MetadataImage image, ControllerContext context) =>
        context.CreatePartitionChanges(image, mayLead: _ => true).EligibilityChanged();

    /// <param name="value">Null removes the setting.</param>
    internal static ConfigRecord CreateRecord(ConfigResource resource, string? value) => new()
    {
        ResourceType = (sbyte)resource.Type,
        ResourceName = resource.Name,
        Name = MinInSyncReplicas.Setting,
        Value = value,
    };

    private static IEnumerable<IMessage> CopySetting(
        MetadataImage image, string setting, ConfigResource resource, ControllerContext context)
    {
        var isStored = image.ConfigOf(resource).ContainsKey(MinInSyncReplicas.Setting);
        return !isStored && context.Settings.FindSet(setting) is { } value ? [CreateRecord(resource, value)] : [];
    }
}
