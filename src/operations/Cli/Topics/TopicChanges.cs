using System.CommandLine;
using System.Globalization;
using Milena.Cli.Configs;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Topics;
using static Milena.Cli.ErrorText;

namespace Milena.Cli.Topics;

/// <summary>The commands that change topics.</summary>
internal static class TopicChanges
{
    public static ClusterCommand Create()
    {
        var names = new Argument<string[]>("TOPIC") { Arity = ArgumentArity.OneOrMore };
        var partitions = new Option<int?>("--partitions", "-p")
        {
            HelpName = "N",
            Description = "how many each topic has  (default: num.partitions of the brokers)"
        };
        var replicas = new Option<int?>("--replicas", "-r")
        {
            HelpName = "N",
            Description = "how many brokers hold each partition  (default: default.replication.factor of the brokers)"
        };
        var settings = Options.Set("a setting of the topics, such as retention.ms=86400000; may be repeated");
        var ifMissing = new Option<bool>("--if-not-exists") { Description = "do not fail where a topic exists" };
        var dryRun = Options.DryRun();
        return new ClusterCommand("create", "create topics", async session =>
        {
            var configs = Options.ParseAssignments(session.Get(settings)!);
            var newTopics = session.Get(names)
                .Distinct()
                .Select(
                    name => new NewTopic(name, session.Get(partitions), session.Get(replicas)) { Configs = configs });
            var created = await session.Admin.CreateTopicsAsync(newTopics, session.Get(dryRun)).ConfigureAwait(false);
            var verb = session.Get(dryRun) ? "Could create" : "Created";
            foreach (var (name, topic) in created.Values)
            {
                var message = $"{verb} the topic '{name}'";
                if (topic.Partitions > 0)
                {
                    message += $" with {Count(topic.Partitions, "partition")} on {Count(topic.ReplicationFactor, "broker")}";
                }

                session.Output.WriteResult(
                    $"{message}.",
                    ("topic", name),
                    ("partitions", NullIfUnknown(topic.Partitions)),
                    ("replicas", NullIfUnknown(topic.ReplicationFactor)));
            }

            ThrowOnErrorExcept(created, session.Get(ifMissing) ? ErrorCode.TopicAlreadyExists : null);
        }) { names, partitions, replicas, settings, ifMissing, dryRun };
    }

    public static ClusterCommand CreateAlterCommand()
    {
        var name = Options.Topic();
        var partitions = new Option<int?>("--partitions", "-p")
        {
            HelpName = "N",
            Description = "how many it is to have in all; records with a key may then go to another partition than before"
        };
        var settings = Options.Set("a new value for a setting; may be repeated");
        var resets = new Option<string[]>("--reset")
        {
            HelpName = "KEY",
            Description = "a setting that takes the brokers' value again; may be repeated",
            DefaultValueFactory = _ => []
        };
        var yes = Options.Yes();
        return new ClusterCommand("alter", "give a topic more partitions or other settings", async session =>
        {
            var topic = session.Get(name);
            ConfigChange[] changes =
            [
                .. Options.ParseAssignments(session.Get(settings)!)
                    .Select(assignment => ConfigChange.Set(assignment.Key, assignment.Value)),
                .. session.Get(resets)!.Select(ConfigChange.Reset)
            ];
            if (changes.Length == 0 && session.Get(partitions) is null)
            {
                throw new CommandException("There is nothing to change: --partitions, --set or --reset is missing.");
            }

            if (session.Get(partitions) is not null
                && await CompactedKeyMove.FindAsync(session.Admin, topic, changes).ConfigureAwait(false) is { } move)
            {
                session.Confirm(yes, move);
            }

            if (changes.Length > 0)
            {
                await ConfigCommands.AlterAsync(session, ConfigResource.Topic(topic), changes, yes)
                    .ConfigureAwait(false);
            }

            var changed = changes.Select(change => change.Name).ToList();
            if (session.Get(partitions) is { } total)
            {
                await session.Admin.CreatePartitionsAsync(topic, total).ConfigureAwait(false);
                changed.Add("partitions");
            }

            session.Output.WriteResult($"Changed the topic '{topic}'.", ("topic", topic), ("changed", changed));
        }) { name, partitions, settings, resets, yes };
    }

    public static ClusterCommand CreateEmptyCommand()
    {
        var names = Options.Topics();
        var before = new Option<string?>("--before")
        {
            HelpName = "PLACE",
            Description = "only older records: before an offset, a time such as 2026-12-24T18:00Z, or how long ago, such as 7d"
        };
        var yes = Options.Yes();
        return new ClusterCommand(
            "empty", "delete all records of topics, or older ones; the topics keep their settings", async session =>
            {
                var topics = await DescribeTopicsAsync(session, session.Get(names)).ConfigureAwait(false);
                topics.ThrowIfFailed();
                var newStartOffsets = await FindNewStartOffsetsAsync(
                    session,
                    [.. topics.Values.Values.SelectMany(GetPartitions)],
                    session.Get(before)).ConfigureAwait(false);
                var loss =
                    await DescribeLossAsync(session, topics.Values.Values, newStartOffsets).ConfigureAwait(false);
                session.Confirm(yes, $"This deletes {loss}.");
                var deleted = await session.Admin.DeleteRecordsAsync(newStartOffsets).ConfigureAwait(false);
                deleted.ThrowIfFailed();
                foreach (var name in topics.Succeeded)
                {
                    var action = session.Has(before) ? "Deleted the older records of" : "Emptied";
                    session.Output.WriteResult($"{action} the topic '{name}'.", ("topic", name));
                }
            }) { names, before, yes };
    }

