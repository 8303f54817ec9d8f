using Milena.Model;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3.Administration;

/// <summary>Shows and changes the settings of topics, of single brokers, and of all brokers.</summary>
internal static class ConfigEndpoints
{
    public static void Map(ClusterRoutes routes)
    {
        MapOwnerRoutes(
            routes, "/topics/{topic_name}/configs", "a topic", request => ConfigOwner.Topic(request, request.Topic));
        MapOwnerRoutes(
            routes,
            "/brokers/{broker_id}/configs",
            "a broker",
            request => ConfigOwner.Broker(request, request.GetPathNumber("broker_id")));
        MapOwnerRoutes(routes, "/broker-configs", "all brokers", ConfigOwner.AllBrokers);
        routes.Get(
            "/topics/-/configs",
            ListAllTopicConfigsAsync,
            new RouteDoc("The settings of all topics.") { Response = typeof(Collection<ConfigData>) });
        routes.Get("/brokers/-/configs", ListAllBrokerConfigsAsync,
            new RouteDoc("The settings of each broker.") { Response = typeof(Collection<ConfigData>) });
        routes.Post(
            "/topics/-/configs:alter",
            AlterTopicConfigsAsync,
            new RouteDoc("Changes settings of several topics. The response lists those that failed.")
            {
                Body = typeof(AlterTopicsConfigsRequest),
                Response = typeof(AlterTopicsConfigsResponse),
            });
    }

    private static void MapOwnerRoutes(
        ClusterRoutes routes, string path, string owner, Func<ClusterRequest, ConfigOwner> getOwner)
    {
        routes.Get(
            path,
            request => ListConfigsAsync(request, getOwner(request)),
            new RouteDoc($"The settings of {owner}.") { Response = typeof(Collection<ConfigData>) });
        routes.Post(
            $"{path}:alter",
            request => AlterConfigsAsync(request, getOwner(request)),
            new RouteDoc($"Changes settings of {owner}: all of them, or none.")
            {
                Body = typeof(AlterConfigsRequest),
                Status = 204,
            });
        routes.Get(
            $"{path}/{{name}}", request => GetConfigAsync(request, getOwner(request)),
            new RouteDoc($"A setting of {owner}.") { Response = typeof(ConfigData) });
        routes.Put(
            $"{path}/{{name}}",
            request => SetConfigAsync(request, getOwner(request)),
            new RouteDoc($"Changes a setting of {owner}.") { Body = typeof(UpdateConfigRequest), Status = 204 });
        routes.Delete(
            $"{path}/{{name}}",
            request =>
                ApplyChangesAsync(request, getOwner(request), [ConfigChange.Reset(request.GetPathValue("name"))]),
            new RouteDoc($"Gives a setting of {owner} its default again.") { Status = 204 });
    }

    private static async Task ListConfigsAsync(ClusterRequest request, ConfigOwner owner)
    {
        var configs = await DescribeConfigsAsync(request, [owner]);
        await request.RespondAsync(
            Collection<ConfigData>.Of(owner.Kind, owner.Configs, configs), V3Json.Relaxed.CollectionConfigData);
    }

    private static async Task GetConfigAsync(ClusterRequest request, ConfigOwner owner)
    {
        var name = request.GetPathValue("name");
        var configsByResource = await request.Admin.DescribeConfigsAsync(
            [owner.Resource], [name], includeSynonyms: true, cancellation: request.Cancellation);
        if (!configsByResource[owner.Resource].TryGetValue(name, out var config))
        {
            throw CreateConfigNotFoundError(owner, name);
        }

        await request.RespondAsync(owner.ToData(config), V3Json.Relaxed.ConfigData);
    }

    private static async Task SetConfigAsync(ClusterRequest request, ConfigOwner owner)
    {
        var body = await request.ReadBodyAsync(V3Json.Relaxed.UpdateConfigRequest);
        var name = request.GetPathValue("name");
        var value = body.Value
            ?? throw V3Errors.InvalidPayload("The value is missing. To return to the default, send DELETE.");
        await ApplyChangesAsync(request, owner, [ConfigChange.Set(name, value)]);
    }

    private static async Task AlterConfigsAsync(ClusterRequest request, ConfigOwner owner)
    {
        var body = await request.ReadBodyAsync(V3Json.Relaxed.AlterConfigsRequest);
        await ApplyChangesAsync(request, owner, ParseConfigChanges(body.Data), body.ValidateOnly ?? false);
    }

    private static async Task ApplyChangesAsync(
        ClusterRequest request, ConfigOwner owner, IReadOnlyCollection<ConfigChange> changes, bool validateOnly = false)
    {
        var result = await request.Admin.AlterConfigsAsync(
            new Dictionary<ConfigResource, IReadOnlyCollection<ConfigChange>> { [owner.Resource] = changes },
            validateOnly,
            request.Cancellation);
        if (result.Errors.TryGetValue(owner.Resource, out var error))
        {
            throw await TranslateAlterErrorAsync(request, owner, changes, error);
        }

        await request.RespondNoContentAsync();
    }

