using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>Reads whether a cluster is the active site of topics.</summary>
internal static class StandbyAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>
        /// Finds out why a service must not write to these topics by itself now. Topics that are missing or hidden hold
        /// nothing back, nor do brokers without <see cref="Standby.Setting"/>.
        /// </summary>
        /// <param name="isRunning">Whether the writer already runs; see <see cref="Standby.StopsWriters"/>.</param>
        /// <returns>Sentences for the writer's status; null if this is the active site of all topics.</returns>
        /// <exception cref="ClientException">The cluster does not respond.</exception>
        public async Task<string?> FindStandbyReasonAsync(
            IEnumerable<string> topics, bool isRunning, CancellationToken cancellation)
        {
            var found = await admin.DescribeStandbyAsync(topics, brokerId: null, cancellation).ConfigureAwait(false);
            return found.Where(topic => isRunning ? topic.Value.StopsWriters : !topic.Value.IsActive)
                .OrderBy(topic => topic.Key, StringComparer.Ordinal)
                .Select(topic => topic.Value.Explain(topic.Key))
                .FirstOrDefault();
        }

        /// <param name="brokerId">The broker to ask; null for any.</param>
        /// <returns>Only the topics for which the broker has the setting, and shows it to this client.</returns>
        /// <exception cref="ClientException">The broker does not respond.</exception>
        public async Task<Dictionary<string, Standby>> DescribeStandbyAsync(
            IEnumerable<string> topics, int? brokerId, CancellationToken cancellation)
        {
            var results = await admin.Calls.ForEachAsync<string, string?>(
                "find the active site of",
                topics.Distinct(),
                admin.Calls.Routes.Broker<string>(_ => brokerId),
                async request =>
                {
                    if (request.VersionOf(ApiKey.DescribeMirrors) < 0)
                    {
                        foreach (var topic in request.Keys)
                        {
                            request.SetResult(topic, ErrorCode.None, message: null, value: null);
                        }

                        return;
                    }

                    var response = await request.RequestAsync(CreateRequest(request.Keys)).ConfigureAwait(false);
                    foreach (var result in response.Results)
                    {
                        var error = IsMissingOrHidden(result.ErrorCode) ? ErrorCode.None : result.ErrorCode;
                        var value = result.Configs.Find(config => config.Name == Standby.Setting)?.Value;
                        request.SetResult(result.ResourceName, error, result.ErrorMessage, value);
                    }
                },
                cancellation).ConfigureAwait(false);
            if (results.Errors.Count > 0)
            {
                throw results.Errors.Values.First();
            }

            return results.Values.Where(topic => topic.Value is not null)
                .ToDictionary(topic => topic.Key, topic => Standby.Parse(topic.Value));
        }
    }

    private static bool IsMissingOrHidden(ErrorCode error) => error
        is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException or ErrorCode.TopicAuthorizationFailed;

    private static DescribeConfigsRequest CreateRequest(IEnumerable<string> topics) => new()
    {
        Resources =
        [
            .. topics.Select(topic => new DescribeConfigsRequest.DescribeConfigsResource
            {
                ResourceType = (sbyte)ConfigResourceType.Topic,
                ResourceName = topic,
                ConfigurationKeys = [Standby.Setting],
            }),
        ],
    };
}
