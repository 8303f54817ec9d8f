using System.Collections.Immutable;
using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>
/// Alters settings of topics, brokers, groups and client metrics: one resource at a time, all of its changes or none.
/// </summary>
public static class AlterConfigsDecision
{
    /// <summary>IncrementalAlterConfigs' operations (KIP-339).</summary>
    private enum Operation : sbyte
    {
        Set = 0,
        Delete = 1,
        Append = 2,
        Subtract = 3,
    }

    private sealed record Change(string Name, Operation Operation, string? Value);

    private sealed record Alteration(ConfigResource Target, List<Change> Changes);

    public static Decision Decide(
        MetadataImage image, IncrementalAlterConfigsRequest request, ControllerContext context)
    {
        var alterations = request.Resources.ConvertAll(resource => new Alteration(
            ToConfigResource(resource.ResourceType, resource.ResourceName),
            resource.Configs.ConvertAll(
                config => new Change(config.Name, (Operation)config.ConfigOperation, config.Value))));
        var response = new IncrementalAlterConfigsResponse();
        var records = AlterResources(
            image, alterations, request.ValidateOnly, context, (target, error, message) => response.Responses.Add(
                new()
                {
                    ResourceType = (sbyte)target.Type,
                    ResourceName = target.Name,
                    ErrorCode = error,
                    ErrorMessage = message,
                }));
        return new Decision(records, response);
    }

    /// <summary>
    /// The older, non-incremental API: settings that the request does not name return to their defaults.
    /// </summary>
    public static Decision Decide(MetadataImage image, AlterConfigsRequest request, ControllerContext context)
    {
        var alterations = request.Resources.ConvertAll(resource =>
        {
            var target = ToConfigResource(resource.ResourceType, resource.ResourceName);
            // Preserve the settings that DescribeConfigs does not list. A client that writes back what it has read
            // would otherwise delete them unknowingly.
            var preservedNames = resource.Configs.Select(config => config.Name)
                .Concat(TopicSettingRules.Unlisted)
                .Concat(KeyIndexRules.Settings);
            var sets = resource.Configs.Select(config => new Change(config.Name, Operation.Set, config.Value));
            var deletions = image.ConfigOf(target).Keys.Except(preservedNames)
                .Select(name => new Change(name, Operation.Delete, Value: null));
            return new Alteration(target, [.. sets, .. deletions]);
        });
        var response = new AlterConfigsResponse();
        var records = AlterResources(
            image, alterations, request.ValidateOnly, context, (target, error, message) => response.Responses.Add(
                new()
                {
                    ResourceType = (sbyte)target.Type,
                    ResourceName = target.Name,
                    ErrorCode = error,
                    ErrorMessage = message,
                }));
        return new Decision(records, response);
    }

    /// <param name="report">Gets the result of each alteration, in their order.</param>
    private static List<IMessage> AlterResources(
        MetadataImage image, List<Alteration> alterations, bool validateOnly, ControllerContext context,
        Action<ConfigResource, ErrorCode, string?> report)
    {
        var records = new List<IMessage>();
        var counts = alterations.CountBy(alteration => alteration.Target).ToDictionary();
        foreach (var (target, changes) in alterations)
        {
            if (counts[target] > 1)
            {
                report(
                    target,
                    ErrorCode.InvalidRequest,
                    "The request names this resource twice. Put its changes into one entry.");
                continue;
            }

            var (error, message) = AlterResource(image, target, changes, context, validateOnly ? [] : records);
            report(target, error, ErrorText.Clip(message));
        }

        return [.. records, .. DerivePartitionChanges(image, records, context)];
    }

    /// <summary>
    /// The changes of partitions that follow from settings, such as those that decide which replicas may lead.
    /// </summary>
    private static List<IMessage> DerivePartitionChanges(
        MetadataImage image, List<IMessage> records, ControllerContext context)
    {
        var changes = new List<IMessage>();
        if (records.Exists(record => record is ConfigRecord { Name: MinInSyncReplicas.Setting }))
        {
            changes.AddRange(MinInSyncDecisions.DeriveEligibilityChanges(image.With(records), context));
        }

        if (records.Exists(record => record is ConfigRecord { Name: "unclean.leader.election.enable" }))
        {
            changes.AddRange(
                context.CreatePartitionChanges(image.With([.. records, .. changes]), _ => true).ElectMissingLeaders());
        }

        var forked = records.OfType<LogHistoryRecord>()
            .Where(record => ForkDecisions.HasOtherForks(image.TopicsById[record.TopicId], record))
            .ToList();
        if (forked.Count > 0)
        {
            var topics = image.With(changes).TopicsById;
            changes.AddRange(forked.SelectMany(record => ForkDecisions.BeginLeaderEpochs(topics[record.TopicId])));
        }

        return changes;
    }

    private static ConfigResource ToConfigResource(sbyte type, string name) => new((ConfigResourceType)type, name);

