using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Makes the brokers sync the config topic before they acknowledge, because nothing repeats a lost configuration.
/// Kafka's brokers do not by default, and Milena's know only the usual names as exempt from an acceptable loss.
/// </summary>
internal static partial class ConfigTopicSync
{
    private const string Setting = "flush.messages";
    private const string EveryRecord = "1";

    /// <summary>
    /// Keeps a value that is set on the topic. A refusal is only logged, because a worker needs no permission to alter
    /// topics, and managed clusters forbid this setting.
    /// </summary>
    public static async Task EnableAsync(
        AdminClient admin, string topic, ILogger logger, CancellationToken cancellation)
    {
        var resource = ConfigResource.Topic(topic);
        try
        {
            var configs = await StateTopics.RetryWhileTopicUnknownAsync(
                () => admin.DescribeConfigsAsync(resource, cancellation), cancellation);
            if (configs.GetValueOrDefault(Setting) is { Value: not EveryRecord, Source: not ConfigSource.Topic })
            {
                await admin.AlterConfigAsync(resource, Setting, EveryRecord, cancellation);
            }
        }
        catch (ClientException e)
        {
            NotSynced(logger, topic, e.Message);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A power cut can lose connector configurations until {Topic} has flush.messages=1: {Reason}")]
    private static partial void NotSynced(ILogger log, string topic, string reason);
}
