using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Settings;

namespace Milena.Broker.Handlers;

/// <summary>Describes the settings of a topic, a broker, its loggers, a group or client metrics, with the source and synonyms of each.</summary>
public sealed class DescribeConfigsHandler(BrokerContext broker) : ApiHandler<DescribeConfigsRequest>(
    ApiKey.DescribeConfigs, new(1, 4),
    [
        new(Operation.DescribeConfigs, ResourceType.Cluster),
        new(Operation.DescribeConfigs, ResourceType.Topic),
        new(Operation.DescribeConfigs, ResourceType.Group),
        new(Operation.Describe, ResourceType.Topic),
    ])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, DescribeConfigsRequest request)
    {
        var response = new DescribeConfigsResponse
        {
            Results = [.. request.Resources.Select(resource => Describe(context, resource, request))]
        };
        await ReportConfigs.AddAsync(broker, context, request, response);
        return response;
    }

    private DescribeConfigsResponse.DescribeConfigsResult Describe(
        RequestContext context, DescribeConfigsRequest.DescribeConfigsResource resource, DescribeConfigsRequest request)
    {
        var result = new DescribeConfigsResponse.DescribeConfigsResult { ResourceType = resource.ResourceType, ResourceName = resource.ResourceName };

        // A sink needs the forks to tell records apart, and may have no other right than to read them. So may a producer of schedules.
        var isForClients =
            resource is { ResourceType: (sbyte)ConfigResourceType.Topic, ConfigurationKeys: [TopicForks.Setting or Schedules.TargetSetting] };
        var operation = isForClients ? Operation.Describe : Operation.DescribeConfigs;
        var rejection = context.Check(operation, ConfigAccess.ResourceOf(resource.ResourceType, resource.ResourceName));
        if (rejection != ErrorCode.None)
        {
            (result.ErrorCode, result.ErrorMessage) = (rejection, RequestAuthorization.Explain(rejection));
            return result;
        }

        var target = new ConfigResource((ConfigResourceType)resource.ResourceType, resource.ResourceName);
        var (error, message) = Check(target);
        if (error != ErrorCode.None)
        {
            result.ErrorCode = error;
            result.ErrorMessage = message;
            return result;
        }

        var image = broker.Image;
        var configs = target switch
        {
            { Type: ConfigResourceType.Group } => SettingTable.Group.All.Select(definition => broker.Configs.Group(image, target.Name, definition)),
            { Type: ConfigResourceType.Topic } => SettingTable.Topic.All.Select(definition => broker.Configs.Topic(image, target.Name, definition)),
            { Type: ConfigResourceType.ClientMetrics } =>
                SettingTable.ClientMetrics.All.Select(definition => broker.Configs.ClientMetrics(image, target.Name, definition)),
            { Type: ConfigResourceType.BrokerLogger } => LoggerConfigs.Describe(broker.LogLevels!),
            { Name: "" } => image.ConfigOf(ConfigResource.AllBrokers).Select(config => DefaultOfAllBrokers(config.Key, config.Value)),
            _ => SettingTable.Broker.All.Concat(Temporary(image, target))
                .Select(definition => broker.Configs.Broker(image, definition))
                .Concat(LeftTierStoreOf(broker)),
        };
        result.Configs.AddRange(configs
            .Where(config => resource.ConfigurationKeys is null or []
                ? !config.Definition.IsBeyondKafka
                    || (config.Source != ConfigSource.Default && !TopicSettingRules.Unlisted.Contains(config.Definition.Name))
                : resource.ConfigurationKeys.Contains(config.Definition.Name))
            .OrderBy(config => config.Definition.Name, StringComparer.Ordinal)
            .Select(config => Describe(config, target.Type, request)));
        return result;
    }

    private (ErrorCode Error, string? Message) Check(ConfigResource target) => target.Type switch
    {
        ConfigResourceType.Topic when !TopicNames.TryValidate(target.Name, out var wrong) => (ErrorCode.InvalidTopicException, wrong),
        ConfigResourceType.Topic when broker.Image.FindTopic(target.Name) is null =>
            (ErrorCode.UnknownTopicOrPartition, $"The topic '{target.Name}' does not exist."),
        ConfigResourceType.Topic => (ErrorCode.None, null),
        ConfigResourceType.Group when target.Name.Length == 0 => (ErrorCode.InvalidRequest,
            "The request names no group. Groups have no shared default settings."),
        ConfigResourceType.Group => (ErrorCode.None, null),
        ConfigResourceType.ClientMetrics when target.Name.Length == 0 => (ErrorCode.InvalidRequest, "A subscription needs a name."),
        ConfigResourceType.ClientMetrics => (ErrorCode.None, null),
        ConfigResourceType.Broker when target.Name.Length == 0 => (ErrorCode.None, null),
        ConfigResourceType.Broker when target.Name == broker.BrokerId.ToString(CultureInfo.InvariantCulture) => (ErrorCode.None, null),
        ConfigResourceType.Broker => (ErrorCode.InvalidRequest,
            $"This is broker {broker.BrokerId}, and the request names '{target.Name}'. Ask that broker, or give an empty name for the defaults of "
                + "all."),
        ConfigResourceType.BrokerLogger => LoggerConfigs.Check(broker, target.Name),
        _ => (ErrorCode.InvalidRequest, $"Unsupported resource type: {(sbyte)target.Type}"),
    };

    private static IEnumerable<SettingDefinition> Temporary(MetadataImage image, ConfigResource target) =>
        image.ConfigOf(target).Keys.Union(image.ConfigOf(ConfigResource.AllBrokers).Keys)
            .Where(DynamicBrokerSettings.IsTemporary)
            .Select(name => DynamicBrokerSettings.Find(name)!);

    /// <summary>Reported only to clients that ask for it by name, like all defaults that Kafka does not have.</summary>
    private static IEnumerable<ResolvedConfig> LeftTierStoreOf(BrokerContext broker) => broker.LeftTierStore() is not { } place ? []
        : [new ResolvedConfig(new SettingDefinition(LeftTierStore.Setting, SettingType.String, null, "", []), place, ConfigSource.Default, [])];

    /// <summary>A setting that only a later version knows is reported as a secret, which it may be.</summary>
    private static ResolvedConfig DefaultOfAllBrokers(string name, string value) => new(
        DynamicBrokerSettings.Find(name) ?? new SettingDefinition(name, SettingType.Password, null, "", []),
        value,
        ConfigSource.DynamicDefaultBroker,
        [new ConfigSynonym(name, value, ConfigSource.DynamicDefaultBroker)]);

    private static DescribeConfigsResponse.DescribeConfigsResourceResult Describe(
        ResolvedConfig config, ConfigResourceType type, DescribeConfigsRequest request)
    {
        var name = config.Definition.Name;
        var isDynamic = DynamicBrokerSettings.Contains(name) || DynamicBrokerSettings.NeedsListenerPrefix(name);
        var secret = config.Definition.IsSensitive;
        string? Display(string? value) => secret || value is null ? null : config.Definition.Spell(value);
        return new()
        {
            Name = name,
            Value = Display(config.Value),
            ReadOnly = type == ConfigResourceType.Broker && !isDynamic,
            ConfigSource = (sbyte)config.Source,
            IsSensitive = secret,
            ConfigType = (sbyte)config.Definition.Type,
            Documentation = request.IncludeDocumentation ? DocumentationOf(config, type) : null,
            Synonyms = request.IncludeSynonyms
                ? [.. config.Synonyms.Select(synonym => new DescribeConfigsResponse.DescribeConfigsSynonym
                {
                    Name = synonym.Name,
                    Value = Display(synonym.Value),
                    Source = (sbyte)synonym.Source,
                })]
                : [],
        };
    }

    /// <summary>If a value has no effect, the text says only that: <c>milena config set</c> takes its beginning for a warning.</summary>
    private static string? DocumentationOf(ResolvedConfig config, ConfigResourceType type)
    {
        string? Find(SettingTable table) => SettingDescriptions.Find(table, config.Definition.Name)?.ToString();
        return type switch
        {
            ConfigResourceType.Broker => config.NoEffectReason ?? Find(SettingTable.Broker),
            ConfigResourceType.Topic => Find(SettingTable.Topic),
            ConfigResourceType.Group => Find(SettingTable.Group),
            ConfigResourceType.ClientMetrics => Find(SettingTable.ClientMetrics),
            _ => null,
        };
    }
}

