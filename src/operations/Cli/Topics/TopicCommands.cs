using System.CommandLine;
using System.IO.Enumeration;
using Milena.Cli.Access;
using Milena.Cli.Diagnostics;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Model;
using Milena.Operations;
using Milena.Operations.Diagnostics;

namespace Milena.Cli.Topics;

/// <summary><c>milena topic</c>: lists, describes and changes topics.</summary>
internal static class TopicCommands
{
    /// <summary>
    /// The timeout is short because container health checks run <c>topic list</c>, and one broker's check must not fail
    /// because another broker hangs.
    /// </summary>
    private static readonly TimeSpan ListTimeout = ResponseTimeout.FromSeconds(2);

    public static Command Create() => new("topic")
    {
        CreateListCommand(),
        CreateDescribeCommand(),
        TopicChanges.Create(),
        TopicChanges.CreateAlterCommand(),
        TopicChanges.CreateEmptyCommand(),
        TopicChanges.CreateDeleteCommand(),
        TopicSchedulesCommand.Create(),
    };

    private static ClusterCommand CreateListCommand()
    {
        var pattern = new Argument<string?>("PATTERN")
        {
            Arity = ArgumentArity.ZeroOrOne,
            Description = "only topics whose names match; * stands for any characters"
        }.Completing(ClusterNames.Topics);
        var internals = new Option<bool>("--internal") { Description = "also the topics that only brokers write to" };
        var unhealthy = new Option<bool>("--unhealthy")
        {
            Description = "only topics that are not confirmed to be healthy",
        };
        var bySize = new Option<bool>("--by-size") { Description = "show sizes, the largest first" };
        return new ClusterCommand("list", "list topics", async session =>
        {
            var listed = await session.Admin.ListTopicsAsync(session.Get(internals)).ConfigureAwait(false);
            var names = listed.Select(topic => topic.Name).Where(CreateNameMatcher(session.Get(pattern))).ToList();
            var described = await session.Admin.DescribeTopicsAsync(names).ConfigureAwait(false);
            var needsAllBrokers = session.Get(bySize) || session.Get(unhealthy);
            var reader = needsAllBrokers ? session.Health : session.Health.WithTimeout(ListTimeout);
            var health = new ClusterHealth(await reader.ReadAsync(described.Values.Values).ConfigureAwait(false));
            var sizes = health.Facts.PartitionSizes().GroupBy(size => size.Key.Topic, size => size.Value)
                .ToDictionary(topic => topic.Key, topic => topic.Sum());
            // Skip a topic that was deleted between the two requests.
            var topics = names.Where(described.Values.ContainsKey)
                .Select(name => described[name])
                .Where(topic => !session.Get(unhealthy) || !health.OfTopic(topic.Name).IsHealthy)
                .OrderByDescending(topic => session.Get(bySize) ? sizes.GetValueOrDefault(topic.Name) : 0)
                .ToList();
            List<Column<TopicDescription>> columns =
            [
                new("topic", topic => topic.Name),
                new("partitions", topic => topic.Partitions.Count),
                new("replicas", topic => topic.Partitions.Max(partition => partition.Replicas.Count)),
                new("health", topic => HealthText.OfTopic(health.OfTopic(topic.Name))),
            ];
            if (session.Get(bySize))
            {
                // The size column is opt-in, because scripts expect the health in the last column.
                columns.Add(
                    new("size", topic =>
                        sizes.GetValueOrDefault(topic.Name) is { } bytes ? new ByteCount(bytes) : null));
            }

            var emptyMessage = await session
                .DescribeEmptyAsync(
                    AclResourceType.Topic, listed.Count, GetEmptyMessage(session.Get(unhealthy), listed.Count))
                .ConfigureAwait(false);
            session.Output.WriteRows(topics, emptyMessage, columns);
        }, "The size is that of one replica of each partition.") { pattern, internals, unhealthy, bySize };
    }

    private static string GetEmptyMessage(bool onlyUnhealthy, int topicCount)
    {
        if (onlyUnhealthy)
        {
            return "All partitions have a leader and all their replicas.";
        }

        return topicCount > 0 ? "No topic matches." : "There are no topics. Try: milena topic create NAME";
    }

    private static ClusterCommand CreateDescribeCommand()
    {
        var names = Options.Topics();
        return new ClusterCommand("describe", "show the partitions and settings of topics", async session =>
        {
            var described = await session.Admin.DescribeTopicsAsync(session.Get(names)).ConfigureAwait(false);
            var health =
                new ClusterHealth(await session.Health.ReadAsync(described.Values.Values).ConfigureAwait(false));
            var reachable = health.Facts.ReachablePartitions().ToLookup(partition => partition.Topic);
            foreach (var name in session.Get(names))
            {
                var topic = described[name];
                var startsRequest = ListOffsetsAsync(session.Admin, reachable[name], OffsetSpec.Earliest);
                var endsRequest = ListOffsetsAsync(session.Admin, reachable[name], OffsetSpec.Latest);
                var settings =
                    await session.Admin.DescribeConfigsAsync(ConfigResource.Topic(name)).ConfigureAwait(false);
                var starts = await startsRequest.ConfigureAwait(false);
                var ends = await endsRequest.ConfigureAwait(false);
                long? GetStartOffset(PartitionDescription partition) =>
                    starts.GetValueOrDefault(new TopicPartition(name, partition.Partition))?.Offset;
                long? GetEndOffset(PartitionDescription partition) =>
                    ends.GetValueOrDefault(new TopicPartition(name, partition.Partition))?.Offset;

                // A partition whose offsets are unknown counts as empty.
                var offsetCount = topic.Partitions.Sum(
                    partition => (GetEndOffset(partition) - GetStartOffset(partition)) ?? 0);
                session.Output.WriteDetails(
                    ("topic", name),
                    ("id", topic.Id.ToString()),
                    ("health", HealthText.OfTopic(health.OfTopic(name))),
                    ("offsets", offsetCount),
                    ("partitions", new Table<PartitionDescription>(
                        topic.Partitions,
                        new("partition", partition => partition.Partition),
                        new("leader", partition => partition.Leader),
                        new("replicas", partition => partition.Replicas),
                        new("in sync", partition => partition.InSyncReplicas),
                        new("first offset", partition => GetStartOffset(partition)),
                        new("end offset", partition => GetEndOffset(partition)))),
                    ("settings", new Table<ConfigEntry>(
                        settings.Values.Where(setting => setting.Source == ConfigSource.Topic)
                            .OrderBy(setting => setting.Name, StringComparer.Ordinal),
                        new("setting", setting => setting.Name),
                        new("value", setting => setting.Value))));
            }
        }, "Settings are those that the topic has of its own; 'milena config describe topic NAME' shows all.")
        {
            names,
        };
    }

    private static async Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> ListOffsetsAsync(
        AdminClient admin, IEnumerable<TopicPartition> partitions, OffsetSpec spec) =>
        (await admin.ListOffsetsAsync(partitions.ToDictionary(partition => partition, _ => spec)).ConfigureAwait(false))
            .Values;

    /// <remarks>Uses no regular expression, because loading the engine takes longer than the command itself.</remarks>
    /// <param name="pattern">A pattern in which <c>*</c> matches any characters; null matches all names.</param>
    internal static Func<string, bool> CreateNameMatcher(string? pattern) =>
        name => pattern is null || FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false);
}
