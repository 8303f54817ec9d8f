using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Protocol.Migrations;
using Milena.Security;
using Milena.Settings;

namespace Milena.Broker.Handlers;

/// <summary>
/// Describes the settings of a topic, a broker, its loggers, a group or client metrics, with the source and synonyms of
/// each.
/// </summary>
public sealed class DescribeConfigsHandler(BrokerContext broker) : ApiHandler<DescribeConfigsRequest>(
    ApiKey.DescribeConfigs, new(1, 4),
    [
        new(Operation.DescribeConfigs, ResourceType.Cluster),
        new(Operation.DescribeConfigs, ResourceType.Topic),
        new(Operation.DescribeConfigs, ResourceType.Group),
        new(Operation.Describe, ResourceType.Topic),
    ])
{
    private readonly DescribeReportHandler _reports = new(broker);

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeConfigsRequest request)
    {
        var response = new DescribeConfigsResponse
        {
            Results = [.. request.Resources.Select(resource => DescribeResource(context, resource, request))]
        };
        await Release05Reports.AddSettingsAsync(request, response, report => _reports.RespondAsync(context, report));
        return response;
    }

    private DescribeConfigsResponse.DescribeConfigsResult DescribeResource(
        RequestContext context, DescribeConfigsRequest.DescribeConfigsResource resource, DescribeConfigsRequest request)
    {
        var result = new DescribeConfigsResponse.DescribeConfigsResult
        {
            ResourceType = resource.ResourceType,
            ResourceName = resource.ResourceName,
        };

        // Users read a topic's forks and log id, producers of delayed records its schedule target, and
        // services its Standby. They may lack DescribeConfigs, so Describe suffices to request one of these settings.
        var isTopic = resource.ResourceType == (sbyte)ConfigResourceType.Topic;
        var requestsClientSetting = resource.ConfigurationKeys
            is [TopicForks.Setting or LogHistory.IdSetting or Schedules.TargetSetting or Standby.Setting];
        var operation = isTopic && requestsClientSetting ? Operation.Describe : Operation.DescribeConfigs;
        var rejection = Release05Reports.AsksForServices(resource)
            ? ErrorCode.None
            : context.Check(operation, ConfigAccess.ResourceOf(resource.ResourceType, resource.ResourceName));
        if (rejection != ErrorCode.None)
        {
            result.ErrorCode = rejection;
            result.ErrorMessage = RequestAuthorization.Explain(rejection);
            return result;
        }

        var target = new ConfigResource((ConfigResourceType)resource.ResourceType, resource.ResourceName);
        var (error, message) = ValidateResource(target);
        if (error != ErrorCode.None)
        {
            result.ErrorCode = error;
            result.ErrorMessage = message;
            return result;
        }

        var configs = ResolveConfigs(target)
            .Where(config => IsRequested(config, resource.ConfigurationKeys))
            .OrderBy(config => config.Definition.Name, StringComparer.Ordinal);
        result.Configs.AddRange(configs.Select(config => DescribeConfig(config, target.Type, request)));
        return result;
    }

    private IEnumerable<ResolvedConfig> ResolveConfigs(ConfigResource target)
    {
        var image = broker.Image;
        return target switch
        {
            { Type: ConfigResourceType.Group } =>
                SettingTable.Group.All.Select(definition => broker.Configs.Group(image, target.Name, definition)),
            { Type: ConfigResourceType.Topic } =>
                SettingTable.Topic.All.Select(definition => ResolveTopicConfig(image, target.Name, definition)),
            { Type: ConfigResourceType.ClientMetrics } =>
                SettingTable.ClientMetrics.All.Select(
                    definition => broker.Configs.ClientMetrics(image, target.Name, definition)),
            { Type: ConfigResourceType.BrokerLogger } => LoggerConfigs.Describe(broker.LogLevels!),
            { Name: "" } => image.ConfigOf(ConfigResource.AllBrokers)
                .Select(config => ResolveClusterDefault(config.Key, config.Value)),
            _ => SettingTable.Broker.All.Concat(GetTemporarySettings(image, target))
                .Select(definition => broker.Configs.Broker(image, definition))
                .Concat(DescribeReleaseLevels(image)),
        };
    }

    private ResolvedConfig ResolveTopicConfig(MetadataImage image, string topic, SettingDefinition definition)
    {
        var config = broker.Configs.Topic(image, topic, definition);
        if (definition.Name == Standby.Setting)
        {
            return config with { Value = broker.ActiveSite.ResolveSetting(topic) };
        }

        return config;
    }

    private static bool IsRequested(ResolvedConfig config, List<string>? requestedNames)
    {
        var definition = config.Definition;
        if (requestedNames is { Count: > 0 })
        {
            return requestedNames.Contains(definition.Name);
        }

        if (!definition.IsBeyondKafka)
        {
            return true;
        }

        return config.Source != ConfigSource.Default && !TopicSettingRules.Unlisted.Contains(definition.Name);
    }

    private (ErrorCode Error, string? Message) ValidateResource(ConfigResource target) => target.Type switch
    {
        ConfigResourceType.Topic => ValidateTopicName(target.Name),
        ConfigResourceType.Broker => ValidateBrokerName(target.Name),
        ConfigResourceType.BrokerLogger => LoggerConfigs.Check(broker, target.Name),
        ConfigResourceType.Group when target.Name.Length == 0 =>
            (ErrorCode.InvalidRequest, "The request names no group. Groups have no shared default settings."),
        ConfigResourceType.ClientMetrics when target.Name.Length == 0 =>
            (ErrorCode.InvalidRequest, "A subscription needs a name."),
        ConfigResourceType.Group or ConfigResourceType.ClientMetrics => (ErrorCode.None, null),
        _ => (ErrorCode.InvalidRequest, $"Unsupported resource type: {(sbyte)target.Type}"),
    };

    private (ErrorCode Error, string? Message) ValidateTopicName(string name)
    {
        if (!TopicNames.TryValidate(name, out var problem))
        {
            return (ErrorCode.InvalidTopicException, problem);
        }

        if (broker.Image.FindTopic(name) is null)
        {
            return (ErrorCode.UnknownTopicOrPartition, $"The topic '{name}' does not exist.");
        }

        return (ErrorCode.None, null);
    }

    private (ErrorCode Error, string? Message) ValidateBrokerName(string name)
    {
        if (name.Length == 0 || name == broker.BrokerId.ToString(CultureInfo.InvariantCulture))
        {
            return (ErrorCode.None, null);
        }

        var message = $"This is broker {broker.BrokerId}, and the request names '{name}'. "
            + "Ask that broker, or give an empty name for the defaults of all.";
        return (ErrorCode.InvalidRequest, message);
    }

    private static IEnumerable<SettingDefinition> GetTemporarySettings(MetadataImage image, ConfigResource target) =>
        image.ConfigOf(target).Keys.Union(image.ConfigOf(ConfigResource.AllBrokers).Keys)
            .Where(DynamicBrokerSettings.IsTemporary)
            .Select(name => DynamicBrokerSettings.Find(name)!);

    private static IEnumerable<ResolvedConfig> DescribeReleaseLevels(MetadataImage image)
    {
        var clusterLevel = ReleaseFeatures.GetClusterLevel(image).ToString(CultureInfo.InvariantCulture);
        var brokerLevels = image.Brokers.Values.Select(other => (other.Id, ReleaseFeatures.GetBrokerLevel(other)));
        return
        [
            DescribeState(ReleaseLevels.Feature, clusterLevel),
            DescribeState(ReleaseLevels.BrokersSetting, ReleaseLevels.FormatBrokerLevels(brokerLevels)),
        ];
    }

    /// <summary>A read-only setting. Its source is Default, so it is returned only if requested by name.</summary>
    private static ResolvedConfig DescribeState(string name, string value)
    {
        var definition = new SettingDefinition(name, SettingType.String, Default: null, Valid: "", BrokerSynonyms: []);
        return new ResolvedConfig(definition, value, ConfigSource.Default, []);
    }

    /// <summary>An unknown setting, written by a newer version, is treated as a password in case it is one.</summary>
    private static ResolvedConfig ResolveClusterDefault(string name, string value) => new(
        DynamicBrokerSettings.Find(name)
            ?? new SettingDefinition(name, SettingType.Password, Default: null, Valid: "", BrokerSynonyms: []),
        value,
        ConfigSource.DynamicDefaultBroker,
        [new ConfigSynonym(name, value, ConfigSource.DynamicDefaultBroker)]);

    private static DescribeConfigsResponse.DescribeConfigsResourceResult DescribeConfig(
        ResolvedConfig config, ConfigResourceType type, DescribeConfigsRequest request)
    {
        var name = config.Definition.Name;
        var isDynamic = DynamicBrokerSettings.Contains(name) || DynamicBrokerSettings.NeedsListenerPrefix(name);
        var result = new DescribeConfigsResponse.DescribeConfigsResourceResult
        {
            Name = name,
            Value = FormatValue(config.Definition, config.Value),
            ReadOnly = type == ConfigResourceType.Broker && !isDynamic,
            ConfigSource = (sbyte)config.Source,
            IsSensitive = config.Definition.IsSensitive,
            ConfigType = (sbyte)config.Definition.Type,
            Documentation = request.IncludeDocumentation ? FindDocumentation(config, type) : null,
            Synonyms = [],
        };
        if (request.IncludeSynonyms)
        {
            foreach (var synonym in config.Synonyms)
            {
                var value = FormatValue(config.Definition, synonym.Value);
                result.Synonyms.Add(new() { Name = synonym.Name, Value = value, Source = (sbyte)synonym.Source });
            }
        }

        return result;
    }

    private static string? FormatValue(SettingDefinition definition, string? value) =>
        definition.IsSensitive || value is null ? null : definition.Spell(value);

    /// <summary>
    /// Returns a setting's description or, if the setting has no effect, only the reason for that.
    /// <c>milena config set</c> recognizes the start of the reason and shows it as a warning.
    /// </summary>
    private static string? FindDocumentation(ResolvedConfig config, ConfigResourceType type)
    {
        string? FindDescription(SettingTable table) =>
            SettingDescriptions.Find(table, config.Definition.Name)?.ToString();
        return type switch
        {
            ConfigResourceType.Broker => config.NoEffectReason ?? FindDescription(SettingTable.Broker),
            ConfigResourceType.Topic => FindDescription(SettingTable.Topic),
            ConfigResourceType.Group => FindDescription(SettingTable.Group),
            ConfigResourceType.ClientMetrics => FindDescription(SettingTable.ClientMetrics),
            _ => null,
        };
    }
}

