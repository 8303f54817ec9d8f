using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Model;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class SinkPartitionLogTests
{
    private static readonly SinkPartition Partition = new("orders", 0);
    private static readonly DateTimeOffset Start = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000);

    [Fact]
    public void A_sink_with_a_stored_offset_writes_each_record_once_through_forks_and_recreations() =>
        Assert.All(Enumerable.Range(0, 300), RunScenario);

    [Theory]
    [InlineData(99, false)]
    [InlineData(250, true)]
    public void An_offset_from_an_unknown_fork_is_accepted_only_if_it_skips_nothing(int offset, bool isAccepted)
    {
        var topic = LogHistory.Parse(Guid.NewGuid(), logId: null, "1800000000:100");
        var log = new SinkPartitionLog(Partition, Known: null, IsStored: false).AdvanceTo(topic, Start);
        var stored = (1_700_000_000 * SinkLog.ShiftPerId) + offset;

        if (isAccepted)
        {
            Assert.Equal(100, log.ResolveSeekOffset(stored));
        }
        else
        {
            Assert.Throws<ConnectException>(() => log.ResolveSeekOffset(stored));
        }
    }

    [Fact]
    public void The_log_end_tells_a_newer_fork_from_a_high_offset()
    {
        var topic = LogHistory.Parse(Guid.NewGuid(), logId: null, "1800000000:100");
        var log = new SinkPartitionLog(Partition, Known: null, IsStored: false).AdvanceTo(topic, Start);
        var stored = log.History.ToSinkOffset(300_000_007);

        Assert.Equal(300_000_007, log.WithEndOffset(300_000_007).ResolveSeekOffset(stored));
        Assert.Throws<ConnectException>(() => log.WithEndOffset(200).ResolveSeekOffset(stored));
    }

    [Fact]
    public void An_offset_from_an_unknown_fork_between_two_known_ones_does_not_skip_to_the_later_one()
    {
        var topic = LogHistory.Parse(Guid.NewGuid(), logId: null, "1700000000:5");
        topic = topic with { Forks = topic.Forks.Add(Start, [100]) };
        var log = new SinkPartitionLog(Partition, Known: null, IsStored: false).AdvanceTo(topic, Start);

        Assert.Throws<ConnectException>(() => log.ResolveSeekOffset((1_750_000_000 * SinkLog.ShiftPerId) + 7));
    }

    private static void RunScenario(int seed)
    {
        var random = new Random(seed);
        var topic = LogHistory.Parse(Uuid.New(random), logId: null, forks: null);
        List<int> records = [];
        HashSet<int> written = [];
        SinkLog? known = null;
        var storedOffset = 0L;
        for (var step = 0; step < 60; step++)
        {
            // The clocks of workers and brokers disagree.
            var now = Start.AddSeconds(random.Next(10));
            switch (random.Next(10))
            {
                case 0:
                    topic = LogHistory.Parse(Uuid.New(random), logId: null, forks: null);
                    records = [];
                    break;
                case 1:
                    records = records[..random.Next(records.Count + 1)];
                    topic = topic with { TopicId = Uuid.New(random), Forks = topic.Forks.Add(now, [records.Count]) };
                    break;
                case 2 or 3:
                    RunSink(now);
                    break;
                default:
                    records.Add(step);
                    break;
            }
        }

        void RunSink(DateTimeOffset now)
        {
            var log = new SinkPartitionLog(Partition, known, IsStored: known is not null).AdvanceTo(topic, now);
            for (var offset = log.ResolveSeekOffset(storedOffset); offset < records.Count; offset++)
            {
                known = log.Current;
                var sinkOffset = log.History.ToSinkOffset(offset);
                Assert.True(sinkOffset >= storedOffset, "The sink's offsets went back.");
                Assert.True(written.Add(records[(int)offset]), "A record was written twice.");
                storedOffset = sinkOffset + 1;
            }

            Assert.Empty(records.Except(written));
        }
    }
}
