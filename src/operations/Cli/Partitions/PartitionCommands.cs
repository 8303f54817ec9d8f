using System.CommandLine;
using Milena.Cli.Diagnostics;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Cli.Partitions;

/// <summary><c>milena partition</c>: leaders, brokers and directories of partitions.</summary>
internal static class PartitionCommands
{
    public static Command Create() =>
        new("partition")
        {
            Reassignments.CreateReassignCommand(),
            Reassignments.CreateMovesCommand(),
            Reassignments.CreateCancelCommand(),
            CreateElectCommand(),
            CreateDirectoriesCommand(),
            CreateMoveCommand(),
        };

    /// <summary>The argument for <see cref="PartitionText.FindAsync"/>.</summary>
    internal static Argument<string[]> CreatePartitionsArgument(ArgumentArity arity) =>
        new Argument<string[]>("TOPIC[:N,...]")
        {
            Arity = arity,
            Description = "all partitions of a topic, or some by their numbers"
        }.Completing(ClusterNames.Topics);

    private static ClusterCommand CreateElectCommand()
    {
        var selection = CreatePartitionsArgument(ArgumentArity.ZeroOrMore);
        var unclean = new Option<bool>("--unclean")
        {
            Description = "take any replica that is alive where none in sync is: records that only the others have are lost"
        };
        var yes = Options.Yes();
        return new ClusterCommand("elect", "give partitions their preferred leaders", async session =>
        {
            if (session.Get(unclean))
            {
                session.Confirm(yes, "This can lose records that were acknowledged.");
            }

            var names = session.Get(selection);
            IEnumerable<TopicPartition>? partitions = null;
            if (names.Length > 0)
            {
                var descriptions = await PartitionText.FindAsync(session.Admin, names).ConfigureAwait(false);
                partitions = descriptions.Keys;
            }

            var electionType = session.Get(unclean) ? ElectionType.Unclean : ElectionType.Preferred;
            var elected = await session.Admin.ElectLeadersAsync(partitions, electionType).ConfigureAwait(false);
            session.Output.WriteResult(
                $"{ErrorText.Count(elected.Succeeded.Count, "partition")} with the preferred leader.",
                ("elected", elected.Succeeded.Count),
                ("failed", elected.Errors.Count));
            elected.ThrowIfFailed();
        }, "Without names: all partitions.") { selection, unclean, yes };
    }

    private static ClusterCommand CreateDirectoriesCommand()
    {
        var brokers = new Argument<int[]>("BROKER") { Arity = ArgumentArity.ZeroOrMore }
            .Completing(ClusterNames.Brokers);
        return new ClusterCommand("directories", "show the log directories of brokers", async session =>
        {
            var health = new ClusterHealth(
                await session.Health.ReadDirectoriesAsync(session.Get(brokers) ?? []).ConfigureAwait(false));
            var unfencedBrokers = health.Facts.Brokers.Where(broker => !broker.IsFenced).ToList();
            var brokerIds = session.Get(brokers) is { Length: > 0 } namedIds
                ? namedIds
                : [.. unfencedBrokers.Select(broker => broker.Id)];
            var cordoned = session.Output.TextOrJson("cordoned", json: "takes nothing new");
            var future = session.Output.TextOrJson("future replicas", json: "arriving");
            session.Output.WriteRows(
                unfencedBrokers.SelectMany(
                    broker =>
                        broker.Directories.Select(directory => (Broker: broker.Id, Directory: directory))).ToList(),
                "The brokers have no log directories.",
                new("broker", entry => entry.Broker),
                new("directory", entry => entry.Directory.Path),
                new("state", entry => FormatState(entry.Broker, entry.Directory)),
                new("partitions", entry => entry.Directory.Replicas.Count(replica => !replica.IsFuture)),
                new(future, entry => entry.Directory.Replicas.Count(replica => replica.IsFuture)),
                new("size", entry => new ByteCount(entry.Directory.Replicas.Sum(replica => replica.SizeBytes))),
                new("free", entry => entry.Directory.FreeBytes is { } free ? new ByteCount(free) : null));
            foreach (var id in brokerIds)
            {
                ThrowIfDirectoriesUnavailable(id, unfencedBrokers.Find(broker => broker.Id == id));
            }

            string FormatState(int broker, DirectoryFacts directory)
            {
                var state = health.OfDirectory(broker, directory.Path);
                return state.IsHealthy && directory.IsCordoned ? cordoned : HealthText.OfDirectory(state);
            }
        }) { brokers };
    }

    private static void ThrowIfDirectoriesUnavailable(int id, BrokerFacts? broker)
    {
        switch (broker)
        {
            case null:
                throw new CommandException(
                    $"The log directories of broker {id} are unknown: it is not in the cluster now.",
                    ExitCodes.Failure);
            case { IsSilent: true }:
                throw new CommandException(
                    $"The log directories of broker {id} are unknown: it does not respond.", ExitCodes.Unreachable);
            case { DirectoriesError: { } error }:
                throw error;
        }
    }

    private static ClusterCommand CreateMoveCommand()
    {
        var selection = CreatePartitionsArgument(ArgumentArity.OneOrMore);
        var broker = new Option<int>("--broker")
        {
            HelpName = "N",
            Required = true,
            Description = "whose copies are to move"
        }.Completing(ClusterNames.Brokers);
        var to = new Option<string>("--to")
        {
            HelpName = "DIRECTORY",
            Required = true,
            Description = "one of the broker's log directories, by its absolute path"
        };
        return new ClusterCommand(
            "move", "move partitions to another log directory of the same broker", async session =>
            {
                var partitions =
                    await PartitionText.FindAsync(session.Admin, session.Get(selection)).ConfigureAwait(false);
                var targetDirectories = partitions.Where(
                    partition => partition.Value.Replicas.Contains(session.Get(broker)))
                    .ToDictionary(partition => new Replica(partition.Key, session.Get(broker)), _ => session.Get(to)!);
                if (targetDirectories.Count == 0)
                {
                    throw new CommandException(
                        $"Broker {session.Get(broker)} has no copy of these partitions.", ExitCodes.Failure);
                }

                (await session.Admin.MoveReplicasAsync(targetDirectories).ConfigureAwait(false)).ThrowIfFailed();
                session.Output.WriteResult(
                    $"Broker {session.Get(broker)} moves {ErrorText.Count(targetDirectories.Count, "partition")} to {session.Get(to)}. "
                        + "'milena partition directories' shows those that still arrive.",
                    ("broker", session.Get(broker)),
                    ("directory", session.Get(to)),
                    ("partitions", targetDirectories.Count));
            }) { selection, broker, to };
    }
}