/// <summary>
/// Lists the configurable resources: existing topics and brokers, and groups and client metrics that have settings
/// (KIP-1142).
/// </summary>
public sealed class ListConfigResourcesHandler(BrokerContext broker) : GuardedApiHandler<ListConfigResourcesRequest>(
    ApiKey.ListConfigResources, new(0, 1), [new(Operation.DescribeConfigs, ResourceType.Cluster)])
{
    /// <summary>Earlier versions list only client metrics (KIP-714).</summary>
    private const short TypesVersion = 1;

    private static readonly ConfigResourceType[] SupportedTypes =
        [
            ConfigResourceType.Topic,
            ConfigResourceType.Broker,
            ConfigResourceType.BrokerLogger,
            ConfigResourceType.ClientMetrics,
            ConfigResourceType.Group
        ];

    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ListConfigResourcesRequest request)
    {
        var requestedTypes = GetRequestedTypes(request, context.ApiVersion);
        if (requestedTypes.Except(SupportedTypes).Any())
        {
            return ResponseTo(new ListConfigResourcesResponse { ErrorCode = ErrorCode.UnsupportedVersion });
        }

        var image = broker.Image;
        var listener = context.Connection.ListenerName;
        var response = new ListConfigResourcesResponse();
        foreach (var type in requestedTypes)
        {
            foreach (var name in ListResourceNames(image, type, listener))
            {
                response.ConfigResources.Add(new() { ResourceName = name, ResourceType = (sbyte)type });
            }
        }

        return ResponseTo(response);
    }

    private static ConfigResourceType[] GetRequestedTypes(ListConfigResourcesRequest request, short version)
    {
        if (version < TypesVersion)
        {
            return [ConfigResourceType.ClientMetrics];
        }

        if (request.ResourceTypes.Count == 0)
        {
            return SupportedTypes;
        }

        return [.. request.ResourceTypes.Select(type => (ConfigResourceType)type).Distinct()];
    }

    protected override IResponseMessage Reject(ListConfigResourcesRequest request, short version, ErrorCode error) =>
        new ListConfigResourcesResponse { ErrorCode = error };

    private static IEnumerable<string> ListResourceNames(
        MetadataImage image, ConfigResourceType type, string listener) => type switch
        {
            ConfigResourceType.Topic => image.TopicsByName.Keys,
            ConfigResourceType.Broker or ConfigResourceType.BrokerLogger =>
                image.Brokers.Values.Where(
                    registration => !registration.Fenced && registration.EndPoint(listener) is not null)
                    .Select(registration => registration.Id.ToString(CultureInfo.InvariantCulture)),
            _ => image.Configs.Keys.Where(resource => resource.Type == type).Select(resource => resource.Name),
        };
}

