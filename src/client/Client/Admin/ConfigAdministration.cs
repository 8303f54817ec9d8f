using Milena.Protocol;

namespace Milena.Client;

/// <summary>Reads and changes the settings of topics, brokers, groups and metrics subscriptions.</summary>
public static class ConfigAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>All settings of one resource, by name.</summary>
        /// <exception cref="ClientException">There is no such resource, or this client may not see it.</exception>
        public async Task<IReadOnlyDictionary<string, ConfigEntry>> DescribeConfigsAsync(
            ConfigResource resource, CancellationToken cancellation = default) =>
            (await admin.DescribeConfigsAsync([resource], cancellation: cancellation).ConfigureAwait(false))[resource];

        /// <summary>
        /// The settings of several resources, by name. The result has an error for each resource that is refused.
        /// </summary>
        /// <param name="names">The settings wanted, null for all.</param>
        /// <param name="includeSynonyms">Whether to list each source (topic, broker, default) that has a value.</param>
        /// <param name="includeDocumentation">Whether to describe each setting.</param>
        public Task<Results<ConfigResource, IReadOnlyDictionary<string, ConfigEntry>>> DescribeConfigsAsync(
            IEnumerable<ConfigResource> resources,
            IReadOnlyCollection<string>? names = null,
            bool includeSynonyms = false,
            bool includeDocumentation = false,
            CancellationToken cancellation = default) =>
            admin.Calls.ForEachAsync<ConfigResource, IReadOnlyDictionary<string, ConfigEntry>>(
                "read the settings of",
                resources,
                admin.Calls.Routes.Broker<ConfigResource>(resource => resource.BrokerId),
                async request =>
                {
                    const short firstVersionWithDocumentation = 3;
                    var response = await request.RequestAsync(new DescribeConfigsRequest
                    {
                        IncludeSynonyms = includeSynonyms,
                        IncludeDocumentation = includeDocumentation
                            && request.VersionOf(ApiKey.DescribeConfigs) >= firstVersionWithDocumentation,
                        Resources =
                        [
                            .. request.Keys.Select(resource => new DescribeConfigsRequest.DescribeConfigsResource
                            {
                                ResourceType = (sbyte)resource.Type,
                                ResourceName = resource.Name,
                                ConfigurationKeys = names?.ToList(),
                            }),
                        ],
                    }).ConfigureAwait(false);
                    foreach (var result in response.Results)
                    {
                        request.SetResult(
                            new ConfigResource((ConfigResourceType)result.ResourceType, result.ResourceName),
                            result.ErrorCode,
                            result.ErrorMessage,
                            result.Configs.ToDictionary(config => config.Name, ToConfigEntry));
                    }
                },
                cancellation);

        /// <summary>Sets one setting, and leaves the others as they are.</summary>
        /// <exception cref="ClientException">
        /// There is no such resource or setting, or the value is not valid.
        /// </exception>
        public Task AlterConfigAsync(
            ConfigResource resource, string name, string value, CancellationToken cancellation = default) =>
            admin.AlterConfigsAsync(resource, [ConfigChange.Set(name, value)], cancellation);

        /// <summary>Changes some settings of one resource together, and leaves the others as they are.</summary>
        /// <exception cref="ClientException">
        /// There is no such resource or setting, or a value is not valid. Nothing is changed then.
        /// </exception>
        public async Task AlterConfigsAsync(
            ConfigResource resource,
            IReadOnlyCollection<ConfigChange> changes,
            CancellationToken cancellation = default)
        {
            var map = new Dictionary<ConfigResource, IReadOnlyCollection<ConfigChange>> { [resource] = changes };
            (await admin.AlterConfigsAsync(map, cancellation: cancellation).ConfigureAwait(false)).ThrowIfFailed();
        }

        /// <summary>
        /// Changes settings of several resources. The result has an error for each resource that is refused.
        /// </summary>
        /// <param name="validateOnly">Checks everything and changes nothing.</param>
        public async Task<Results<ConfigResource>> AlterConfigsAsync(
            IReadOnlyDictionary<ConfigResource, IReadOnlyCollection<ConfigChange>> changes, bool validateOnly = false,
            CancellationToken cancellation = default) =>
            // All operations are idempotent, so a retry cannot fail because of an earlier attempt.
            await admin.Calls.ForEachAsync<ConfigResource, bool>(
                "change the settings of",
                changes.Keys,
                admin.Calls.Routes.Broker<ConfigResource>(resource => resource.BrokerId),
                async request =>
                {
                    var response = await request.RequestAsync(new IncrementalAlterConfigsRequest
                    {
                        ValidateOnly = validateOnly,
                        Resources = [.. request.Keys.Select(resource => ToAlterResource(resource, changes[resource]))],
                    }).ConfigureAwait(false);
                    foreach (var result in response.Responses)
                    {
                        var resource = new ConfigResource((ConfigResourceType)result.ResourceType, result.ResourceName);
                        request.SetResult(resource, result.ErrorCode, result.ErrorMessage, value: true);
                    }
                },
                cancellation).ConfigureAwait(false);

        /// <summary>The resources that have settings of their own.</summary>
        /// <param name="types">
        /// The types to list; null or empty for all. Before Kafka 4.1, brokers only know
        /// <see cref="ConfigResourceType.ClientMetrics"/>.
        /// </param>
        public Task<IReadOnlyList<ConfigResource>> ListConfigResourcesAsync(
            IReadOnlyList<ConfigResourceType>? types = null, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyList<ConfigResource>>(
                "list the resources that have settings",
                admin.Calls.Routes.Any,
                async request =>
                {
                    // Version 0 has no type filter, and always lists client metrics subscriptions.
                    var isFilterImplied = request.VersionOf(ApiKey.ListConfigResources) == 0
                        && types is [ConfigResourceType.ClientMetrics];
                    var query = new ListConfigResourcesRequest { ResourceTypes = [] };
                    if (types is not null && !isFilterImplied)
                    {
                        query.ResourceTypes.AddRange(types.Select(type => (sbyte)type));
                    }

                    var response = await request.RequestAsync(query).ConfigureAwait(false);
                    var resources = response.ConfigResources.Select(
                        resource =>
                            new ConfigResource((ConfigResourceType)resource.ResourceType, resource.ResourceName));
                    request.SetResult(key: "", response.ErrorCode, message: null, [.. resources]);
                },
                cancellation);
    }

    private static IncrementalAlterConfigsRequest.AlterConfigsResource ToAlterResource(
        ConfigResource resource, IEnumerable<ConfigChange> changes)
    {
        var configs = changes.Select(change => new IncrementalAlterConfigsRequest.AlterableConfig
        {
            Name = change.Name,
            ConfigOperation = change.Operation,
            Value = change.Value,
        });
        return new() { ResourceType = (sbyte)resource.Type, ResourceName = resource.Name, Configs = [.. configs] };
    }

    private static ConfigEntry ToConfigEntry(DescribeConfigsResponse.DescribeConfigsResourceResult config) => new(
        config.Name,
        config.Value,
        (ConfigSource)config.ConfigSource,
        (ConfigType)config.ConfigType,
        config.ReadOnly,
        config.IsSensitive,
        [
            .. config.Synonyms.Select(
                synonym => new ConfigSynonym(synonym.Name, synonym.Value, (ConfigSource)synonym.Source)),
        ],
        config.Documentation);
}
