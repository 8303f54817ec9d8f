using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Streams.Testing;
using Milena.Support;

namespace Milena.Streams.Tests.Relations;

/// <summary>
/// Operators on groups of many pages, against LINQ on the current rows. SQL's view tests add partitions, batches and
/// kills.
/// </summary>
public sealed class KRelationTests
{
    private static readonly Comparer<Sale> Best = Comparer<Sale>.Create(
        (left, right) => (right.Amount, right.Id).CompareTo((left.Amount, left.Id)));

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 1, nightly: 20)];

    [Fact]
    public void A_watermark_follows_the_times_of_the_rows_whatever_the_clock_says()
    {
        var builder = new StreamsBuilder();
        var accepted = new List<long>();
        builder.Stream<string, long>("times").ToRelation(partitions: 1)
            .WithWatermark(timeMs => timeMs, TimeSpan.Zero)
            .ToChanges<string>()
            .ForEach((_, change) => accepted.Add(change.Row));
        using var driver = new TopologyTestDriver(builder.Build());
        var futureMs = new DateTimeOffset(2500, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

        driver.Send("times", "key", 1000L);
        driver.Send("times", "key", futureMs);
        driver.Send("times", "key", 2000L);

        Assert.Equal([1000, futureMs], accepted);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_top_rows_follow_updates_and_deletions(int seed) => Compare(
        seed,
        sales => sales.GroupBy(sale => sale.Shop).Top(3, Best, (sale, rank) => $"{sale.Shop} {rank} {sale.Id}"),
        sales => sales.GroupBy(sale => sale.Shop)
            .SelectMany(shop => shop.Order(Best).Take(3).Select((sale, i) => $"{sale.Shop} {i + 1} {sale.Id}")));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_nested_aggregate_retracts_old_results(int seed) => Compare(
        seed,
        sales => sales.GroupBy(sale => sale.Amount).Count((_, count) => count)
            .GroupBy(count => count).Count((count, amounts) => $"{count} {amounts}"),
        sales => sales.CountBy(sale => sale.Amount)
            .CountBy(amount => amount.Value)
            .Select(count => $"{count.Key} {count.Value}"));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_window_function_corrects_the_neighbours_of_a_changed_row(int seed) => Compare(
        seed,
        sales => sales.GroupBy(sale => sale.Shop).Over(
            new RowWindow<Sale, int>(Best, (rows, _) => [.. rows.Select((_, i) => GetPreviousId(rows, i))])
            {
                Preceding = (_, _, distance) => distance == 1,
            },
            (sale, before) => $"{sale.Id} {before}"),
        sales => sales.GroupBy(sale => sale.Shop).Select(shop => shop.Order(Best).ToList())
            .SelectMany(rows => rows.Select((sale, i) => $"{sale.Id} {GetPreviousId(rows, i)}")));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_left_join_replaces_a_row_without_a_partner(int seed) => Compare(
        seed,
        sales => sales.GroupBy(sale => sale.Shop).Join(
            sales.Filter(sale => sale.Id < 3).GroupBy(sale => sale.Shop),
            (sale, other) => $"{sale.Id} {other.Id}",
            (sale, other) => sale.Amount < other.Amount,
            unmatched: sale => $"{sale.Id}"),
        sales => sales.SelectMany(
            sale => sales.Where(other => other.Id < 3 && other.Shop == sale.Shop && sale.Amount < other.Amount)
                .Select(other => $"{sale.Id} {other.Id}").DefaultIfEmpty($"{sale.Id}")));

    [Fact]
    public void Upserts_have_one_record_for_an_update_and_a_tombstone_for_an_empty_group()
    {
        var builder = new StreamsBuilder();
        SalesOf(builder).GroupBy(sale => sale.Shop)
            .Aggregate(() => 0L, (sum, sale, count) => sum + (sale.Amount * count), (shop, sum) => new Total(shop, sum))
            .ToUpserts(total => total.Shop)
            .To("totals");
        using var driver = new TopologyTestDriver(builder.Build());
        driver.Send("sales", 1, new Sale(1, "Oslo", 5, ""));
        driver.Send("sales", 1, new Sale(1, "Oslo", 7, ""));
        driver.Send("sales", 1, new Sale(1, "Oslo", 7, "the same total"));
        driver.Send<int, Sale>("sales", 1, null);
        Assert.Equal([5, 7, null], driver.ReadAll<string, Total>("totals").Select(record => record.Value?.Sum));
    }

    [Fact]
    public void A_function_that_is_not_deterministic_stops_the_task()
    {
        var builder = new StreamsBuilder();
        var calls = 0;
        SalesOf(builder).Map(_ => calls++).GroupBy(_ => 0).Top(1, Comparer<int>.Default).ToChanges<string>().To("out");
        using var driver = new TopologyTestDriver(builder.Build());
        driver.Send("sales", 1, new Sale(1, "Oslo", 5, ""));
        Assert.Contains(
            "different results for equal rows",
            Assert.Throws<StreamsException>(() => driver.Send<int, Sale>("sales", 1, null)).Message);
    }

    [Theory]
    [InlineData(true, 0, "ExactlyOnce")]
    [InlineData(false, 1, "more than the 1 partitions")]
    public void State_that_would_be_wrong_stops_the_task(bool isAtLeastOnce, int partition, string cause)
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("words").ToRelation(partitions: 1).Distinct();
        var context = new TaskContext(
            "test",
            new TaskId(0, partition),
            new SingleInstanceOutput(),
            TimeProvider.System,
            new Dictionary<string, IStateStore>(),
            new DroppedRecords(NullLogger.Instance))
        {
            IsAtLeastOnce = isAtLeastOnce,
        };
        var task = new StreamTask(builder.Build(), builder.Build().Nodes, context, ErrorHandling.AlwaysFail);
        task.AddPartition(new("words", partition));
        task.Add(
            new ConsumedRecord<byte[], byte[]>(
                "words", partition, 0, DateTimeOffset.UnixEpoch, null, "a"u8.ToArray(), []));
        var error = Assert.Throws<StreamsException>(() =>
        {
            task.Open();
            task.Process();
        });
        Assert.Contains(cause, error.Message);
    }

    private static int GetPreviousId(IReadOnlyList<Sale> rows, int index) => index == 0 ? -1 : rows[index - 1].Id;

    private static KRelation<Sale> SalesOf(StreamsBuilder builder) =>
        builder.Table<int, Sale>("sales").ToRelation(partitions: 1, (_, sale) => sale);

    /// <summary>The table grows to trees of three levels, changes, and is emptied.</summary>
    private static void Compare(
        int seed, Func<KRelation<Sale>, KRelation<string>> relation, Func<List<Sale>, IEnumerable<string>> model)
    {
        const int Ids = 300;
        var random = new Random(seed);
        var builder = new StreamsBuilder();
        var table = new Dictionary<int, Sale?>();
        var counts = new Dictionary<string, long>();
        relation(SalesOf(builder)).ToChanges<string>()
            .ForEach((_, change) => counts[change.Row] = counts.GetValueOrDefault(change.Row) + change.Count);
        using var driver = new TopologyTestDriver(builder.Build());
        foreach (var deletions in new[] { 0, 0.3, 1 })
        {
            foreach (var id in Enumerable.Range(0, Ids).OrderBy(_ => random.Next()))
            {
                var sale = random.NextDouble() < deletions
                    ? null
                    : new Sale(id, $"shop {random.Next(2)}", random.Next(100), new('x', random.Next(900)));
                table[id] = sale;
                driver.Send("sales", id, sale);
            }

            Assert.DoesNotContain(counts.Values, count => count < 0);
            Assert.Equal(
                model([.. table.Values.OfType<Sale>()]).Order(),
                counts.SelectMany(row => Enumerable.Repeat(row.Key, (int)row.Value)).Order());
        }
    }

    private sealed record Sale(int Id, string Shop, int Amount, string Note);

    private sealed record Total(string Shop, long Sum);
}
