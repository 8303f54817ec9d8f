using System.CommandLine;
using System.Globalization;
using Milena.Cli.Configs;
using Milena.Client;
using Milena.Model;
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
            var configs = Options.Assignments(session.Get(settings)!);
            var created = await session.Admin.CreateTopicsAsync(
                session.Get(names)
                    .Distinct()
                    .Select(name => new NewTopic(name, session.Get(partitions), session.Get(replicas)) { Configs = configs }),
                session.Get(dryRun)).ConfigureAwait(false);
            foreach (var (name, topic) in created.Values)
            {
                session.Output.Done(
                    $"{(session.Get(dryRun) ? "Could create" : "Created")} the topic '{name}'"
                        + $"{(topic.Partitions > 0
                            ? $" with {Count(topic.Partitions, "partition")} on {Count(topic.ReplicationFactor, "broker")}"
                            : "")}.",
                    ("topic", name),
                    ("partitions", topic.Partitions > 0 ? topic.Partitions : null),
                    ("replicas", topic.ReplicationFactor > 0 ? topic.ReplicationFactor : null));
            }

            ThrowBut(created, session.Get(ifMissing) ? ErrorCode.TopicAlreadyExists : null);
        }) { names, partitions, replicas, settings, ifMissing, dryRun };
    }

    public static ClusterCommand Alter()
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
                .. Options.Assignments(session.Get(settings)!).Select(assignment => ConfigChange.Set(assignment.Key, assignment.Value)),
                .. session.Get(resets)!.Select(ConfigChange.Reset)
            ];
            if (changes.Length == 0 && session.Get(partitions) is null)
            {
                throw new CommandException("There is nothing to change: --partitions, --set or --reset is missing.");
            }

            if (changes.Length > 0)
            {
                await ConfigCommands.AlterAsync(session, ConfigResource.Topic(topic), changes, yes).ConfigureAwait(false);
            }

            if (session.Get(partitions) is { } total)
            {
                await session.Admin.CreatePartitionsAsync(topic, total).ConfigureAwait(false);
            }

            session.Output.Done(
                $"Changed the topic '{topic}'.",
                ("topic", topic),
                ("changed", changes.Select(change => change.Name).Concat(session.Get(partitions) is null ? [] : ["partitions"])));
        }) { name, partitions, settings, resets, yes };
    }

    public static ClusterCommand Empty()
    {
        var names = Options.Topics();
        var before = new Option<string?>("--before")
        {
            HelpName = "PLACE",
            Description = "only older records: before an offset, a time such as 2026-12-24T18:00Z, or how long ago, such as 7d"
        };
        var yes = Options.Yes();
        return new ClusterCommand("empty", "delete all records of topics, or older ones; the topics keep their settings", async session =>
        {
            var found = await FindAsync(session, session.Get(names)).ConfigureAwait(false);
            found.ThrowIfFailed();
            var ends = await PlacesAsync(session, [.. found.Values.Values.SelectMany(PartitionsOf)], session.Get(before)).ConfigureAwait(false);
            session.Confirm(yes, $"This deletes {await LossAsync(session, found.Values.Values, ends).ConfigureAwait(false)}.");
            var deleted = await session.Admin.DeleteRecordsAsync(ends).ConfigureAwait(false);
            deleted.ThrowIfFailed();
            foreach (var name in found.Succeeded)
            {
                session.Output.Done(
                    session.Has(before) ? $"Deleted the older records of the topic '{name}'." : $"Emptied the topic '{name}'.", ("topic", name));
            }
        }) { names, before, yes };
    }

    public static ClusterCommand Delete()
    {
        var names = Options.Topics();
        var ifThere = new Option<bool>("--if-exists") { Description = "do not fail where a topic does not exist" };
        var yes = Options.Yes();
        return new ClusterCommand("delete", "delete topics and their records", async session =>
        {
            var found = await FindAsync(session, session.Get(names)).ConfigureAwait(false);
            ThrowBut(found, session.Get(ifThere) ? ErrorCode.UnknownTopicOrPartition : null);
            if (found.Succeeded.Count == 0)
            {
                return;
            }

            session.Confirm(
                yes,
                $"This deletes {string.Join(", ", found.Succeeded.Select(name => $"'{name}'"))} with "
                    + $"{await LossAsync(session, found.Values.Values).ConfigureAwait(false)}.");
            var deleted = await session.Admin.DeleteTopicsAsync(found.Succeeded).ConfigureAwait(false);
            foreach (var name in deleted.Succeeded)
            {
                session.Output.Done($"Deleted the topic '{name}'.", ("topic", name));
            }

            deleted.ThrowIfFailed();
        }) { names, ifThere, yes };
    }

    /// <summary>The new start offset of each partition; null to delete all its records.</summary>
    private static async Task<Dictionary<TopicPartition, long?>> PlacesAsync(Session session, List<TopicPartition> partitions, string? before)
    {
        if (before is null)
        {
            return partitions.ToDictionary(partition => partition, _ => (long?)null);
        }

        var starts = (await session.Admin.ListOffsetsAsync(partitions.ToDictionary(partition => partition, _ => OffsetSpec.Earliest))
            .ConfigureAwait(false)).Values;
        var ends = (await session.Admin.ListOffsetsAsync(partitions.ToDictionary(partition => partition, _ => OffsetSpec.Latest))
            .ConfigureAwait(false)).Values;
        long Clamp(TopicPartition partition, long offset) => Math.Clamp(offset, starts[partition].Offset ?? 0, ends[partition].Offset ?? 0);
        if (long.TryParse(before, NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
        {
            return partitions.ToDictionary(partition => partition, partition => (long?)Clamp(partition, offset));
        }

        if (!TimeText.TryParse(before, DateTimeOffset.UtcNow, out var time))
        {
            throw new CommandException(
                $"'{before}' is no place: --before takes an offset, a time such as 2026-12-24T18:00Z, or how long ago, such as 7d.");
        }

        // If no record has this time or a later one, all are older, so use the end offset.
        var found = (await session.Admin.ListOffsetsAsync(partitions.ToDictionary(partition => partition, _ => OffsetSpec.At(time)))
            .ConfigureAwait(false)).Values;
        return partitions.ToDictionary(partition => partition, partition => (long?)(found[partition].Offset ?? ends[partition].Offset));
    }

    private static Task<Results<string, TopicDescription>> FindAsync(Session session, string[] names) =>
        session.Admin.DescribeTopicsAsync(names.Distinct());

    /// <summary>Describes what would be deleted, in records and partitions.</summary>
    /// <param name="before">The new start offsets; null if all records are deleted.</param>
    private static async Task<string> LossAsync(
        Session session, IEnumerable<TopicDescription> topics, IReadOnlyDictionary<TopicPartition, long?>? before = null)
    {
        var all = topics.ToList();
        // Skip partitions without a leader, because the request would wait for them.
        var partitions = all
            .SelectMany(topic =>
                topic.Partitions.Where(partition => partition.Leader is not null)
                    .Select(partition => new TopicPartition(topic.Name, partition.Partition)))
            .ToList();
        async Task<long> SumAsync(OffsetSpec spec) =>
            (await session.Admin.ListOffsetsAsync(partitions.ToDictionary(partition => partition, _ => spec)).ConfigureAwait(false)).Values
                .Sum(found => (spec == OffsetSpec.Latest ? before?.GetValueOrDefault(found.Key) : null) ?? found.Value.Offset ?? 0);
        return $"{Count(await SumAsync(OffsetSpec.Latest).ConfigureAwait(false)
            - await SumAsync(OffsetSpec.Earliest).ConfigureAwait(false), "record")} in "
            + $"{Count(all.Sum(topic => topic.Partitions.Count), "partition")}";
    }

    private static IEnumerable<TopicPartition> PartitionsOf(TopicDescription topic) =>
        topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.Partition));

    /// <exception cref="ClientException">There is an error other than the accepted one.</exception>
    private static void ThrowBut(Results<string> results, ErrorCode? accepted)
    {
        if (results.Errors.Values.Any(error => error.Code != accepted))
        {
            results.ThrowIfFailed();
        }
    }
}
