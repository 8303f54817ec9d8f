using System.Collections.Concurrent;
using System.Globalization;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;
using Npgsql;
using Xunit.Abstractions;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

/// <summary>Transfers through three nodes and twelve partitions, while each node is killed once.</summary>
[Trait("Set", "Full")]
public sealed class TransferFailoverTests(ITestOutputHelper output)
{
    private const int CommitsPerPhase = 20;

    private static readonly int[] Nodes = [1, 2, 3];

    private static readonly string[] Arguments =
    [
        "--sql-listen", "127.0.0.1:0", "--postgres-listen", "127.0.0.1:0", .. BrokerFixture.Arguments,
        "--set", "default.replication.factor=3", "--set", "min.insync.replicas=2",
        "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
    ];

    private readonly Bank _bank = new("bank", accounts: 24);
    private readonly ConcurrentDictionary<int, int> _ports = [];
    private readonly Recorded<long> _committed = new();
    private readonly ConcurrentQueue<long> _refused = [];
    private long _lastId;

    [SkippableFact]
    public async Task Each_transfer_is_applied_whole_or_not_at_all_as_its_client_was_told()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts and kills three nodes");
        await using var cluster = await InProcessCluster.StartedAsync(
            [new SchemasModule(), new SqlModule(), new PostgresModule()], Nodes.Length, Arguments);
        Array.ForEach(Nodes, NotePort);
        await CreateBankAsync();
        using var stopping = new CancellationTokenSource();
        var clients = Task.WhenAll(Enumerable.Range(0, 4).Select(seed => TransferAsync(seed, stopping.Token)));
        foreach (var id in Nodes)
        {
            await WaitForCommitsAsync();
            _ports.TryRemove(id, out _);
            await cluster[id].KillAsync();
            await WaitForCommitsAsync();
            await StartAgainAsync(cluster, id);
            NotePort(id);
        }

        await WaitForCommitsAsync();
        await stopping.CancelAsync();
        await clients.InTime();
        await using var client = cluster[1].CreateClient();
        await Wait.WhenAsync(
            cluster.NextChange,
            () => client.Admin.ListTransactionsAsync(["Ongoing", "PrepareCommit", "PrepareAbort"]),
            open => open.Count == 0);
        await Task.WhenAll(_ports.Values.Select(CheckBooksAsync));

        void NotePort(int id) => _ports[id] = cluster[id].AddressOf(PostgresModule.Port)!.Port;

        async Task WaitForCommitsAsync() =>
            await await Task.WhenAny(clients, _committed.WhenCountAsync(_committed.Count + CommitsPerPhase));
    }

    private async Task StartAgainAsync(InProcessCluster cluster, int id)
    {
        await cluster.StopAsync(id);
        var node = await cluster.StartAsync(id, more: Arguments);
        var other = (id % Nodes.Length) + 1;
        string[] topics = [_bank.Table, _bank.Log, Model.TopicNames.TransactionState];
        await cluster.WhenAsync(
            () => node.Ended.IsCompleted
                || topics.All(topic => cluster.DescribeAll(other, topic).All(found => found.IsrNodes.Count == 3)),
            () => $"all replicas are in sync with those of node {id}");
        if (node.Ended.IsCompleted)
        {
            await StartAgainAsync(cluster, id);
        }
    }

    private async Task CreateBankAsync()
    {
        const string Properties = "VALUE_FORMAT='JSON', PARTITIONS=12, REPLICAS=3";
        await using var session = await TestSession.OpenAsync(_ports[1]);
        await session.AssertAsync(
            "24",
            $"CREATE TABLE {_bank.Table} ({Bank.Columns}) WITH (KAFKA_TOPIC='{_bank.Table}', {Properties});"
                + $"CREATE STREAM {_bank.Log} ({Bank.LogColumns}) WITH (KAFKA_TOPIC='{_bank.Log}', {Properties});"
                + _bank.Opening);
    }

    private async Task TransferAsync(int seed, CancellationToken stopping)
    {
        var random = new Random(seed);
        while (!stopping.IsCancellationRequested)
        {
            var ports = _ports.Values.ToList();
            try
            {
                await using var session = await TestSession.OpenAsync(ports[random.Next(ports.Count)]);
                for (var count = 0; count < 10 && session.Connection.State == System.Data.ConnectionState.Open; count++)
                {
                    var id = Interlocked.Increment(ref _lastId);
                    NoteOutcome(id, await _bank.TransferAsync(session, id, random), session.LastError);
                }
            }
            catch (NpgsqlException e)
            {
                output.WriteLine($"A node is gone, so an outcome is unknown: {e.Message}");
            }
        }
    }

    private void NoteOutcome(long id, string outcome, string error)
    {
        // 40003 and the errors of a node that is being killed leave the outcome open. A new node may lack the table.
        Assert.True(
            outcome is "3" or "40000" or "40001" or "40003" or "42P01" or "57P01" or "58000" or "XX000",
            $"{outcome} {error}");
        if (outcome is not ("3" or "40001"))
        {
            output.WriteLine($"{outcome} {error}");
        }

        if (outcome == "3")
        {
            _committed.Add(id);
        }
        else if (outcome is "40000" or "40001" or "42P01")
        {
            _refused.Enqueue(id);
        }
    }

    private async Task CheckBooksAsync(int port)
    {
        await using var session = await TestSession.OpenAsync(port);
        await session.AssertAsync("[0]", _bank.Audit);
        var logged = (await session.RunAsync($"SELECT id FROM {_bank.Log}")).Trim('[', ']').Split(' ')
            .Select(id => long.Parse(id, CultureInfo.InvariantCulture))
            .ToList();
        Assert.Empty(_committed.Except(logged));
        Assert.Empty(_refused.Intersect(logged));
        Assert.Equal(logged.Count, logged.Distinct().Count());
    }
}
