using System.Globalization;
using Milena.Bench.Compare;
using Milena.Support;

namespace Milena.Faults.Tests.Bench;

/// <summary>Reads, checks and writes the file with the most that a node may do for one request of each row.</summary>
internal static class RequestBudgets
{
    private const string Header = """
        # The most that a node may do for one request of each row of "bench compare". RequestBudgetTests checks it.
        # tests/benchmarks/Bench/README.md explains the counts. After a change that is meant to move them, run:
        #   UPDATE_REFERENCE=1 dotnet test tests/cluster/Faults.Tests -c Release --filter RequestBudgetTests
        """;

    private const double Margin = 1.25;

    // The slack is less than one system call. For allocations, it covers a request that arrives in several pieces.
    private static readonly Column[] Columns =
    [
        new("allocated bytes", cost => cost.AllocatedBytes, Slack: 512),
        new("file reads", cost => cost.ReadCalls, Slack: 0.5),
        new("file writes", cost => cost.WriteCalls, Slack: 0.5),
        new("bytes read", cost => cost.BytesRead, Slack: 64),
    ];

    private sealed record Column(string Name, Func<RequestCost, double> Select, double Slack);

    public static string File { get; } = Checkout.InProject("Faults.Tests", "Bench", "RequestBudgets.table");

    /// <summary>A budget lies above the high count, and is checked against the low one.</summary>
    public static IEnumerable<string> FormatBudgets(IEnumerable<KeyValuePair<string, RequestCounts>> rows)
    {
        yield return Header;
        yield return FormatLine("# row", Columns.Select(column => column.Name));
        foreach (var (row, counts) in rows)
        {
            var budgets = Columns.Select(column => (column.Select(counts.High) * Margin) + column.Slack);
            yield return FormatLine(row, budgets.Select(FormatCount));
        }
    }

    /// <returns>A sentence for each count above its budget, and for each row without budgets.</returns>
    public static IEnumerable<string> FindExcesses(
        IEnumerable<KeyValuePair<string, RequestCounts>> rows, IEnumerable<string> budgetLines)
    {
        var budgets = budgetLines.Select(line => line.Split('|', StringSplitOptions.TrimEntries))
            .ToLookup(cells => cells[0], cells => cells[1..]);
        foreach (var (row, counts) in rows)
        {
            if (!budgets.Contains(row))
            {
                yield return $"{row} has no budgets.";
                continue;
            }

            foreach (var (column, budget) in Columns.Zip(budgets[row].Single()))
            {
                var count = column.Select(counts.Low);
                if (count > double.Parse(budget, CultureInfo.InvariantCulture))
                {
                    yield return $"{row} has {FormatCount(count)} {column.Name} for a request. Its budget is {budget}.";
                }
            }
        }
    }

    private static string FormatCount(double count) =>
        count.ToString(count < 50 ? "0.#" : "N0", CultureInfo.InvariantCulture);

    private static string FormatLine(string row, IEnumerable<string> cells) =>
        $"{row,-14}{string.Concat(cells.Select(cell => $" | {cell,15}"))}";
}
