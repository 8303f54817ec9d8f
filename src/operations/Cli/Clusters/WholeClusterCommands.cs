using System.CommandLine;
using Milena.Cli.Access;
using Milena.Cli.Diagnostics;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Operations.Clusters;
using Milena.Operations.Diagnostics;

namespace Milena.Cli.Clusters;

/// <summary><c>milena cluster</c>: brokers, health, features and the metadata quorum.</summary>
internal static class WholeClusterCommands
{
    public static Command Create() =>
        new("cluster")
        {
            CreateHealthCommand("health"),
            CreateBrokersCommand(),
            NodeCommands.CreateAdd(),
            NodeCommands.CreateRemove(),
            NodeCommands.CreateReplace(),
            CreateForgetCommand(),
            CreateFeaturesCommand(),
            CreateUpgradeCommand(),
            CreateQuorumCommand(),
        };

    /// <summary>
    /// <c>milena status</c>, which is <c>milena cluster health</c> under the name that users try first.
    /// </summary>
    public static Command CreateStatus() => CreateHealthCommand("status");

    private static ClusterCommand CreateHealthCommand(string name) =>
        new(name, "tell whether all brokers and partitions are healthy", async session =>
        {
            var cluster = await ScanClusterAsync(session).ConfigureAwait(false);
            var health = cluster.Health;
            if (health.Facts.Brokers.Any(broker => broker.AreDisksHidden))
            {
                session.Warn(
                [
                    "Whether disks are full or damaged is unknown: that needs Describe and DescribeConfigs on the cluster.",
                ]);
            }

            // Overdue schedules do not affect the exit code, because the brokers still work.
            session.Warn(new OverdueSchedules().Check(health.Facts).Select(finding => $"{finding}"));
            await WorkWarnings.PrintAsync(session, health).ConfigureAwait(false);
            session.Warn(new SecondClusters().Check(health.Facts).Select(finding => $"{finding}"));
            session.Warn(new LostRecords().Check(health.Facts).Select(finding => $"{finding}"));
            var membership = new ClusterMembership(health.Facts);
            session.Output.WriteDetails(
                ("cluster", cluster.ClusterId),
                ("healthy", health.IsHealthy),
                ("brokers", cluster.Brokers.Count),
                ("silent brokers", FindBrokersWith(SymptomKind.Silent)),
                ("failed directories", FindDirectoriesWith(SymptomKind.FailedDirectory)),
                ("partitions", cluster.Partitions),
                ("without leader", FormatMetadataCount(cluster.WithoutLeader)),
                ("lack replicas", FormatMetadataCount(cluster.UnderReplicated)),
                ("damaged partitions", CountPartitionsWith(SymptomKind.Damaged)),
                ("unknown partitions", CountPartitionsWith(SymptomKind.Unknown)),
                ("full directories", FindDirectoriesWith(SymptomKind.DiskFull)),
                ("brokers without quorum", FindBrokersWith(SymptomKind.NoQuorum)),
                ("voters", FormatNodes(membership.Voters.Select(voter => voter.Id))),
                ("absent voters", FormatNodes(membership.AbsentVoters)),
                ("unsafe to restart", FormatNodes(membership.UnsafeToRestart)),
                ("checked", health.Facts.At));
            return health.IsHealthy ? ExitCodes.Success : ExitCodes.Failure;

            // Text output shows "unknown" if the metadata is unconfirmed. JSON output always has a number.
            object FormatMetadataCount(int count) =>
                health.Facts.IsMetadataConfirmed || session.Output.IsJson ? count : HealthText.Unknown;

            // Without the nodes' reports, an empty list would look like good news.
            object? FormatNodes(IEnumerable<int> ids)
            {
                if (membership.Reports.Count > 0)
                {
                    return ids;
                }

                return session.Output.IsJson ? null : HealthText.Unknown;
            }

            IEnumerable<int?> FindBrokersWith(SymptomKind kind) =>
                health.SymptomsOf(kind).Select(symptom => symptom.Broker);

            IEnumerable<string> FindDirectoriesWith(SymptomKind kind) =>
                health.SymptomsOf(kind)
                    .Where(symptom => symptom.Directory is not null)
                    .Select(symptom => $"{symptom.Broker}:{symptom.Directory}");

            int CountPartitionsWith(SymptomKind kind) =>
                new HealthState(health.SymptomsOf(kind)).Symptoms.Sum(symptom => symptom.Partitions);
        }, "Ends with 1 if they are not, or if that cannot be confirmed. 'milena topic list --unhealthy' names the topics. "
            + "'milena doctor' says what to do, and also checks connectors and queries.");

    private static ClusterCommand CreateBrokersCommand() =>
        new("brokers", "list brokers with what they hold", async session =>
        {
            var cluster = await ScanClusterAsync(session).ConfigureAwait(false);
            session.Output.WriteRows(
                cluster.Brokers,
                "There are no brokers.",
                new("broker", broker => broker.Id),
                new("address", broker => $"{broker.Host}:{broker.Port}"),
                new("rack", broker => broker.Rack),
                new("state", broker => HealthText.OfBroker(broker.Health)),
                new("leads", broker => broker.Leads),
                new("replicas", broker => broker.Replicas),
                new("in sync", broker => broker.InSync),
                new("size", broker => broker.Bytes is { } bytes ? new ByteCount(bytes) : null));
        });