    public static ClusterCommand CreateDeleteCommand()
    {
        var names = Options.Topics();
        var ifExists = new Option<bool>("--if-exists") { Description = "do not fail where a topic does not exist" };
        var yes = Options.Yes();
        return new ClusterCommand("delete", "delete topics and their records", async session =>
        {
            var topics = await DescribeTopicsAsync(session, session.Get(names)).ConfigureAwait(false);
            ThrowOnErrorExcept(topics, session.Get(ifExists) ? ErrorCode.UnknownTopicOrPartition : null);
            if (topics.Succeeded.Count == 0)
            {
                return;
            }

            var quotedNames = string.Join(", ", topics.Succeeded.Select(name => $"'{name}'"));
            var loss = await DescribeLossAsync(session, topics.Values.Values).ConfigureAwait(false);
            session.Confirm(yes, $"This deletes {quotedNames} with {loss}.");
            var deleted = await session.Admin.DeleteTopicsAsync(topics.Succeeded).ConfigureAwait(false);
            foreach (var name in deleted.Succeeded)
            {
                session.Output.WriteResult($"Deleted the topic '{name}'.", ("topic", name));
            }

            deleted.ThrowIfFailed();
        }) { names, ifExists, yes };
    }

    private static int? NullIfUnknown(int count) => count > 0 ? count : null;

    /// <summary>The new start offset of each partition; null to delete all its records.</summary>
    private static async Task<Dictionary<TopicPartition, long?>> FindNewStartOffsetsAsync(
        Session session, List<TopicPartition> partitions, string? before)
    {
        if (before is null)
        {
            return partitions.ToDictionary(partition => partition, _ => (long?)null);
        }

        var starts = await ListOffsetsAsync(session, partitions, OffsetSpec.Earliest).ConfigureAwait(false);
        var ends = await ListOffsetsAsync(session, partitions, OffsetSpec.Latest).ConfigureAwait(false);
        long ClampToLog(TopicPartition partition, long offset) =>
            Math.Clamp(offset, starts[partition].Offset ?? 0, ends[partition].Offset ?? 0);
        if (long.TryParse(before, NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
        {
            return partitions.ToDictionary(partition => partition, partition => (long?)ClampToLog(partition, offset));
        }

        if (!TimeText.TryParse(before, DateTimeOffset.UtcNow, out var time))
        {
            throw new CommandException(
                $"'{before}' is no place: --before takes an offset, a time such as 2026-12-24T18:00Z, or how long ago, such as 7d.");
        }

        // If no record has this time or a later one, all are older, so use the end offset.
        var offsetsAtTime = await ListOffsetsAsync(session, partitions, OffsetSpec.At(time)).ConfigureAwait(false);
        return partitions.ToDictionary(
            partition => partition, partition => (long?)(offsetsAtTime[partition].Offset ?? ends[partition].Offset));
    }

    private static Task<Results<string, TopicDescription>> DescribeTopicsAsync(Session session, string[] names) =>
        session.Admin.DescribeTopicsAsync(names.Distinct());

    /// <summary>Describes what would be deleted, in records and partitions.</summary>
    /// <param name="before">The new start offsets; null if all records are deleted.</param>
    private static async Task<string> DescribeLossAsync(
        Session session,
        IEnumerable<TopicDescription> topics,
        IReadOnlyDictionary<TopicPartition, long?>? before = null)
    {
        var topicList = topics.ToList();
        // Skip partitions without a leader, because the request would wait for them.
        var partitions = topicList
            .SelectMany(topic =>
                topic.Partitions.Where(partition => partition.Leader is not null)
                    .Select(partition => new TopicPartition(topic.Name, partition.Partition)))
            .ToList();
        var ends = await ListOffsetsAsync(session, partitions, OffsetSpec.Latest).ConfigureAwait(false);
        var sumOfNewStarts = ends.Sum(end => before?.GetValueOrDefault(end.Key) ?? end.Value.Offset ?? 0);
        var starts = await ListOffsetsAsync(session, partitions, OffsetSpec.Earliest).ConfigureAwait(false);
        var recordCount = sumOfNewStarts - starts.Sum(start => start.Value.Offset ?? 0);
        var partitionCount = topicList.Sum(topic => topic.Partitions.Count);
        return $"{Count(recordCount, "record")} in {Count(partitionCount, "partition")}";
    }

    private static async Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> ListOffsetsAsync(
        Session session, List<TopicPartition> partitions, OffsetSpec spec)
    {
        var request = partitions.ToDictionary(partition => partition, _ => spec);
        var offsets = await session.Admin.ListOffsetsAsync(request).ConfigureAwait(false);
        return offsets.Values;
    }

    private static IEnumerable<TopicPartition> GetPartitions(TopicDescription topic) =>
        topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.Partition));

    /// <exception cref="ClientException">There is an error other than the accepted one.</exception>
    private static void ThrowOnErrorExcept(Results<string> results, ErrorCode? accepted)
    {
        if (results.Errors.Values.Any(error => error.Code != accepted))
        {
            results.ThrowIfFailed();
        }
    }
}
