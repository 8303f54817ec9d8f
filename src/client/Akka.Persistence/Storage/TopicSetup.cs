using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Gives one topic the settings without which it would lose data, and checks them.</summary>
internal sealed class TopicSetup(
    AdminClient admin, PersistenceOptions options, string topic, Dictionary<string, string> required)
{
    private readonly Dictionary<string, string> _newSettings = new(required)
    {
        [KeyIndexes.ConditionalOnlySetting] = "true",
    };

    private bool _isAdopted;

    /// <summary>
    /// A consumer that starts first makes the broker create an ordinary topic. That topic is changed in place, because
    /// the consumer could miss the first events of a recreated topic or of added partitions.
    /// </summary>
    public async Task CreateOrAdoptTopicAsync(CancellationToken cancellation)
    {
        if (await StateTopics.FindAsync(admin, topic, cancellation).ConfigureAwait(false) is null)
        {
            await StateTopics.CreateAsync(
                admin, topic, options.Partitions, options.ReplicationFactor, _newSettings, cancellation)
                .ConfigureAwait(false);
        }

        var unused = await StateTopics.RetryWhileTopicUnknownAsync(() => FindUnusedAsync(cancellation), cancellation)
            .ConfigureAwait(false);
        if (unused is not null)
        {
            await AdoptTopicAsync(unused, cancellation).ConfigureAwait(false);
        }
    }

    public async Task RequireSettingsAsync(CancellationToken cancellation)
    {
        var actual = await admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation).ConfigureAwait(false);
        var missingSettings = required
            .Where(
                setting => !setting.Value.Equals(
                    actual.GetValueOrDefault(setting.Key)?.Value, StringComparison.OrdinalIgnoreCase))
            .Select(setting => $"{setting.Key}={setting.Value}").ToList();
        if (missingSettings.Count == 0)
        {
            return;
        }

        if (_isAdopted)
        {
            throw StateTopics.CreateNotPropagatedError(topic);
        }

        throw new ClientException(
            ErrorCode.InvalidConfig,
            $"Akka.Persistence needs {string.Join(", ", missingSettings)} on the topic '{topic}'.");
    }

    /// <returns>Null if the topic has a setting of its own, or has ever had a record.</returns>
    private async Task<TopicDescription?> FindUnusedAsync(CancellationToken cancellation)
    {
        var actual = await admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation).ConfigureAwait(false);
        if (actual.Values.Any(setting => setting.Source == ConfigSource.Topic))
        {
            return null;
        }

        var ends = await admin.ListOffsetsAsync(topic, OffsetSpec.Latest, cancellation: cancellation)
            .ConfigureAwait(false);
        if (ends.Values.Any(end => end.Offset > 0))
        {
            return null;
        }

        return await admin.DescribeTopicAsync(topic, cancellation: cancellation).ConfigureAwait(false);
    }

    private async Task AdoptTopicAsync(TopicDescription unused, CancellationToken cancellation)
    {
        var changes = _newSettings.Select(setting => ConfigChange.Set(setting.Key, setting.Value)).ToList();
        try
        {
            await admin.AlterConfigsAsync(ConfigResource.Topic(topic), changes, cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code is ErrorCode.InvalidConfig or ErrorCode.TopicAuthorizationFailed)
        {
            throw new ClientException(
                ErrorCode.InvalidConfig,
                $"Akka.Persistence needs {KeyIndexes.Setting}=true on the empty topic '{topic}', and cannot set it. "
                    + $"Stop its consumers, and run `milena topic delete {topic}`. The cause: {e.Message}");
        }

        _isAdopted = true;
        options.Warnings.ReportAdoptedTopic(topic, unused.Partitions.Count, unused.Partitions[0].Replicas.Count);
    }
}
