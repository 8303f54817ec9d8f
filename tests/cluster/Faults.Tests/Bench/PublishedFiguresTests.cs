using Milena.Bench;
using Milena.Bench.Compare;
using Milena.Support;

namespace Milena.Faults.Tests.Bench;

/// <summary>
/// Writes benchmark results into copies of the real documentation pages, so that a renamed table row fails here and not
/// at the end of a long benchmark run.
/// </summary>
public sealed class PublishedFiguresTests : IDisposable
{
    private const string Readme = PublishedFigures.Readme;
    private const string Manual = PublishedFigures.Manual;

    private static readonly BenchMachine Machine = new(48, "Abacus", "9.9.9", "99");

    private static readonly Dictionary<string, double> Medians = new()
    {
        ["milena"] = 888,
        ["kafka"] = 111,
        ["floor"] = 999,
    };

    private readonly DirectoryInfo _copy = Directory.CreateTempSubdirectory("milena-pages-");

    public PublishedFiguresTests()
    {
        _copy.CreateSubdirectory("docs");
        File.Copy(Checkout.PathOf(Readme), PathOfCopy(Readme));
        File.Copy(Checkout.PathOf(Manual), PathOfCopy(Manual));
    }

    public void Dispose() => _copy.Delete(recursive: true);

    [Fact]
    public void Every_row_of_the_readme_table_is_written_and_nothing_else()
    {
        WritePages(nodes: 1);

        var table = File.ReadLines(PathOfCopy(Readme))
            .SkipWhile(line => line != "| On 48 cores | Milena | Kafka 9.9.9 |")
            .TakeWhile(line => line.StartsWith('|'))
            .Where(line => !line.StartsWith("|-", StringComparison.Ordinal))
            .ToList();
        Assert.Equal(table, FindChangedLines(Readme));
        Assert.Equal(
            [
                "888 | 111 |", "888 | 111 |", "888 | 111 |", "888 | 111 |", "888 | 111 |", "888 | 111 |",
                "8.0× | 1× |", "8.0× | 1× |", "888 s | 111 s |", "888 MiB | 111 MiB |",
            ],
            table.Skip(1).Select(line => line.Split(" | ", 2)[1]));
    }

    [Fact]
    public void One_node_and_three_nodes_fill_their_own_cells()
    {
        WritePages(nodes: 3, (_, _, system) => system == "milena" ? 60 : 20);
        Assert.Empty(FindChangedLines(Readme));
        WritePages(nodes: 1);

        var changed = FindChangedLines(Manual);
        Assert.Contains("| fetch 1 MiB, MB/s | 999 | 111 | 888 | 8.0 | 20 | 60 | 3.0 |", changed);
        Assert.Contains("| commits of 200 groups, requests/s | | 111 | 888 | 8.0 | 20 | 60 | 3.0 |", changed);
        Assert.Contains("| requests/s, one node | 888 | 111 | 999 |", changed);
        Assert.Contains("| p99, one node | 888 ms | 111 ms | 999 ms | 0.89 |", changed);
        Assert.Contains("| requests/s, three nodes and replicas | 60 | 20 | |", changed);
        Assert.Contains("| p99, three nodes and replicas | 60 ms | 20 ms | | |", changed);
        Assert.Contains("| consume over Akka remoting | 111 | 888 | 8.0 |", changed);
        Assert.Contains(
            "| three | 48 cores, Abacus | 9.9.9 on Java 99 | medians of 3 rounds of 3 s, each system warm |", changed);
    }

    [Fact]
    public void A_part_changes_only_the_cells_of_its_rows()
    {
        WritePages(nodes: 1);
        var part = new CompareOptions { RowNames = ["fetch-1m", "tls"] };

        WritePages(part, (_, _, _) => 777);

        Assert.Contains("| fetches of 32 KiB, MB/s | 888 | 111 |", FindChangedLines(Readme));
        Assert.Contains("| fetches of 1 MiB, MB/s | 777 | 777 |", FindChangedLines(Readme));
        Assert.Equal(
            ["the same over TLS", "fetch 1 MiB, MB/s", "fetch 1 MiB over TLS, MB/s", "CPU µs for a fetch of 1 MiB"],
            FindChangedLines(Manual).Where(line => line.Contains("777"))
                .Select(line => line.Split('|', StringSplitOptions.TrimEntries)[1]));
    }

    [Fact]
    public void The_figures_of_every_row_are_published()
    {
        var published = new HashSet<string>();

        WritePages(nodes: 1, (row, _, _) => published.Add(row) ? 1 : 2);

        Assert.Equal(new CompareOptions().ListRows().Order(), published.Order());
    }

    [Theory]
    [InlineData(null)]
    [InlineData(0.0)]
    public void A_missing_figure_changes_no_page(double? median)
    {
        var error = Assert.Throws<BenchException>(
            () => WritePages(nodes: 1, (row, _, _) => row == "streams-filter" ? median : 1));

        Assert.Contains("streams-filter", error.Message);
        Assert.Empty(FindChangedLines(Readme));
        Assert.Empty(FindChangedLines(Manual));
    }

    [Fact]
    public void A_missing_row_in_one_page_leaves_the_other_unchanged()
    {
        File.WriteAllText(
            PathOfCopy(Readme), File.ReadAllText(PathOfCopy(Readme)).Replace("| compaction", "| cleaning"));

        Assert.Contains("'compaction'", Assert.Throws<BenchException>(() => WritePages(nodes: 1)).Message);
        Assert.Empty(FindChangedLines(Manual));
    }

    [Fact]
    public void Only_a_run_of_all_rows_may_change_the_conditions()
    {
        var someRows = new CompareOptions { RowNames = ["memory"] };
        Assert.Contains("Abacus", Assert.Throws<BenchException>(() => CheckConditions(someRows)).Message);

        CheckConditions(new CompareOptions());
        WritePages(nodes: 1);

        CheckConditions(someRows);
        Assert.Throws<BenchException>(() => CheckConditions(someRows with { Rounds = 5 }));
    }

    private void CheckConditions(CompareOptions options) =>
        new PublishedFigures(options, Machine, (_, _, _) => null).CheckConditions(_copy.FullName);

    private void WritePages(int nodes) => WritePages(nodes, (_, _, system) => Medians[system]);

    private void WritePages(int nodes, Func<string, string, string, double?> findMedian) =>
        WritePages(new CompareOptions { Nodes = nodes }, findMedian);

    private void WritePages(CompareOptions options, Func<string, string, string, double?> findMedian) =>
        new PublishedFigures(options, Machine, findMedian).WritePages(_copy.FullName);

    private string PathOfCopy(string page) => Path.Combine(_copy.FullName, page);

    private List<string> FindChangedLines(string page)
    {
        var before = File.ReadAllLines(Checkout.PathOf(page));
        var after = File.ReadAllLines(PathOfCopy(page));
        Assert.Equal(before.Length, after.Length);
        return [.. after.Where((line, index) => line != before[index])];
    }
}