    private static ClusterCommand CreateForgetCommand()
    {
        var broker = new Argument<int>("BROKER").Completing(ClusterNames.Brokers);
        var yes = Options.Yes();
        return new ClusterCommand("forget", "forget a broker that does not come back", async session =>
        {
            var cluster = await session.Admin.DescribeClusterAsync().ConfigureAwait(false);
            if (cluster.Brokers.Any(description => description.Id == session.Get(broker)))
            {
                // Refuse a running broker: it would continue outside the cluster, and its partitions would lose their
                // leader.
                throw new CommandException(
                    $"Broker {session.Get(broker)} is running. Stop it first.", ExitCodes.Failure);
            }

            session.Confirm(yes, $"This has the cluster forget broker {session.Get(broker)}.");
            await session.Admin.UnregisterBrokerAsync(session.Get(broker)).ConfigureAwait(false);
            session.Output.WriteResult(
                $"The cluster has forgotten broker {session.Get(broker)}.", ("broker", session.Get(broker)));
        }, "It loses its vote in the metadata quorum, but its replicas do not move. 'milena cluster remove' does both.")
        {
            broker,
            yes,
        };
    }

    private static ClusterCommand CreateFeaturesCommand() =>
        new("features", "show the levels of features that the cluster has agreed on", async session =>
        {
            session.Output.WriteRows(
                await FeatureTable.ReadAsync(session.Admin).ConfigureAwait(false),
                "The cluster has no features.",
                new("feature", feature => feature.Name),
                new("level", feature => feature.Level),
                new("lowest", feature => feature.Lowest),
                new("highest", feature => feature.Highest),
                new("held back by", feature => feature.HeldBackBy));
        }, "The lowest and highest are those that the program of the broker knows. At level N of milena.version, no "
            + "broker before release 0.N.0 can join. It rises by itself once all registered brokers are upgraded.");

    private static ClusterCommand CreateUpgradeCommand()
    {
        var levels = new Argument<string[]>("FEATURE=LEVEL") { Arity = ArgumentArity.OneOrMore };
        var downgrade = new Option<bool>("--downgrade")
        {
            Description = "also to lower levels, where no metadata is lost by it",
        };
        var dryRun = Options.DryRun();
        return new ClusterCommand("upgrade", "have the cluster agree on other levels of features", async session =>
        {
            var newLevels = Options.ParseAssignments(session.Get(levels))
                .ToDictionary(assignment => assignment.Key, assignment => ParseFeatureLevel(assignment.Value));
            var change = session.Get(downgrade) ? FeatureChange.SafeDowngrade : FeatureChange.UpgradeOnly;
            await session.Admin.UpdateFeaturesAsync(newLevels, change, session.Get(dryRun)).ConfigureAwait(false);

            var verb = session.Get(dryRun) ? "could agree" : "has agreed";
            var levelsText = string.Join(", ", newLevels.Select(pair => $"{pair.Key}={pair.Value}"));
            session.Output.WriteResult(
                $"The cluster {verb} on {levelsText}.",
                [.. newLevels.Select(pair => (pair.Key, (object?)pair.Value))]);
        }) { levels, downgrade, dryRun };
    }

    private static short ParseFeatureLevel(string text)
    {
        if (!short.TryParse(text, out var level))
        {
            throw new CommandException($"A level is a number, such as metadata.version=27, not '{text}'.");
        }

        return level;
    }

    private static ClusterCommand CreateQuorumCommand() =>
        new("quorum", "show the nodes that keep the cluster's metadata", async session =>
        {
            var quorum = await session.Admin.DescribeQuorumAsync().ConfigureAwait(false);
            var leaderEndOffset = quorum.Voters.FirstOrDefault(voter => voter.Id == quorum.Leader)?.LogEndOffset;
            session.Output.WriteDetails(
                ("leader", quorum.Leader),
                ("epoch", quorum.LeaderEpoch),
                ("committed", quorum.HighWatermark),
                ("nodes", new Table<(QuorumReplica Node, string Role)>(
                    quorum.Voters.Select(node => (node, node.Id == quorum.Leader ? "leader" : "voter"))
                        .Concat(quorum.Observers.Select(node => (node, "observer"))),
                    new("node", entry => entry.Node.Id),
                    new("role", entry => entry.Role),
                    new("end", entry => entry.Node.LogEndOffset),
                    new("lag", entry => leaderEndOffset - entry.Node.LogEndOffset),
                    new("caught up", entry => entry.Node.LastCaughtUp),
                    new("directory", entry => entry.Node.DirectoryId.ToString()))));
        });

    private static Task<ClusterSnapshot> ScanClusterAsync(Session session) =>
        new ClusterScanner(session.Admin, session.Health, TimeProvider.System)
            .TakeAsync(before: null, CancellationToken.None);
}
