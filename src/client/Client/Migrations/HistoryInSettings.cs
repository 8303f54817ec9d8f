using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client.Migrations;

/// <summary>
/// Reads and writes a <see cref="LogHistory"/> at brokers of 0.5.0, which have only its topic settings.
/// </summary>
internal static class HistoryInSettings
{
    /// <param name="topics">Their histories have only the topic ids.</param>
    public static async Task<List<DescribedHistory>> ReadAsync(
        IBrokerConnection connection, List<DescribedHistory> topics, TimeSpan timeout, CancellationToken cancellation)
    {
        // Brokers grant these settings without DescribeConfigs only if a request names a single one.
        var logIds = await ReadSettingAsync(LogHistory.IdSetting).ConfigureAwait(false);
        var forks = await ReadSettingAsync(TopicForks.Setting).ConfigureAwait(false);
        return topics.ConvertAll(topic =>
        {
            var logId = logIds.GetValueOrDefault(topic.Name);
            var topicForks = forks.GetValueOrDefault(topic.Name);
            ErrorCode[] errors = [topic.Error, logId.Error, topicForks.Error];
            return topic with
            {
                Error = errors.FirstOrDefault(code => code != ErrorCode.None),
                History = LogHistory.Parse(topic.History.TopicId, logId.Value, topicForks.Value),
            };
        });

        async Task<Dictionary<string, (ErrorCode Error, string? Value)>> ReadSettingAsync(string setting)
        {
            var resources = topics.ConvertAll(topic => new DescribeConfigsRequest.DescribeConfigsResource
            {
                ResourceType = (sbyte)ConfigResourceType.Topic,
                ResourceName = topic.Name,
                ConfigurationKeys = [setting],
            });
            using var response = await connection.AskAsync<DescribeConfigsResponse>(
                ApiKey.DescribeConfigs, new DescribeConfigsRequest { Resources = resources }, timeout, cancellation)
                .ConfigureAwait(false);
            return response.Message.Results.ToDictionary(
                result => result.ResourceName,
                result => (result.ErrorCode, result.Configs.Find(config => config.Name == setting)?.Value));
        }
    }

    public static Task WriteForksAsync(
        AdminClient admin, string topic, TopicForks forks, CancellationToken cancellation) =>
        admin.AlterConfigAsync(ConfigResource.Topic(topic), TopicForks.Setting, forks.ToSetting(), cancellation);
}
