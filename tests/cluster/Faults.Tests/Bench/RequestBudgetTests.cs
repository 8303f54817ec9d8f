using Milena.Bench.Compare;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Faults.Tests.Bench;

public sealed class RequestBudgetTests(ITestOutputHelper output)
{
    private static readonly RequestCost Cost = new(AllocatedBytes: 1000, ReadCalls: 0, WriteCalls: 1, BytesRead: 2e6);

    [SkippableFact]
    [Trait("Set", "Full")]
    public void No_request_costs_more_than_its_budget()
    {
        Skip.IfNot(File.Exists("/proc/self/io"), "the system does not count the bytes that a process reads");
        Skip.IfNot(Checkout.Configuration == "Release", "a Debug build allocates more");

        // Each wait has a timeout of its own.
        var rows = RequestMeter.CountAllRows(CancellationToken.None);
        foreach (var (row, counts) in rows)
        {
            output.WriteLine($"{row}: {counts}");
        }

        if (Environment.GetEnvironmentVariable("UPDATE_REFERENCE") == "1")
        {
            File.WriteAllLines(RequestBudgets.File, RequestBudgets.FormatBudgets(rows));
        }

        var excesses = RequestBudgets.FindExcesses(rows, File.ReadLines(RequestBudgets.File)).ToList();
        Assert.True(excesses.Count == 0, string.Join('\n', [.. excesses, $"See {RequestBudgets.File}."]));
    }

    [Fact]
    public void Each_count_above_its_budget_and_each_row_without_budgets_is_named()
    {
        var budgets = RequestBudgets.FormatBudgets([CreateRow("fetch", Cost), CreateRow("produce", Cost)]);
        var worse = Cost with { AllocatedBytes = 1800, ReadCalls = 1, WriteCalls = 2, BytesRead = 3e6 };

        var excesses = RequestBudgets.FindExcesses(
            [CreateRow("fetch", worse), CreateRow("produce", Cost), CreateRow("commits", Cost)], budgets);

        Assert.Equal(
            [
                "fetch has 1,800 allocated bytes for a request. Its budget is 1,762.",
                "fetch has 1 file reads for a request. Its budget is 0.5.",
                "fetch has 2 file writes for a request. Its budget is 1.8.",
                "fetch has 3,000,000 bytes read for a request. Its budget is 2,500,064.",
                "commits has no budgets.",
            ],
            excesses);
    }

    private static KeyValuePair<string, RequestCounts> CreateRow(string name, RequestCost cost) =>
        new(name, new RequestCounts(cost, cost));
}
