namespace Milena.Streams.Tests.Tasks;

/// <summary>Compares a self-join that uses one store with one that uses two.</summary>
public sealed class SelfJoinTests
{
    private static readonly JoinWindows Windows = JoinWindows.Of(
        TimeSpan.FromMilliseconds(20), grace: TimeSpan.FromMilliseconds(10));

    [Fact]
    public void One_store_gives_the_same_results_and_continues_from_the_changelog_of_two()
    {
        using var two = new TestTask(BuildTopology(hasOneStore: false));
        using var one = new TestTask(BuildTopology(hasOneStore: true));
        var random = new Random(1);
        two.Task.Open();
        for (var now = 100; now < 700; now++)
        {
            if (now == 300)
            {
                var (name, store) = Assert.Single(one.Task.Stores);
                two.Logged.FindAll(logged => logged.Topic == $"test-{name}-changelog")
                    .ForEach(logged => store.Restore(logged.Key, logged.Value, logged.TimestampMs));
                one.Task.Open();
                two.Sent.Clear();
            }

            var key = $"{random.Next(4)}";
            var timestampMs = now - random.Next(60);
            foreach (var task in now < 300 ? [two] : new[] { two, one })
            {
                task.Add("in", key, $"{now}", timestampMs);
                task.Run();
            }
        }

        Assert.NotEmpty(two.Sent);
        Assert.Equal(two.Sent, one.Sent);
    }

    [Fact]
    public void Other_joins_cannot_have_one_store()
    {
        var stream = new StreamsBuilder().Stream<string, string>("in");
        var stores = new StreamJoined<string, string, string> { HasOneStore = true };
        Assert.Throws<ArgumentException>(() => stream.LeftJoin(stream, (left, right) => left + right, Windows, stores));
        Assert.Throws<ArgumentException>(
            () => stream.Join(stream.Filter((_, _) => true), (left, right) => left + right, Windows, stores));
    }

    private static Topology BuildTopology(bool hasOneStore)
    {
        var builder = new StreamsBuilder();
        var stream = builder.Stream<string, string>("in");
        stream.Join(
            stream,
            (left, right) => $"{left}+{right}",
            Windows,
            new StreamJoined<string, string, string> { HasOneStore = hasOneStore })
            .To("out");
        return builder.Build();
    }
}
