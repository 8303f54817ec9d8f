using Milena.Client;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>A materialized view runs on three nodes, which are killed in turn while its source gets records.</summary>
[Trait("Set", "Full")]
public sealed class ViewKillTests : IDisposable
{
    private const int Products = 40;
    private const int PurchasesPerRound = 3000;

    private const string Definitions = """
        CREATE STREAM purchases (product INT, amount INT)
          WITH (KAFKA_TOPIC='purchases', VALUE_FORMAT='JSON', PARTITIONS=8, REPLICAS=3);
        CREATE MATERIALIZED VIEW totals AS
          SELECT product, count(*) AS n, sum(amount) AS total FROM purchases GROUP BY product;
        """;

    private readonly NodeProcess[] _nodes = [new(), new(), new()];
    private readonly string[] _clusterAddresses = CreateAddresses(() => FreePorts.InARow(2));
    private readonly string[] _sqlAddresses = CreateAddresses(FreePorts.One);
    private readonly List<(int Product, int Amount)> _purchases = [];
    private readonly Random _random = new(1);

    public void Dispose() => Array.ForEach(_nodes, node => node.Dispose());

    [SkippableFact]
    public async Task Every_node_returns_the_sums_of_all_acknowledged_records()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts nodes again and again; PROFILE=nightly has it");
        await Task.WhenAll(Enumerable.Range(0, _nodes.Length).Select(index => Task.Run(() => StartNode(index))));
        await WaitUntilHealthyAsync();
        var created = await RunSqlAsync(index: 0, Definitions);
        Assert.True(created.ExitCode == 0, created.Error);
        await using var client = MilenaClient.Connect(string.Join(',', _nodes.Select(node => node.Address)));

        for (var victim = 0; victim < _nodes.Length; victim++)
        {
            await SendPurchasesAsync(client);
            await AssertViewIsRightAsync(victim);

            // The view is still processing these records when the node dies.
            await SendPurchasesAsync(client);
            _nodes[victim].Kill();
            await SendPurchasesAsync(client);
            await AssertViewIsRightAsync((victim + 1) % _nodes.Length);

            StartNode(victim);
            await WaitUntilHealthyAsync();
        }

        for (var index = 0; index < _nodes.Length; index++)
        {
            await AssertViewIsRightAsync(index);
        }
    }

    private static string[] CreateAddresses(Func<int> findPort) =>
        [.. Enumerable.Range(0, 3).Select(_ => $"127.0.0.1:{findPort()}")];

    private void StartNode(int index) => _nodes[index].Start(
        "--node-id", $"{index + 1}",
        "--cluster-listen", _clusterAddresses[index],
        "--join", string.Join(',', _clusterAddresses),
        "--sql-listen", _sqlAddresses[index],
        "--set", "default.replication.factor=3",
        "--set", "min.insync.replicas=2");

    private async Task WaitUntilHealthyAsync() => await Wait.UntilAsync(
        () => NodeProcess.RunAsync("status", "--server", _nodes[0].Address),
        status => status.ExitCode == 0);

    private Task<ProgramResult> RunSqlAsync(int index, string statements) =>
        NodeProcess.RunAsync("sql", "--server", $"http://{_sqlAddresses[index]}", "--output", "csv", "-e", statements);

    private async Task SendPurchasesAsync(MilenaClient client)
    {
        var sends = new List<Task>();
        for (var sent = 0; sent < PurchasesPerRound; sent++)
        {
            var (product, amount) = (_random.Next(Products), _random.Next(1, 100));
            _purchases.Add((product, amount));
            var value = $$"""{"product": {{product}}, "amount": {{amount}}}""";
            sends.Add(client.SendAsync("purchases", $"{_purchases.Count}", value).AsTask());
        }

        await Task.WhenAll(sends).InTime();
    }

    /// <summary>Only a failed statement is repeated. After a REFRESH that succeeds, the rows must be right.</summary>
    private async Task AssertViewIsRightAsync(int index)
    {
        var expectedRows = _purchases.GroupBy(purchase => purchase.Product)
            .OrderBy(group => group.Key)
            .Select(group => $"{group.Key},{group.Count()},{group.Sum(purchase => purchase.Amount)}");

        var result = await Wait.UntilAsync(
            () => RunSqlAsync(index, "REFRESH MATERIALIZED VIEW totals; SELECT * FROM totals ORDER BY product;"),
            result => result.ExitCode == 0);

        var lines = result.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        Assert.Equal(expectedRows, lines.Where(line => char.IsAsciiDigit(line[0])));
    }
}