/// <summary>
/// Alters settings one by one, through the controller (KIP-339). The broker alters its log levels by itself.
/// </summary>
public sealed class IncrementalAlterConfigsHandler(BrokerContext broker) : ApiHandler<IncrementalAlterConfigsRequest>(
    ApiKey.IncrementalAlterConfigs, new(0, 1), ConfigAccess.AlterPermissions)
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, IncrementalAlterConfigsRequest request)
    {
        var localResults = request.Resources.ConvertAll(
            resource => RespondLocally(context, resource, request.ValidateOnly));
        var forwarded = new IncrementalAlterConfigsRequest
        {
            Resources = [.. request.Resources.Where((_, index) => localResults[index] is null)],
            ValidateOnly = request.ValidateOnly
        };
        if (forwarded.Resources.Count == 0)
        {
            // Skip the controller, so that an operator can change log levels while diagnosing a controller outage.
            return new IncrementalAlterConfigsResponse { Responses = CordonChecks.Merge(localResults, []) };
        }

        var (response, error) = await ControllerCalls.RequestAsync(broker, forwarded, timeoutMs: 0);
        var forwardedResults = response?.Responses
            ?? forwarded.Resources.ConvertAll(resource => CreateResourceResult(resource, error));
        return new IncrementalAlterConfigsResponse { Responses = CordonChecks.Merge(localResults, forwardedResults) };
    }

    /// <returns>The result, or null if the resource must be forwarded to the controller.</returns>
    private IncrementalAlterConfigsResponse.AlterConfigsResourceResponse? RespondLocally(
        RequestContext context, IncrementalAlterConfigsRequest.AlterConfigsResource resource, bool validateOnly)
    {
        var rejection = context.Check(
            Operation.AlterConfigs, ConfigAccess.ResourceOf(resource.ResourceType, resource.ResourceName));
        if (rejection != ErrorCode.None)
        {
            return CreateResourceResult(resource, rejection, RequestAuthorization.Explain(rejection));
        }

        if (!SignedLogAccess.Allows(context, resource.ResourceName, resource.Configs.Select(config => config.Name)))
        {
            return CreateResourceResult(resource, ErrorCode.ClusterAuthorizationFailed, SignedLogAccess.Error);
        }

        if ((ConfigResourceType)resource.ResourceType == ConfigResourceType.BrokerLogger)
        {
            var (error, message) = LoggerConfigs.Alter(broker, resource, validateOnly);
            return CreateResourceResult(resource, error, message);
        }

        var reason = resource.Configs
            .Where(config => config.Name == CordonedLogDirs.Setting)
            .Select(
                config => CordonChecks.Validate(
                    broker, resource.ResourceType, resource.ResourceName, config.ConfigOperation, config.Value))
            .FirstOrDefault(cordonError => cordonError is not null);
        reason ??= BrokerSettingChecks.Check(broker, context, resource);
        return reason is null ? null : CreateResourceResult(resource, ErrorCode.InvalidRequest, reason);
    }

    private static IncrementalAlterConfigsResponse.AlterConfigsResourceResponse CreateResourceResult(
        IncrementalAlterConfigsRequest.AlterConfigsResource resource, ErrorCode error, string? reason = null) => new()
        {
            ResourceType = resource.ResourceType,
            ResourceName = resource.ResourceName,
            ErrorCode = error,
            ErrorMessage = ErrorText.Clip(reason),
        };
}

