using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Protocol;
using Milena.Security.Rules;

namespace Milena.Broker;

/// <summary>Creates missing topics that clients ask for, and the internal topics at their first use.</summary>
public sealed partial class TopicAutoCreation(BrokerContext broker)
{
    /// <summary>Far above the usual limits, so that dead letters fit after their source's limit is raised.</summary>
    private const int MinDeadLetterLimitBytes = 32 << 20;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>The last logged error. Repeats are not logged, because clients retry many times a second.</summary>
    private string? _lastLoggedError;

    /// <summary>
    /// Whether topics that clients request are created automatically (<c>auto.create.topics.enable</c>). Internal
    /// topics are created regardless.
    /// </summary>
    public bool Enabled => broker.Settings.GetBool("auto.create.topics.enable");

    /// <returns>
    /// The result for each name: None if the topic now exists, otherwise the error. A name that is left to a mirror
    /// gets an error that clients retry.
    /// </returns>
    public async Task<IReadOnlyDictionary<string, ErrorCode>> CreateAsync(IEnumerable<string> names)
    {
        var mirrors = broker.Image.Mirrors;
        var namesByIsReserved = names.Distinct().ToLookup(mirrors.ReservesName);
        var results = namesByIsReserved.Contains(false) ? await RequestCreationAsync(namesByIsReserved[false]) : [];
        foreach (var name in namesByIsReserved[true])
        {
            results[name] = ErrorCode.LeaderNotAvailable;
        }

        return results;
    }

    private async Task<Dictionary<string, ErrorCode>> RequestCreationAsync(IEnumerable<string> names)
    {
        var request = new CreateTopicsRequest
        {
            Topics = [.. names.Select(DefineTopic)],
            TimeoutMs = (int)Timeout.TotalMilliseconds,
        };
        try
        {
            var response = await broker.Controller.RequestAsync<CreateTopicsResponse>(request, Timeout);
            response.Topics.ForEach(WarnOfRejection);
            var existingTopics = response.Topics
                .Where(topic => topic.ErrorCode is ErrorCode.None or ErrorCode.TopicAlreadyExists)
                .Select(topic => topic.Name);
            await broker.WhenLeadingAsync(existingTopics);
            return response.Topics.ToDictionary(
                topic => topic.Name,
                topic => topic.ErrorCode == ErrorCode.TopicAlreadyExists ? ErrorCode.None : topic.ErrorCode);
        }
        catch (Exception e) when (ControllerClient.IsNoResponse(e))
        {
            return request.Topics.ToDictionary(topic => topic.Name, _ => ErrorCode.LeaderNotAvailable);
        }
    }

    /// <summary>
    /// Logs why an internal topic was not created. Clients learn only that there is no coordinator yet.
    /// </summary>
    private void WarnOfRejection(CreateTopicsResponse.CreatableTopicResult topic)
    {
        var isCoordinatorTopic =
            topic.Name is TopicNames.ConsumerOffsets or TopicNames.TransactionState or TopicNames.ShareGroupState;
        if (!isCoordinatorTopic || topic.ErrorCode is ErrorCode.None or ErrorCode.TopicAlreadyExists)
        {
            return;
        }

        var previousError = Interlocked.Exchange(ref _lastLoggedError, topic.ErrorMessage);
        if (previousError != topic.ErrorMessage)
        {
            NotMade(broker.Logs.CreateLogger<TopicAutoCreation>(), topic.Name, topic.ErrorMessage);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The internal topic {Topic} cannot be made, and clients that need it wait: {Reason}")]
    private static partial void NotMade(ILogger logger, string topic, string? reason);

    private CreateTopicsRequest.CreatableTopic DefineTopic(string name) => name switch
    {
        TopicNames.ConsumerOffsets => DefineInternalTopic(
            name,
            ("offsets.topic.num.partitions", "offsets.topic.segment.bytes"),
            ("cleanup.policy", "compact"),
            ("compression.type", "producer")),
        TopicNames.TransactionState => DefineInternalTopic(
            name,
            ("transaction.state.log.num.partitions", "transaction.state.log.segment.bytes"),
            ("cleanup.policy", "compact"),
            ("compression.type", "uncompressed"),
            ("unclean.leader.election.enable", "false")),
        TopicNames.ShareGroupState => DefineInternalTopic(
            name,
            ("share.coordinator.state.topic.num.partitions", "share.coordinator.state.topic.segment.bytes"),
            // The coordinators prune this topic themselves. Its records build on each other, so neither retention nor
            // compaction may remove one.
            ("cleanup.policy", "delete"),
            ("retention.ms", "-1"),
            ("retention.bytes", "-1")),
        _ when DefaultDeadLetterTopics.FindSource(name) is { } source => DefineDeadLetterTopic(name, source),
        // -1 selects the broker's defaults.
        _ => new() { Name = name, NumPartitions = -1, ReplicationFactor = -1 },
    };

    /// <summary>The topic keeps its records until a user deletes them, whatever the broker's defaults are.</summary>
    private CreateTopicsRequest.CreatableTopic DefineDeadLetterTopic(string name, string source)
    {
        var sourceMaxBytes = int.Parse(
            broker.Configs.TopicValue(broker.Image, source, "max.message.bytes")!, CultureInfo.InvariantCulture);
        var maxBytes = Math.Max(MinDeadLetterLimitBytes, ForwardedSize.AddHeadroom(sourceMaxBytes));
        return new()
        {
            Name = name,
            NumPartitions = 1,
            ReplicationFactor = -1,
            Configs =
            [
                new() { Name = "cleanup.policy", Value = "delete" },
                new() { Name = "retention.ms", Value = "-1" },
                new() { Name = "retention.bytes", Value = "-1" },
                new() { Name = "compression.type", Value = "producer" },
                new() { Name = "max.message.bytes", Value = maxBytes.ToString(CultureInfo.InvariantCulture) },
            ],
        };
    }

    /// <param name="sizeSettings">The names of the broker settings for partitions and segment size.</param>
    private CreateTopicsRequest.CreatableTopic DefineInternalTopic(
        string name,
        (string Partitions, string SegmentBytes) sizeSettings,
        params (string Name, string Value)[] configs)
    {
        return new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = broker.Settings.GetInt(sizeSettings.Partitions),
            // The controller knows the topic's target, and how many brokers there are for it.
            ReplicationFactor = -1,
            Configs =
            [
                new() { Name = "segment.bytes", Value = broker.Settings.GetString(sizeSettings.SegmentBytes) },
                .. configs.Select(
                    config =>
                        new CreateTopicsRequest.CreatableTopicConfig { Name = config.Name, Value = config.Value }),
            ],
        };
    }
}
