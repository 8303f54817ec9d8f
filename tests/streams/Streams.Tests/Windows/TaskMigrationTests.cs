using Milena.Streams.Tests.KafkaJoinParity;
using Milena.Streams.Tests.KafkaParity;
using Milena.Support;

namespace Milena.Streams.Tests.Windows;

[Trait("Set", "Full")]
public sealed class TaskMigrationTests
{
    /// <summary>All single-task topologies, except the one whose buffer has no changelog.</summary>
    public static TheoryData<string> Names => [.. All];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_migrated_task_resumes_from_its_changelogs(string topology)
    {
        var random = new Random(7);
        var time = 10_000L;
        Compare(
            topology,
            [
                .. Enumerable.Range(0, 200)
                    .Select(_ => ($"k{random.Next(4)}", (string?)$"{random.Next(10)}", time += random.Next(900))),
                ("k0", "1", time + 100_000)
            ]);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Aborted_transactions_do_not_change_the_committed_output(string topology)
    {
        for (var seed = 0; seed < 5; seed++)
        {
            var random = new Random(seed);
            var time = 10_000L;
            List<(string, string?, long)> records =
            [
                .. Enumerable.Range(0, 200)
                    .Select(_ => ($"k{random.Next(4)}", (string?)$"{random.Next(10)}", time += random.Next(900))),
                ("k0", "1", time + 100_000)
            ];
            var whole = new TaskRun(topology);
            whole.Send(records);
            var committed = new List<string>();
            TaskRun.Left? committedState = null;
            var run = new TaskRun(topology);
            for (var position = 0; position < records.Count;)
            {
                var batch = records.Skip(position).Take(random.Next(1, 40)).ToList();
                run.Send(batch);
                if (random.Next(3) == 0)
                {
                    // Nothing is left of it, and the thread restarts at the last commit.
                    run.Close();
                    run = new TaskRun(topology, committedState);
                    continue;
                }

                committedState = run.Commit();
                committed.AddRange(run.Written);
                run.Written.Clear();
                position += batch.Count;
            }

            AssertSame(topology, whole.Written, committed);
        }
    }

    /// <summary>
    /// Excludes joins that emit unmatched records. These are emitted at the next scan, and a late record can match them
    /// until then. The time of that scan depends on where the task started.
    /// </summary>
    public static TheoryData<string> NamesWithoutSearches => [.. All.Where(name => !HasUnmatchedStore(name))];

    [Theory]
    [MemberData(nameof(NamesWithoutSearches))]
    public void Late_records_give_the_same_results_after_migration(string topology)
    {
        foreach (var seed in TestProfile.Seeds(usual: 6, nightly: 60))
        {
            var random = new Random(seed);
            var time = 20_000L;
            Compare(
                topology,
                [
                    .. Enumerable.Range(0, 200).Select(
                        _ => (
                            $"k{random.Next(4)}",
                            (string?)$"{random.Next(10)}",
                            (time += random.Next(900)) - (random.Next(4) == 0 ? random.Next(9000) : 0)))
                ]);
        }
    }

    private static IEnumerable<string> All =>
        Topologies.All.Keys.Concat(JoinTopologies.All.Keys)
            .Where(name => name != "limit-not-logged" && Subtopology.SplitTopology(TaskRun.Build(name)).Count == 1);

    private static void Compare(string topology, IReadOnlyList<(string Key, string? Value, long TimestampMs)> records)
    {
        var whole = new TaskRun(topology);
        whole.Send(records);
        var first = new TaskRun(topology);
        first.Send(records.Take(70));
        first.Commit();
        first.Send(records.Take(120).Skip(70));
        var second = first.Migrate();
        second.Send(records.Skip(120));
        Assert.NotEmpty(second.Written);
        AssertSame(topology, whole.Written, [.. first.Written, .. second.Written]);
    }

    private static void AssertSame(string topology, List<string> expected, List<string> actual)
    {
        if (HasUnmatchedStore(topology))
        {
            expected.Sort();
            actual.Sort();
        }

        Assert.Equal(expected, actual);
    }

    private static bool HasUnmatchedStore(string topology) =>
        TaskRun.Build(topology).Stores.Values.Any(store => store is StoreDefinition<UnmatchedStore<string>>);
}