/// <summary>Lists the configurable resources: existing topics and brokers, and groups and client metrics that have settings (KIP-1142).</summary>
public sealed class ListConfigResourcesHandler(BrokerContext broker) : GuardedApiHandler<ListConfigResourcesRequest>(
    ApiKey.ListConfigResources, new(0, 1), [new(Operation.DescribeConfigs, ResourceType.Cluster)])
{
    /// <summary>Earlier versions list only client metrics (KIP-714).</summary>
    private const short TypesVersion = 1;

    private static readonly ConfigResourceType[] Types =
        [
            ConfigResourceType.Topic,
            ConfigResourceType.Broker,
            ConfigResourceType.BrokerLogger,
            ConfigResourceType.ClientMetrics,
            ConfigResourceType.Group
        ];

    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ListConfigResourcesRequest request)
    {
        var wanted = context.ApiVersion < TypesVersion ? [ConfigResourceType.ClientMetrics]
            : request.ResourceTypes.Count == 0 ? Types
            : [.. request.ResourceTypes.Select(type => (ConfigResourceType)type).Distinct()];
        if (wanted.Except(Types).Any())
        {
            return ResponseTo(new ListConfigResourcesResponse { ErrorCode = ErrorCode.UnsupportedVersion });
        }

        var image = broker.Image;
        var listener = context.Connection.ListenerName;
        return ResponseTo(new ListConfigResourcesResponse
        {
            ConfigResources = [.. wanted.SelectMany(type => NamesOf(image, type, listener).Select(name =>
                new ListConfigResourcesResponse.ConfigResource { ResourceName = name, ResourceType = (sbyte)type }))],
        });
    }

    protected override IResponseMessage Reject(ListConfigResourcesRequest request, short version, ErrorCode error) =>
        new ListConfigResourcesResponse { ErrorCode = error };

    private static IEnumerable<string> NamesOf(MetadataImage image, ConfigResourceType type, string listener) => type switch
    {
        ConfigResourceType.Topic => image.TopicsByName.Keys,
        ConfigResourceType.Broker or ConfigResourceType.BrokerLogger =>
            image.Brokers.Values.Where(registration => !registration.Fenced && registration.EndPoint(listener) is not null)
                .Select(registration => registration.Id.ToString(CultureInfo.InvariantCulture)),
        _ => image.Configs.Keys.Where(resource => resource.Type == type).Select(resource => resource.Name),
    };
}