    private static (ErrorCode Error, string? Message) AlterResource(
        MetadataImage image,
        ConfigResource target,
        List<Change> changes,
        ControllerContext context,
        List<IMessage> records)
    {
        if (CheckTarget(image, target) is { } error)
        {
            return error;
        }

        if (changes.GroupBy(change => change.Name).FirstOrDefault(group => group.Count() > 1) is { } repeated)
        {
            return (ErrorCode.InvalidRequest, $"The request changes {repeated.Key} twice. Keep one of the changes.");
        }

        if (changes.Find(
            change => change is
            {
                Operation: Operation.Set or Operation.Append
                or Operation.Subtract, Value: null
            }) is { } valueless)
        {
            return (ErrorCode.InvalidRequest, $"Null value not supported for the setting {valueless.Name}.");
        }

        var current = HistorySettings.AddTo(image, target);
        var altered = current.ToBuilder();
        foreach (var change in changes)
        {
            var restriction = CheckMinInSyncChange(image, target, change) ?? CheckCordonChange(image, target, change);
            if (restriction is not null)
            {
                return (ErrorCode.InvalidConfig, restriction);
            }

            if (ApplyChange(target, change, altered) is { } problem)
            {
                // Kafka validates the settings of brokers and client metrics at an earlier stage than those of topics,
                // and with another error code.
                var isEarly = target.Type is ConfigResourceType.Broker or ConfigResourceType.ClientMetrics;
                return (isEarly ? ErrorCode.InvalidRequest : ErrorCode.InvalidConfig, problem);
            }
        }

        ResetToKeyIndexDefaults(changes, altered);
        if (CheckSettingsTogether(image, target, current, altered, context) is { } conflict)
        {
            return (ErrorCode.InvalidConfig, conflict);
        }

        // Checked last, as in Kafka: an invalid setting of an unknown topic is reported as an invalid setting.
        if (target.Type == ConfigResourceType.Topic && image.FindTopic(target.Name) is null)
        {
            return (ErrorCode.UnknownTopicOrPartition, $"The topic '{target.Name}' does not exist.");
        }

        var changedNames = changes.Select(change => change.Name)
            .Where(name => altered.GetValueOrDefault(name) != current.GetValueOrDefault(name))
            .ToLookup(HistorySettings.Contains);
        records.AddRange(changedNames[false].Select(name => new ConfigRecord
        {
            ResourceType = (sbyte)target.Type,
            ResourceName = target.Name,
            Name = name,
            Value = altered.GetValueOrDefault(name),
        }));
        if (changedNames.Contains(true))
        {
            records.Add(HistorySettings.CreateChangeRecord(image.TopicsByName[target.Name], altered));
        }

        return (ErrorCode.None, null);
    }

    /// <summary>
    /// A tool that resets the settings which it does not know must not expose an event store to the brokers' retention.
    /// </summary>
    private static void ResetToKeyIndexDefaults(
        List<Change> changes, ImmutableSortedDictionary<string, string>.Builder altered)
    {
        if (!KeyIndexRules.IsOn(altered))
        {
            return;
        }

        foreach (var reset in changes.Where(change => change.Operation == Operation.Delete))
        {
            if (KeyIndexRules.Defaults.TryGetValue(reset.Name, out var value))
            {
                altered[reset.Name] = value;
            }
        }
    }

    /// <returns>Why the resource cannot have this combination of settings; null if it can.</returns>
    private static string? CheckSettingsTogether(
        MetadataImage image,
        ConfigResource target,
        ImmutableSortedDictionary<string, string> current,
        ImmutableSortedDictionary<string, string>.Builder altered,
        ControllerContext context)
    {
        return target.Type switch
        {
            ConfigResourceType.Topic => ScheduleSettingRules.CheckChange(current, altered)
                ?? TopicSettingRules.CheckTogether(altered)
                ?? TopicSettingRules.CheckTier(current, altered, context.Settings)
                ?? KeyIndexRules.CheckChange(current, altered, image.FindTopic(target.Name)?.Partitions.Length ?? 0),
            ConfigResourceType.Group => GroupSettingRules.Check(altered, context.Settings),
            ConfigResourceType.ClientMetrics => MetricsSubscription.Check(altered),
            _ => null,
        };
    }

    /// <summary>
    /// With eligible leader replicas, all brokers must use the same min.insync.replicas; see
    /// <see cref="UpdateFeaturesDecision"/>.
    /// </summary>
    private static string? CheckMinInSyncChange(MetadataImage image, ConfigResource target, Change change)
    {
        var isOfOneBroker = target.Type == ConfigResourceType.Broker && target != ConfigResource.AllBrokers;
        return isOfOneBroker && change.Name == MinInSyncReplicas.Setting && Features.KeepsEligibleLeaders(image)
            ? "With eligible leader replicas, all brokers share one min.insync.replicas. Set it for the cluster or a topic."
            : null;
    }