/// <summary>
/// Replaces all settings of a resource, through the controller; the older form, which Kafka has deprecated but serves.
/// </summary>
public sealed class AlterConfigsHandler(BrokerContext broker) : ApiHandler<AlterConfigsRequest>(
    ApiKey.AlterConfigs, new(0, 2), ConfigAccess.AlterPermissions)
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, AlterConfigsRequest request)
    {
        var rejected = request.Resources.ConvertAll(resource => ValidateResource(context, resource));
        var forwarded = new AlterConfigsRequest
        {
            Resources = [.. request.Resources.Where((_, index) => rejected[index] is null)],
            ValidateOnly = request.ValidateOnly
        };
        var (response, error) = await ControllerCalls.RequestAsync(broker, forwarded, timeoutMs: 0);
        var forwardedResults = response?.Responses
            ?? forwarded.Resources.ConvertAll(resource => CreateResourceResult(resource, error));
        return new AlterConfigsResponse { Responses = CordonChecks.Merge(rejected, forwardedResults) };
    }

    /// <returns>An error result, or null if the resource may be forwarded to the controller.</returns>
    private AlterConfigsResponse.AlterConfigsResourceResponse? ValidateResource(
        RequestContext context, AlterConfigsRequest.AlterConfigsResource resource)
    {
        var rejection = context.Check(
            Operation.AlterConfigs, ConfigAccess.ResourceOf(resource.ResourceType, resource.ResourceName));
        if (rejection != ErrorCode.None)
        {
            return CreateResourceResult(resource, rejection, RequestAuthorization.Explain(rejection));
        }

        if (!SignedLogAccess.Allows(context, resource.ResourceName, resource.Configs.Select(config => config.Name)))
        {
            return CreateResourceResult(resource, ErrorCode.ClusterAuthorizationFailed, SignedLogAccess.Error);
        }

        var settingError = BrokerSettingChecks.Check(broker, context, resource);
        var cordonError = resource.Configs
            .Where(config => config.Name == CordonedLogDirs.Setting)
            .Select(
                config => CordonChecks.Validate(
                    broker, resource.ResourceType, resource.ResourceName, CordonChecks.Set, config.Value))
            .FirstOrDefault(error => error is not null);
        var message = cordonError ?? settingError;
        return message is null ? null : CreateResourceResult(resource, ErrorCode.InvalidRequest, message);
    }

    private static AlterConfigsResponse.AlterConfigsResourceResponse CreateResourceResult(
        AlterConfigsRequest.AlterConfigsResource resource, ErrorCode error, string? reason = null) => new()
        {
            ResourceType = resource.ResourceType,
            ResourceName = resource.ResourceName,
            ErrorCode = error,
            ErrorMessage = ErrorText.Clip(reason),
        };
}

/// <summary>Maps a config resource to the resource on which a client needs the permission.</summary>
internal static class ConfigAccess
{
    public static readonly IReadOnlyList<Permission> AlterPermissions =
    [
        new(Operation.AlterConfigs, ResourceType.Cluster),
        new(Operation.AlterConfigs, ResourceType.Topic),
        new(Operation.AlterConfigs, ResourceType.Group),
    ];

    /// <summary>
    /// Topics and groups have their own permissions. Brokers, their loggers and client metrics need a permission on the
    /// cluster.
    /// </summary>
    public static Resource ResourceOf(sbyte type, string name) => (ConfigResourceType)type switch
    {
        ConfigResourceType.Topic => Resource.Topic(name),
        ConfigResourceType.Group => Resource.Group(name),
        _ => Resource.Cluster,
    };
}