/// <summary>Alters settings one by one, through the controller (KIP-339). The broker alters its log levels by itself.</summary>
public sealed class IncrementalAlterConfigsHandler(BrokerContext broker) : ApiHandler<IncrementalAlterConfigsRequest>(
    ApiKey.IncrementalAlterConfigs, new(0, 1), ConfigAccess.AlterPermissions)
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, IncrementalAlterConfigsRequest request)
    {
        var localResults = request.Resources.ConvertAll(resource => RespondLocally(context, resource, request.ValidateOnly));
        var forwarded = new IncrementalAlterConfigsRequest
        {
            Resources = [.. request.Resources.Where((_, index) => localResults[index] is null)],
            ValidateOnly = request.ValidateOnly
        };
        if (forwarded.Resources.Count == 0)
        {
            // Log levels must change without a controller too: its absence may be what the operator looks into.
            return new IncrementalAlterConfigsResponse { Responses = CordonChecks.Merge(localResults, []) };
        }

        var (response, error) = await ControllerCalls.RequestAsync(broker, forwarded, timeoutMs: 0);
        return new IncrementalAlterConfigsResponse
        {
            Responses = CordonChecks.Merge(localResults, response?.Responses ?? forwarded.Resources.ConvertAll(resource => Result(resource, error)))
        };
    }

    /// <returns>Null if the controller decides.</returns>
    private IncrementalAlterConfigsResponse.AlterConfigsResourceResponse? RespondLocally(
        RequestContext context, IncrementalAlterConfigsRequest.AlterConfigsResource resource, bool validateOnly)
    {
        var rejection = context.Check(Operation.AlterConfigs, ConfigAccess.ResourceOf(resource.ResourceType, resource.ResourceName));
        if (rejection != ErrorCode.None)
        {
            return Result(resource, rejection, RequestAuthorization.Explain(rejection));
        }

        if ((ConfigResourceType)resource.ResourceType == ConfigResourceType.BrokerLogger)
        {
            var (error, message) = LoggerConfigs.Alter(broker, resource, validateOnly);
            return Result(resource, error, message);
        }

        var reason = resource.Configs
            .Where(config => config.Name == CordonedLogDirs.Setting)
            .Select(config => CordonChecks.Validate(broker, resource.ResourceType, resource.ResourceName, config.ConfigOperation, config.Value))
            .FirstOrDefault(reason => reason is not null) ?? BrokerSettingChecks.Check(broker, context, resource);
        return reason is null ? null : Result(resource, ErrorCode.InvalidRequest, reason);
    }

    private static IncrementalAlterConfigsResponse.AlterConfigsResourceResponse Result(
        IncrementalAlterConfigsRequest.AlterConfigsResource resource, ErrorCode error, string? reason = null) => new()
        {
            ResourceType = resource.ResourceType,
            ResourceName = resource.ResourceName,
            ErrorCode = error,
            ErrorMessage = ErrorText.Clip(reason),
        };
}