    /// <summary>
    /// Reports an unknown setting as "not found", like an unknown topic. The cluster has one error for both unknown
    /// names and bad values.
    /// </summary>
    private static async Task<RejectedException> TranslateAlterErrorAsync(
        ClusterRequest request, ConfigOwner owner, IReadOnlyCollection<ConfigChange> changes, ClientException error)
    {
        if (error.Code == ErrorCode.InvalidConfig && owner.HasAllConfigs)
        {
            var configs = await request.Admin.DescribeConfigsAsync(owner.Resource, request.Cancellation);
            if (changes.FirstOrDefault(change => !configs.ContainsKey(change.Name)) is { } unknown)
            {
                return CreateConfigNotFoundError(owner, unknown.Name);
            }
        }

        return V3Errors.FromClusterError(error);
    }

    private static async Task ListAllTopicConfigsAsync(ClusterRequest request)
    {
        var topics = await request.Admin.ListTopicsAsync(cancellation: request.Cancellation);
        var configs =
            await DescribeConfigsAsync(request, [.. topics.Select(topic => ConfigOwner.Topic(request, topic.Name))]);
        await request.RespondAsync(
            Collection<ConfigData>.Of(ConfigOwner.TopicKind, request.Cluster.AppendPath("topics/-/configs"), configs),
            V3Json.Relaxed.CollectionConfigData);
    }

    private static async Task ListAllBrokerConfigsAsync(ClusterRequest request)
    {
        var cluster = await request.Admin.DescribeClusterAsync(cancellation: request.Cancellation);
        var configs = await DescribeConfigsAsync(
            request, [.. cluster.Brokers.Select(broker => ConfigOwner.Broker(request, broker.Id))]);
        await request.RespondAsync(
            Collection<ConfigData>.Of(ConfigOwner.BrokerKind, request.Cluster.AppendPath("brokers/-/configs"), configs),
            V3Json.Relaxed.CollectionConfigData);
    }

    private static async Task AlterTopicConfigsAsync(ClusterRequest request)
    {
        var body = await request.ReadBodyAsync(V3Json.Relaxed.AlterTopicsConfigsRequest);
        if (body.Data is not { Count: > 0 } entries || entries.Any(entry => entry?.TopicName is null))
        {
            throw V3Errors.InvalidPayload("The data is a list of topics, each with its topic_name and configs.");
        }

        var changes = new Dictionary<ConfigResource, IReadOnlyCollection<ConfigChange>>();
        foreach (var topicEntries in entries.GroupBy(entry => ConfigResource.Topic(entry.TopicName!)))
        {
            changes[topicEntries.Key] = [.. topicEntries.SelectMany(entry => ParseConfigChanges(entry.Configs))];
        }

        var result = await request.Admin.AlterConfigsAsync(changes, body.ValidateOnly ?? false, request.Cancellation);
        var failures = result.Errors.Select(
            error => new AlterTopicConfigsFailure(
                error.Key.Name, V3Errors.FromClusterError(error.Value).ErrorCode, error.Value.Message));
        await request.RespondAsync(
            new AlterTopicsConfigsResponse([.. failures]), V3Json.Relaxed.AlterTopicsConfigsResponse);
    }

    private static async Task<IEnumerable<ConfigData>> DescribeConfigsAsync(
        ClusterRequest request, IReadOnlyList<ConfigOwner> owners)
    {
        if (owners.Count == 0)
        {
            return [];
        }

        var configsByResource = await request.Admin.DescribeConfigsAsync(
            owners.Select(owner => owner.Resource), includeSynonyms: true, cancellation: request.Cancellation);
        return owners.SelectMany(
            owner => configsByResource[owner.Resource].Values.OrderBy(config => config.Name, StringComparer.Ordinal)
                .Select(owner.ToData));
    }

    private static IReadOnlyCollection<ConfigChange> ParseConfigChanges(IReadOnlyList<AlterConfigEntry>? entries)
    {
        if (entries is not { Count: > 0 })
        {
            throw V3Errors.InvalidPayload("There are no settings to change.");
        }

        return [.. entries.Select(ParseConfigChange)];
    }

    private static ConfigChange ParseConfigChange(AlterConfigEntry? entry)
    {
        if (entry?.Name is not { Length: > 0 } name)
        {
            throw V3Errors.InvalidPayload("Each setting needs its name.");
        }

        var operation = entry.Operation?.ToUpperInvariant() ?? "SET";
        return (operation, entry.Value) switch
        {
            ("DELETE", _) => ConfigChange.Reset(name),
            ("SET", { } value) => ConfigChange.Set(name, value),
            ("APPEND", { } value) => ConfigChange.Append(name, value),
            ("SUBTRACT", { } value) => ConfigChange.Subtract(name, value),
            ("SET" or "APPEND" or "SUBTRACT", null) =>
                throw V3Errors.InvalidPayload(
                    $"The setting {name} has no value. To return to the default, give it the operation DELETE."),
            _ => throw V3Errors.InvalidPayload(
                $"There is no operation {operation}. Use SET, DELETE, APPEND or SUBTRACT."),
        };
    }

    private static RejectedException CreateConfigNotFoundError(ConfigOwner owner, string name) =>
        V3Errors.NotFound($"There is no setting '{name}' of {owner.Resource}. Its /configs lists them.");
}