    /// <summary>
    /// Refuses the setting at a metadata.version at which the controller ignores cordoned directories.
    /// </summary>
    private static string? CheckCordonChange(MetadataImage image, ConfigResource target, Change change) =>
        target.Type == ConfigResourceType.Broker
        && change is { Name: CordonedLogDirs.Setting, Operation: not Operation.Delete }
        && !Features.CordonsDirectories(image)
            ? $"{CordonedLogDirs.Setting} cannot be set below level {Features.CordonedDirectoriesVersion} of {Features.MetadataVersionName}."
            : null;

    private static (ErrorCode, string)? CheckTarget(MetadataImage image, ConfigResource target) => target.Type switch
    {
        ConfigResourceType.Topic when !TopicNames.TryValidate(target.Name, out var problem) =>
            (ErrorCode.InvalidTopicException, problem),
        ConfigResourceType.Topic => null,
        ConfigResourceType.Group when target.Name.Length == 0 => (ErrorCode.InvalidRequest,
            "The request names no group. Groups have no shared default settings."),
        ConfigResourceType.Group => null,
        ConfigResourceType.ClientMetrics when target.Name.Length == 0 =>
            (ErrorCode.InvalidRequest, "A subscription needs a name."),
        ConfigResourceType.ClientMetrics => null,
        ConfigResourceType.Broker when target.Name.Length == 0 => null,
        ConfigResourceType.Broker
            when !int.TryParse(target.Name, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                || !image.Brokers.ContainsKey(id) =>
            (ErrorCode.BrokerIdNotRegistered, $"No broker with id {target.Name} is registered."),
        ConfigResourceType.Broker => null,
        _ => (ErrorCode.InvalidRequest, $"Unsupported config resource type {(sbyte)target.Type}."),
    };

    private static string? ApplyChange(
        ConfigResource target, Change change, ImmutableSortedDictionary<string, string>.Builder altered)
    {
        if (change.Operation == Operation.Delete)
        {
            altered.Remove(change.Name);
            return null;
        }

        var table = target.Type switch
        {
            ConfigResourceType.Topic => SettingTable.Topic,
            ConfigResourceType.Group => SettingTable.Group,
            ConfigResourceType.ClientMetrics => SettingTable.ClientMetrics,
            _ => SettingTable.Broker,
        };
        var known = table == SettingTable.Broker ? DynamicBrokerSettings.Find(change.Name) : table.Find(change.Name);
        if (known is not { } definition)
        {
            var hint = target.Type == ConfigResourceType.Broker
                && change.Name.StartsWith("milena.", StringComparison.Ordinal)
                ? ". A node reads its milena.* settings from its configuration when it starts."
                : table.Suggest(change.Name);
            return $"Unknown {target.Type.ToString().ToLowerInvariant()} config name: {change.Name}{hint}";
        }

        if (target.Type == ConfigResourceType.Broker && !DynamicBrokerSettings.Contains(change.Name))
        {
            if (DynamicBrokerSettings.NeedsListenerPrefix(change.Name))
            {
                return $"Cannot update the setting {change.Name} for all listeners: set listener.name.NAME.{change.Name}.";
            }

            return $"Cannot update the setting {change.Name} of a running broker: set it in the configuration and restart.";
        }

        if (target == ConfigResource.AllBrokers && DynamicBrokerSettings.IsOfOneBroker(change.Name))
        {
            return $"Cannot update the setting {change.Name} for all brokers: each broker has its own value. Name a broker by its id.";
        }

        if (target.Type == ConfigResourceType.Broker
            && target != ConfigResource.AllBrokers
            && DynamicBrokerSettings.IsOfAllBrokers(change.Name))
        {
            return $"Cannot update the setting {change.Name} for one broker: all brokers share its value. Set it as the cluster's default.";
        }

        var value = change.Value;
        if (change.Operation is Operation.Append or Operation.Subtract)
        {
            if (definition.Type != SettingType.List)
            {
                return $"{change.Operation.ToString().ToUpperInvariant()} works on lists, and {change.Name} is none. Use SET.";
            }

            if (change.Operation == Operation.Append && value!.Split(',').Any(string.IsNullOrWhiteSpace))
            {
                return $"An empty member cannot be appended to {change.Name}.";
            }

            var existing = SettingDefinition.SplitList(
                altered.GetValueOrDefault(change.Name) ?? definition.Default ?? "");
            var given = SettingDefinition.SplitList(value ?? "");
            value = string.Join(
                ',', change.Operation == Operation.Append ? existing.Union(given) : existing.Except(given));
        }
        else if (change.Operation != Operation.Set)
        {
            return $"Unknown operation {(sbyte)change.Operation} on {change.Name}.";
        }

        var problem = target.Type == ConfigResourceType.Topic
            ? TopicSettingRules.Check(change.Name, value)
            : definition.Check(value);
        if (problem is null)
        {
            altered[change.Name] = definition.ToStored(value!);
        }

        return problem;
    }
}
