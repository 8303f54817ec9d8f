using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Reads the <see cref="LogHistory"/> of topics. It needs only the permission Describe, which Read and Write imply. On
/// Kafka, a history consists of the topic id.
/// </summary>
internal static class LogHistoryAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>Asks any broker, which may not know of a very recent change yet.</summary>
        public Task<Results<string, LogHistory>> DescribeLogHistoriesAsync(
            IEnumerable<string> topics, CancellationToken cancellation) =>
            admin.Calls.ForEachAsync<string, LogHistory>(
                "read the log history of",
                topics,
                admin.Calls.Routes.Any,
                request => ReadHistoriesAsync(request, topic => topic),
                cancellation);

        /// <summary>Asks the leaders, which know the history of all records that they have served.</summary>
        public Task<Results<TopicPartition, LogHistory>> DescribeLogHistoriesAtLeadersAsync(
            IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
        {
            return admin.Calls.ForEachAsync<TopicPartition, LogHistory>(
                "read the log history of",
                partitions,
                RouteToLeadersAsync,
                request => ReadHistoriesAsync(request, partition => partition.Topic),
                cancellation);

            async Task<IEnumerable<BrokerBatch<TopicPartition>>> RouteToLeadersAsync(
                PendingKeys<TopicPartition> pending, CancellationToken token)
            {
                var route = admin.Calls.Routes.Leader<TopicPartition>(partition => partition);
                var batches = await route(pending, token).ConfigureAwait(false);
                return batches.Select(batch => batch with { Use = ConnectionUse.Calls });
            }
        }
    }

    public static DescribeConfigsRequest CreateSettingRequest(IEnumerable<string> topics, string setting) => new()
    {
        Resources =
        [
            .. topics.Select(topic => new DescribeConfigsRequest.DescribeConfigsResource
            {
                ResourceType = (sbyte)ConfigResourceType.Topic,
                ResourceName = topic,
                ConfigurationKeys = [setting],
            }),
        ],
    };

    private static async Task ReadHistoriesAsync<TKey>(
        AdminRequest<TKey, LogHistory> request, Func<TKey, string> topicOf)
        where TKey : notnull
    {
        var keysByTopic = request.Keys.ToLookup(topicOf);
        var names = keysByTopic.Select(keys => keys.Key).ToList();
        var metadata = await request.RequestAsync(new MetadataRequest
        {
            Topics = [.. names.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })],
            AllowAutoTopicCreation = false,
        }).ConfigureAwait(false);

        // Brokers grant these settings without DescribeConfigs only if a request names a single one.
        var logIds = await ReadSettingAsync(request, names, LogHistory.IdSetting).ConfigureAwait(false);
        var forks = await ReadSettingAsync(request, names, TopicForks.Setting).ConfigureAwait(false);
        foreach (var topic in metadata.Topics)
        {
            var name = topic.Name!;
            var logId = logIds.GetValueOrDefault(name);
            var topicForks = forks.GetValueOrDefault(name);
            ErrorCode[] errors = [topic.ErrorCode, logId.Error, topicForks.Error];
            var error = errors.FirstOrDefault(code => code != ErrorCode.None);
            var history = LogHistory.Parse(topic.TopicId, logId.Value, topicForks.Value);
            foreach (var key in keysByTopic[name])
            {
                request.SetResult(key, error, message: null, history);
            }
        }
    }

    /// <returns>The setting by topic; nothing from a broker that does not know the setting.</returns>
    private static async Task<Dictionary<string, (ErrorCode Error, string? Value)>> ReadSettingAsync<TKey>(
        AdminRequest<TKey, LogHistory> request, List<string> topics, string setting)
        where TKey : notnull
    {
        if (request.VersionOf(ApiKey.DescribeMirrors) < 0)
        {
            return [];
        }

        var response = await request.RequestAsync(CreateSettingRequest(topics, setting)).ConfigureAwait(false);

        // A broker that knows the setting returns it to any client that may describe the topic.
        return response.Results
            .Where(result => result.ErrorCode != ErrorCode.TopicAuthorizationFailed)
            .ToDictionary(
                result => result.ResourceName,
                result => (result.ErrorCode, result.Configs.Find(config => config.Name == setting)?.Value));
    }
}