/// <summary>Replaces all settings of a resource, through the controller; the older form, which Kafka has deprecated but serves.</summary>
public sealed class AlterConfigsHandler(BrokerContext broker) : ApiHandler<AlterConfigsRequest>(
    ApiKey.AlterConfigs, new(0, 2), ConfigAccess.AlterPermissions)
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, AlterConfigsRequest request)
    {
        var rejected = request.Resources.ConvertAll(resource => Validate(context, resource));
        var forwarded = new AlterConfigsRequest
        {
            Resources = [.. request.Resources.Where((_, index) => rejected[index] is null)],
            ValidateOnly = request.ValidateOnly
        };
        var (response, error) = await ControllerCalls.RequestAsync(broker, forwarded, timeoutMs: 0);
        return new AlterConfigsResponse
        {
            Responses = CordonChecks.Merge(rejected, response?.Responses ?? forwarded.Resources.ConvertAll(resource => Result(resource, error)))
        };
    }

    /// <returns>Null if the controller decides.</returns>
    private AlterConfigsResponse.AlterConfigsResourceResponse? Validate(RequestContext context, AlterConfigsRequest.AlterConfigsResource resource)
    {
        var rejection = context.Check(Operation.AlterConfigs, ConfigAccess.ResourceOf(resource.ResourceType, resource.ResourceName));
        if (rejection != ErrorCode.None)
        {
            return Result(resource, rejection, RequestAuthorization.Explain(rejection));
        }

        var message = resource.Configs
            .Where(config => config.Name == CordonedLogDirs.Setting)
            .Select(config => CordonChecks.Validate(broker, resource.ResourceType, resource.ResourceName, CordonChecks.Set, config.Value))
            .Append(BrokerSettingChecks.Check(broker, context, resource))
            .FirstOrDefault(message => message is not null);
        return message is null ? null : Result(resource, ErrorCode.InvalidRequest, message);
    }

    private static AlterConfigsResponse.AlterConfigsResourceResponse Result(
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

    /// <summary>Topics and groups have their own permissions. Brokers, their loggers and client metrics need a permission on the cluster.</summary>
    public static Resource ResourceOf(sbyte type, string name) => (ConfigResourceType)type switch
    {
        ConfigResourceType.Topic => Resource.Topic(name),
        ConfigResourceType.Group => Resource.Group(name),
        _ => Resource.Cluster,
    };
}
