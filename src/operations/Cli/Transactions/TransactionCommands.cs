using System.CommandLine;
using Milena.Cli.Access;
using Milena.Cli.Partitions;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Operations.Transactions;

namespace Milena.Cli.Transactions;

/// <summary><c>milena transaction</c>: shows transactions, and ends those that block consumers.</summary>
internal static class TransactionCommands
{
    public static Command Create() =>
        new("transaction")
        {
            CreateListCommand(),
            CreateDescribeCommand(),
            CreateProducersCommand(),
            CreateHangingCommand(),
            CreateEndCommand(),
            CreateAbortCommand(),
        };

    private static ClusterCommand CreateListCommand()
    {
        var states = new Option<string[]>("--state")
        {
            HelpName = "STATE",
            Description = "only transactions in this state, such as Ongoing; may be repeated",
            DefaultValueFactory = _ => []
        };
        states.UsuallyOneOf(
            "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort",
            "PrepareEpochFence");
        var longerThan = new Option<string?>("--longer-than")
        {
            HelpName = "TIME",
            Description = "only transactions that have been open for longer, such as 30s, 15m or 2h"
        };
        return new ClusterCommand("list", "list transactional producers", async session =>
        {
            TimeSpan? minDuration = session.Get(longerThan) is { } text
                ? DateTimeOffset.UtcNow - ParseTimeAgo(text)
                : null;
            var transactions =
                await session.Admin.ListTransactionsAsync(session.Get(states), minDuration).ConfigureAwait(false);
            session.Output.WriteRows(
                transactions,
                await session.DescribeEmptyAsync(
                    AclResourceType.TransactionalId, transactions.Count, "There are no such transactional producers.")
                    .ConfigureAwait(false),
                new("transactional id", transaction => transaction.TransactionalId),
                new("producer", transaction => transaction.ProducerId),
                new("state", transaction => transaction.State));
        }) { states, longerThan };
    }

    private static ClusterCommand CreateDescribeCommand()
    {
        var names = CreateIdsArgument();
        return new ClusterCommand("describe", "show the newest transaction of producers", async session =>
        {
            var transactions =
                await session.Admin.DescribeTransactionsAsync(session.Get(names).Distinct()).ConfigureAwait(false);
            foreach (var transaction in transactions.Values.Values)
            {
                session.Output.WriteDetails(
                    ("transactional id", transaction.TransactionalId),
                    ("state", transaction.State),
                    ("producer", transaction.ProducerId),
                    ("epoch", transaction.ProducerEpoch),
                    ("open since", transaction.Started),
                    ("ends after seconds", transaction.Timeout.TotalSeconds),
                    ("partitions",
                        transaction.Partitions.Select(partition => $"{partition.Topic}:{partition.Partition}")));
            }

            transactions.ThrowIfFailed();
        }) { names };
    }

    private static ClusterCommand CreateProducersCommand()
    {
        var partitions = CreatePartitionsArgument();
        return new ClusterCommand("producers", "list the producers that partitions remember", async session =>
        {
            var selectedPartitions =
                await PartitionText.FindAsync(session.Admin, session.Get(partitions)).ConfigureAwait(false);
            var producers = await session.Admin.DescribeProducersAsync(selectedPartitions.Keys).ConfigureAwait(false);
            PrintProducers(
                session,
                [
                    .. producers.Values.SelectMany(
                        pair => pair.Value.Select(producer => new HangingTransaction(pair.Key, producer))),
                ],
                "These partitions remember no producers.");
            producers.ThrowIfFailed();
        }, "Those are idempotent producers, and remembered for a day after their last record.") { partitions };
    }

    private static ClusterCommand CreateHangingCommand()
    {
        var partitions = new Argument<string[]>("TOPIC[:N,...]") { Arity = ArgumentArity.ZeroOrMore }
            .Completing(ClusterNames.Topics);
        var olderThan = new Option<string>("--older-than")
        {
            HelpName = "TIME",
            Description = "only transactions with no record for so long  (default: 15m)",
            DefaultValueFactory = _ => "15m"
        };
        return new ClusterCommand("hanging", "find transactions that nothing will end", async session =>
        {
            var selection = session.Get(partitions);
            if (selection is null or [])
            {
                var topics = await session.Admin.ListTopicsAsync(includeInternal: true).ConfigureAwait(false);
                selection = [.. topics.Select(topic => topic.Name)];
            }

            var descriptions = await PartitionText.FindAsync(session.Admin, selection).ConfigureAwait(false);
            // Skip partitions without a leader: they cannot be queried, and their consumers are blocked anyway.
            var onlinePartitions = descriptions.Where(pair => pair.Value.Leader is not null).Select(pair => pair.Key);
            var idleSince = ParseTimeAgo(session.Get(olderThan)!);
            var hanging =
                await session.Admin.FindHangingTransactionsAsync(onlinePartitions, idleSince).ConfigureAwait(false);
            var emptyMessage = await session.DescribeEmptyAsync(
                AclResourceType.Topic, selection.Length, "No transaction hangs.")
                .ConfigureAwait(false);
            PrintProducers(session, hanging, emptyMessage);
            return hanging.Count == 0 ? ExitCodes.Success : ExitCodes.Failure;
        }, "Consumers that read only what is committed wait behind them. 'milena transaction abort' ends one. Ends with 1 if there are any.")
        { partitions, olderThan };
    }

