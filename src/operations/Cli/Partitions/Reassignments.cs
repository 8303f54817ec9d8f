using System.CommandLine;
using System.Globalization;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Model;
using Milena.Operations;
using Milena.Operations.Partitions;

namespace Milena.Cli.Partitions;

/// <summary>The commands that move partitions to other brokers.</summary>
internal static class Reassignments
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan DirectoriesTimeout = ResponseTimeout.FromSeconds(5);

    public static ClusterCommand CreateReassignCommand()
    {
        var selection = PartitionCommands.CreatePartitionsArgument(ArgumentArity.OneOrMore);
        var targetBrokers = new Option<string?>("--brokers")
        {
            HelpName = "N,...",
            Description = "those that are to hold the partitions  (default: all that respond; cordoned ones only if needed)"
        }.Completing(ClusterNames.Brokers);
        var replicas = new Option<int?>("--replicas", "-r")
        {
            HelpName = "N",
            Description = "how many brokers are to hold each partition  (default: as many as now)"
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "show what would move, and move nothing" };
        var wait = new Option<bool>("--wait") { Description = "end only when everything has moved" };
        return new ClusterCommand("reassign", "share partitions out among brokers", async session =>
        {
            var partitions = await PartitionText.FindAsync(session.Admin, session.Get(selection)).ConfigureAwait(false);
            var currentReplicas = partitions.ToDictionary(pair => pair.Key, pair => pair.Value.Replicas);
            var racksByBroker =
                await SelectBrokersWithRacksAsync(session, session.Get(targetBrokers)).ConfigureAwait(false);
            if (session.Get(targetBrokers) is null)
            {
                var needed = session.Get(replicas) ?? currentReplicas.Values.Max(assigned => (int?)assigned.Count) ?? 0;
                await LeaveOutCordonedBrokersAsync(session, racksByBroker, needed).ConfigureAwait(false);
            }

            var plan = PlanReassignment(currentReplicas, racksByBroker, session.Get(replicas));
            session.Output.WriteRows(
                plan.OrderBy(pair => pair.Key.Topic, StringComparer.Ordinal)
                    .ThenBy(pair => pair.Key.Partition)
                    .ToList(),
                "Nothing has to move.",
                new("topic", pair => pair.Key.Topic),
                new("partition", pair => pair.Key.Partition),
                new("from", pair => currentReplicas[pair.Key]),
                new("to", pair => pair.Value));
            if (plan.Count == 0 || session.Get(dryRun))
            {
                return;
            }

            var targets = plan.ToDictionary(pair => pair.Key, pair => (IReadOnlyList<int>?)pair.Value);
            var result = await session.Admin.ReassignPartitionsAsync(targets).ConfigureAwait(false);
            result.ThrowIfFailed();
            if (session.Get(wait))
            {
                await WaitForReassignmentsAsync(session, plan.Keys.ToList()).ConfigureAwait(false);
            }
            else if (!session.Output.IsJson)
            {
                session.Output.WriteResult("They move now. To see how far they are: milena partition moves");
            }
        }, "Each broker gets its share, and as few copies move as that allows.")
        {
            selection,
            targetBrokers,
            replicas,
            dryRun,
            wait,
        };
    }

    public static ClusterCommand CreateMovesCommand() =>
        new("moves", "list partitions that move to other brokers", async session =>
            session.Output.WriteRows(
                (await session.Admin.ListReassignmentsAsync().ConfigureAwait(false)).ToList(),
                "No partition moves.",
                new("topic", pair => pair.Key.Topic),
                new("partition", pair => pair.Key.Partition),
                new("replicas", pair => pair.Value.Replicas),
                new("adding", pair => pair.Value.Adding),
                new("removing", pair => pair.Value.Removing)));

    public static ClusterCommand CreateCancelCommand()
    {
        var selection = PartitionCommands.CreatePartitionsArgument(ArgumentArity.ZeroOrMore);
        return new ClusterCommand(
            "cancel", "have partitions stay where they are, though they began to move", async session =>
            {
                var names = session.Get(selection);
                List<TopicPartition>? partitions = null;
                if (names.Length > 0)
                {
                    var descriptions = await PartitionText.FindAsync(session.Admin, names).ConfigureAwait(false);
                    partitions = descriptions.Keys.ToList();
                }

                var moving = await session.Admin.ListReassignmentsAsync(partitions).ConfigureAwait(false);
                if (moving.Count > 0)
                {
                    // A null list of replicas cancels a reassignment.
                    var cancellations = moving.Keys.ToDictionary(
                        partition => partition, _ => (IReadOnlyList<int>?)null);
                    var result = await session.Admin.ReassignPartitionsAsync(cancellations).ConfigureAwait(false);
                    result.ThrowIfFailed();
                }

                session.Output.WriteResult(
                    $"Cancelled the moves of {ErrorText.Count(moving.Count, "partition")}.",
                    ("cancelled", moving.Count));
            }, "Without names: all that move.") { selection };
    }

    private static IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>> PlanReassignment(
        Dictionary<TopicPartition, IReadOnlyList<int>> currentReplicas, Dictionary<int, string?> brokers, int? replicas)
    {
        try
        {
            return ReassignmentPlan.Make(currentReplicas, brokers, replicas);
        }
        catch (ArgumentException)
        {
            var replicationFactor = replicas ?? currentReplicas.Values.Max(assigned => assigned.Count);
            throw new CommandException(
                $"{ErrorText.Count(brokers.Count, "broker")} cannot hold {replicationFactor} replicas of each partition. "
                    + "Name more with --brokers, or fewer replicas with --replicas.");
        }
    }

    private static async Task<Dictionary<int, string?>> SelectBrokersWithRacksAsync(Session session, string? brokerIds)
    {
        var liveBrokers =
            (await session.Admin.DescribeClusterAsync().ConfigureAwait(false)).Brokers.ToDictionary(
                broker => broker.Id, broker => broker.Rack);
        if (brokerIds is null)
        {
            return liveBrokers;
        }

        var selectedBrokers = new Dictionary<int, string?>();
        foreach (var text in brokerIds.Split(',', StringSplitOptions.TrimEntries))
        {
            if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                || !liveBrokers.TryGetValue(id, out var rack))
            {
                throw new CommandException(
                    $"There is no broker '{text}' that responds. 'milena cluster brokers' shows them.");
            }

            selectedBrokers[id] = rack;
        }

        return selectedBrokers;
    }

    /// <summary>
    /// Keeps all brokers if fewer than <paramref name="needed"/> would remain, because replicas may stay on a cordoned
    /// one. A broker that does not describe its directories counts as not cordoned.
    /// </summary>
    private static async Task LeaveOutCordonedBrokersAsync(
        Session session, Dictionary<int, string?> brokers, int needed)
    {
        var checks = brokers.Keys.ToDictionary(id => id, id => IsCordonedAsync(session, id));
        await Task.WhenAll(checks.Values).ConfigureAwait(false);
        var cordoned = checks.Where(check => check.Value.Result).Select(check => check.Key).ToList();
        if (brokers.Count - cordoned.Count >= needed)
        {
            cordoned.ForEach(id => brokers.Remove(id));
        }
    }

    private static async Task<bool> IsCordonedAsync(Session session, int brokerId)
    {
        var result = await ResponseTimeout.OrNullAsync<Results<int, IReadOnlyList<LogDirectory>>>(
            async deadline => await session.Admin
                .DescribeLogDirectoriesAsync([brokerId], partitions: [], deadline).ConfigureAwait(false),
            DirectoriesTimeout,
            session.Stopped).ConfigureAwait(false);
        var directories = result?.Values.GetValueOrDefault(brokerId) ?? [];
        return directories.Count > 0
            && directories.All(directory => directory.IsCordoned || directory.Error is not null);
    }

    private static async Task WaitForReassignmentsAsync(Session session, List<TopicPartition> partitions)
    {
        using var progress = session.Progress("Moving");
        while (await session.Admin.ListReassignmentsAsync(partitions, session.Stopped).ConfigureAwait(false)
            is { Count: > 0 } moving)
        {
            progress.Report(partitions.Count - moving.Count, partitions.Count);
            await Task.Delay(PollInterval, session.Stopped).ConfigureAwait(false);
        }
    }
}
