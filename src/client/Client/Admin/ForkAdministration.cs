using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Reads <see cref="TopicForks"/>: the points at which a mirrored topic diverged from its source in a forced cutover.
/// Brokers without mirroring support have no forks, so no request is sent to them.
/// </summary>
internal static class ForkAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>Asks any broker, which may not know of a very recent cutover yet.</summary>
        public Task<Results<string, TopicForks>> DescribeForksAsync(
            IEnumerable<string> topics, CancellationToken cancellation) =>
            ReadForksAsync(admin, topics, topic => topic, admin.Calls.Routes.Any, cancellation);

        /// <summary>Asks the leaders, which know the forks of all records that they have served.</summary>
        public Task<Results<TopicPartition, TopicForks>> DescribeForksAtLeadersAsync(
            IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
        {
            return ReadForksAsync(admin, partitions, partition => partition.Topic, RouteToLeadersAsync, cancellation);

            async Task<IEnumerable<BrokerBatch<TopicPartition>>> RouteToLeadersAsync(
                PendingKeys<TopicPartition> pending, CancellationToken token)
            {
                var route = admin.Calls.Routes.Leader<TopicPartition>(partition => partition);
                var batches = await route(pending, token).ConfigureAwait(false);
                return batches.Select(batch => batch with { Use = ConnectionUse.Calls });
            }
        }
    }

    private static Task<Results<TKey, TopicForks>> ReadForksAsync<TKey>(
        AdminClient admin,
        IEnumerable<TKey> keys,
        Func<TKey, string> topicOf,
        AdminRoute<TKey> route,
        CancellationToken cancellation)
        where TKey : notnull => admin.Calls.ForEachAsync<TKey, TopicForks>(
        "read the forks of",
        keys,
        route,
        async request =>
        {
            var topics = request.Keys.ToLookup(topicOf);
            if (request.VersionOf(ApiKey.DescribeMirrors) < 0)
            {
                foreach (var key in request.Keys)
                {
                    request.SetResult(key, ErrorCode.None, message: null, TopicForks.None);
                }

                return;
            }

            var response = await request.RequestAsync(new DescribeConfigsRequest
            {
                Resources =
                [
                    .. topics.Select(topic => new DescribeConfigsRequest.DescribeConfigsResource
                    {
                        ResourceType = (sbyte)ConfigResourceType.Topic,
                        ResourceName = topic.Key,
                        ConfigurationKeys = [TopicForks.Setting],
                    }),
                ],
            }).ConfigureAwait(false);
            foreach (var result in response.Results)
            {
                // Treat an authorization error as "no forks". Brokers that support forks return this setting to any
                // client that may read the topic, so only older brokers deny the request.
                var error = result.ErrorCode == ErrorCode.TopicAuthorizationFailed ? ErrorCode.None : result.ErrorCode;
                var forks = TopicForks.Parse(result.Configs.Find(config => config.Name == TopicForks.Setting)?.Value);
                foreach (var key in topics[result.ResourceName])
                {
                    request.SetResult(key, error, result.ErrorMessage, forks);
                }
            }
        },
        cancellation);
}