    private static ClusterCommand CreateEndCommand()
    {
        var names = CreateIdsArgument();
        var yes = Options.Yes();
        return new ClusterCommand(
            "end", "abort the open transactions of producers, and shut these out", async session =>
            {
                var ids = session.Get(names).Distinct().ToList();
                // Check that the ids exist. Fencing an unknown id would create a producer for it.
                (await session.Admin.DescribeTransactionsAsync(ids).ConfigureAwait(false)).ThrowIfFailed();
                session.Confirm(
                    yes,
                    $"This aborts what {string.Join(", ", ids.Select(id => $"'{id}'"))} write now. Their applications fail until they start again.");
                var ended = await session.Admin.FenceProducersAsync(ids).ConfigureAwait(false);
                foreach (var id in ended.Succeeded)
                {
                    session.Output.WriteResult($"Ended the transactions of '{id}'.", ("transactionalId", id));
                }

                ended.ThrowIfFailed();
            }) { names, yes };
    }

    private static ClusterCommand CreateAbortCommand()
    {
        var partition = new Argument<string>("TOPIC:N").Completing(ClusterNames.Topics);
        var producer = new Option<long>("--producer")
        {
            HelpName = "ID",
            Required = true,
            Description = "as 'milena transaction hanging' lists it",
        };
        var yes = Options.Yes();
        return new ClusterCommand("abort", "abort a transaction that hangs in a partition", async session =>
        {
            var descriptions =
                await PartitionText.FindAsync(session.Admin, [session.Get(partition)]).ConfigureAwait(false);
            if (descriptions.Keys.ToList() is not [var target])
            {
                throw new CommandException($"One partition is expected, such as {session.Get(partition)}:0.");
            }

            var producers = await session.Admin.DescribeProducersAsync([target]).ConfigureAwait(false);
            var producerState = producers[target].FirstOrDefault(state => state.ProducerId == session.Get(producer));
            if (producerState?.TransactionStart is not { } start)
            {
                throw new CommandException(
                    $"Producer {session.Get(producer)} has no open transaction in {target.Topic}:{target.Partition}.",
                    ExitCodes.Failure);
            }

            session.Confirm(
                yes,
                $"This aborts what producer {producerState.ProducerId} has written to {target.Topic}:{target.Partition} since offset {start}.");
            await session.Admin.AbortTransactionAsync(target, producerState).ConfigureAwait(false);
            session.Output.WriteResult(
                $"Aborted the transaction in {target.Topic}:{target.Partition}.",
                ("topic", target.Topic),
                ("partition", target.Partition),
                ("producer", producerState.ProducerId));
        }, "For a producer that still runs, use 'milena transaction end'.") { partition, producer, yes };
    }

    private static void PrintProducers(
        Session session, IReadOnlyCollection<HangingTransaction> producers, string whenEmpty) =>
            session.Output.WriteRows(
            producers,
            whenEmpty,
            new("topic", transaction => transaction.Partition.Topic),
            new("partition", transaction => transaction.Partition.Partition),
            new("producer", transaction => transaction.Producer.ProducerId),
            new("epoch", transaction => transaction.Producer.ProducerEpoch),
            new("last sequence", transaction => transaction.Producer.LastSequence),
            new("last record", transaction => transaction.Producer.LastTimestamp),
            new("open since offset", transaction => transaction.Producer.TransactionStart));

    private static Argument<string[]> CreateIdsArgument() =>
        new Argument<string[]>("TRANSACTIONAL-ID") { Arity = ArgumentArity.OneOrMore }
            .Completing(context => ClusterNames.QueryNames(context, ListTransactionalIdsAsync));

    private static async Task<IEnumerable<string>> ListTransactionalIdsAsync(
        Session session, CancellationToken cancellation)
    {
        var transactions = await session.Admin.ListTransactionsAsync(cancellation: cancellation).ConfigureAwait(false);
        return transactions.Select(transaction => transaction.TransactionalId);
    }

    private static Argument<string[]> CreatePartitionsArgument() =>
        new Argument<string[]>("TOPIC[:N,...]") { Arity = ArgumentArity.OneOrMore }.Completing(ClusterNames.Topics);

    /// <exception cref="CommandException">The text is not a time.</exception>
    private static DateTimeOffset ParseTimeAgo(string text)
    {
        if (!TimeText.TryParse(text, DateTimeOffset.UtcNow, out var time))
        {
            throw new CommandException($"'{text}' is no length of time, such as 30s, 15m or 2h.");
        }

        return time;
    }
}
