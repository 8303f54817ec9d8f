using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Status;
using Milena.Streams;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

public sealed class TaskDropsTests
{
    private static readonly Source Table = new("T", IsTable: true, "table", [], []);
    private static readonly Source Stream = new("S", IsTable: false, "stream", [], []);
    private static readonly Plan Query =
        new("Q", new StreamsBuilder().Build(), Table, [Table, Stream]) { Query = QueryPlanner.SelectStar };

    private long _offset;

    [Theory]
    [InlineData("table", 0)]
    [InlineData("stream", 2)]
    public void A_later_record_of_the_key_heals_only_a_table_even_after_the_task_has_moved(string topic, int left)
    {
        var first = new TaskDrops(Query, task: default);
        Drop(first, topic, key: 1);
        Drop(first, topic, key: 1);
        var second = Move(first, Query);
        second.BeginRecord(topic, ToBytes(2));
        Assert.True(Sum(Query, second.Entry).AreResultsWrong);

        second.BeginRecord(topic, ToBytes(1));

        // The task's other partition still has the older note.
        Assert.Equal(left, Sum(Query, first.Entry, second.Entry).Dropped);
    }

    [Fact]
    public void Keys_that_the_note_cannot_hold_heal_only_while_the_task_stays()
    {
        const int Keys = 1000;
        var staying = new TaskDrops(Query, task: default);
        for (var key = 0; key < Keys; key++)
        {
            Drop(staying, "table", key);
        }

        staying.AddFailed(new DropCause("an expression cannot be computed", new string('ü', 5000)), copies: 1);
        Assert.InRange(staying.Entry.Length, 1, TaskTimes.MaxLength * 3 / 4);
        var moved = Move(staying, Query);
        for (var key = 0; key < Keys; key++)
        {
            staying.BeginRecord("table", ToBytes(key));
            moved.BeginRecord("table", ToBytes(key));
        }

        Assert.Equal(0, Sum(Query, staying.Entry).Dropped);
        Assert.Equal(Keys - TaskDrops.MaxCommittedKeys, Sum(Query, moved.Entry).Dropped);
    }

    [Fact]
    public void Accepting_the_results_hides_earlier_drops_but_no_later_ones()
    {
        var before = new TaskDrops(Query, task: default);
        Drop(before, "stream", key: 1);
        Drop(before, "stream", key: 2);
        var accepted = Query with { AcceptedAt = DateTimeOffset.UtcNow };
        Assert.Equal(0, Sum(accepted, before.Entry).Dropped);

        var after = Move(before, accepted);
        Drop(after, "stream", key: 3);

        Assert.Equal(1, Sum(accepted, before.Entry, after.Entry).Dropped);
    }

    [Fact]
    public void Removing_an_accepted_failure_does_not_end_the_warning_of_a_later_one()
    {
        var cause = new DropCause("an expression cannot be computed");
        var before = new TaskDrops(Query, task: default);
        before.AddFailed(cause, copies: 2);
        var accepted = Query with { AcceptedAt = DateTimeOffset.UtcNow };
        var after = Move(before, accepted);
        after.AddFailed(cause, copies: 1);

        var moved = Move(after, accepted);
        moved.AddFailed(cause, copies: -2);
        Assert.Equal(1, Sum(accepted, moved.Entry).Failed);

        moved.AddFailed(cause, copies: -1);
        Assert.False(Sum(accepted, moved.Entry).AreResultsWrong);
    }

    private static byte[] ToBytes(int key) => BitConverter.GetBytes(key);

    private static TaskDrops Move(TaskDrops from, Plan query)
    {
        var to = new TaskDrops(query, task: default);
        to.Restore($"time=5 {from.Entry} partition=4");
        return to;
    }

    private static DropTotals Sum(Plan query, params string[] entries)
    {
        var committed = entries.Index().ToDictionary(
            entry => new TopicPartition("any", entry.Index), entry => new CommittedOffset(1, entry.Item));
        return DropTotals.Read(committed, query);
    }

    private void Drop(TaskDrops drops, string topic, int key)
    {
        drops.BeginRecord(topic, ToBytes(key));
        var text = new string('é', 500);
        drops.AddDropped(new DropCause($"a cause {text}", text, topic, Partition: 0, _offset++), ToBytes(key));
    }
}
