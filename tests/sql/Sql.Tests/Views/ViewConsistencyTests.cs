using Microsoft.Extensions.Time.Testing;
using Milena.Sql.Views;
using Milena.Support;

namespace Milena.Sql.Tests.Views;

/// <summary>What a view holds after each commit, and which row a key has if several partitions have the key.</summary>
public sealed class ViewConsistencyTests
{
    private const int Partitions = 4;
    private const string Rows = "SELECT id, v FROM u";

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 4, nightly: 200)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void No_commit_holds_half_of_an_update(int seed)
    {
        const string Sql = """
            WITH owned AS (SELECT k, sum(v) AS v FROM u GROUP BY k)
            SELECT (SELECT sum(v) FROM owned), count(*)
            FROM u WHERE NOT EXISTS (SELECT 1 FROM owned WHERE owned.k = u.k)
            """;
        var random = new Random(seed);
        using var view = CreateView(Sql, ViewLayout.SingleTask, random);
        for (var id = 0; id < 10; id++)
        {
            view.Write(new InputRow("u", id, K: id, G: null, V: 100, TimeMs: 0));
        }

        view.ProcessAndGetRows();
        for (var step = 0; step < 100; step++)
        {
            view.Write(new InputRow("u", random.Next(10), K: random.Next(20), G: null, V: 100, TimeMs: step));
            view.Tasks.RunRandomSteps(random.Next(3));
            Assert.Equal(["1000|0"], view.GetCommittedRows());
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_key_has_the_latest_row_of_all_partitions(int seed)
    {
        foreach (var layout in new[] { ViewLayout.SingleTask, ViewLayout.Parallel })
        {
            var random = new Random(seed);
            using var view = CreateView(Rows, layout, random);
            var latest = new Dictionary<(int Id, int Partition), (long TimeMs, int? Value)>();
            for (var step = 1; step <= 200; step++)
            {
                var place = (Id: random.Next(8), Partition: random.Next(Partitions));
                var timeMs = random.Next(6);
                var value = random.GetItems([$$"""{"V":{{step}}}""", $$"""{"V":{{step}}}""", "unreadable", null], 1)[0];
                view.Write("u", place.Id, value, timeMs, place.Partition);
                latest[place] = (timeMs, value is ['{', ..] ? step : null);
                view.Tasks.RunRandomSteps(random.Next(2));
                if (step % 20 == 0)
                {
                    Assert.Equal(ListWinners(latest), view.ProcessAndGetRows());
                }
            }
        }
    }

    [Fact]
    public void A_tombstone_beats_older_rows_for_a_day_and_then_leaves_the_state()
    {
        var time = new FakeTimeProvider();
        using var view = CreateView(Rows, ViewLayout.SingleTask, new Random(1), time);
        for (var id = 0; id < 100; id++)
        {
            view.Write("u", id, value: null, timeMs: 10, partition: 0);
        }

        view.ProcessAndGetRows();
        time.Advance(TimeSpan.FromHours(23));
        view.Tasks.RunRandomSteps(50);
        view.Write("u", id: 1, """{"V":1}""", timeMs: 9, partition: 1);
        view.Write("u", id: 2, """{"V":2}""", timeMs: 11, partition: 1);
        Assert.Equal(["2|2"], view.ProcessAndGetRows());

        time.Advance(TimeSpan.FromHours(2));
        Assert.Equal(["2|2"], view.ProcessAndGetRows());

        // The two keys with a row in some partition, and the position of the empty queue.
        Assert.Equal(3, view.Tasks.StateEntries);
    }

    [Fact]
    public void A_row_is_late_only_by_the_time_of_its_own_partition()
    {
        const string Sql = "SELECT count(*) FROM tumble(s, t, '1 second') GROUP BY window_start";
        using var view = new SimulatedView(Sql, [2, 1, 1], TimeSpan.FromSeconds(1), new Random(1));
        view.Write(new InputRow("s", Id: 0, K: 1, G: null, V: 1, TimeMs: 100_000));
        view.ProcessAndGetRows();
        view.Tasks.RunRandomSteps(50);

        view.Write(new InputRow("s", Id: 1, K: 1, G: null, V: 1, TimeMs: 5000));
        view.Write(new InputRow("s", Id: 0, K: 1, G: null, V: 1, TimeMs: 5000));

        Assert.Equal(["1", "1"], view.ProcessAndGetRows());
        Assert.Equal(1, view.Tasks.Dropped);
    }

    private static SimulatedView CreateView(string sql, ViewLayout layout, Random random, TimeProvider? time = null) =>
        new(sql, [1, 1, Partitions], grace: null, random, layout: layout, time: time);

    private static IEnumerable<string> ListWinners(
        Dictionary<(int Id, int Partition), (long TimeMs, int? Value)> latest) => latest
        .GroupBy(record => record.Key.Id)
        .Select(key => key.MaxBy(record => (record.Value.TimeMs, record.Key.Partition)))
        .Where(winner => winner.Value.Value is not null)
        .Select(winner => $"{winner.Key.Id}|{winner.Value.Value}")
        .Order(StringComparer.Ordinal);
}
