using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class OffsetWithoutRecordTests
{
    [Fact]
    public async Task They_are_wanted_at_once_and_arrive_when_they_are_stored()
    {
        var partition = new Dictionary<string, object?>();
        var delivery = new TaskCompletionSource<RecordPosition>();
        var sent = new SentRecords((_, _) => false);
        var tracking = sent.TrackDeliveriesAsync();
        sent.Add(
            new SourceRecord(partition, new Dictionary<string, object?> { ["n"] = 1L }, "t", null, "first"),
            new ValueTask<RecordPosition>(delivery.Task),
            0);
        sent.Add(SourceRecord.OfOffset(partition, new Dictionary<string, object?> { ["n"] = 2L }), default, 0);
        Assert.False(sent.WhenWanted.IsCompleted);

        delivery.SetResult(default);
        await sent.WhenWanted.InTime();

        Assert.Equal("first", Assert.Single(sent.TakeArrived()).Value);
        var (offsets, offsetOnlyRecords) = sent.TakeOffsets();
        Assert.Equal(2L, Assert.Single(offsets).Value.SourceOffset["n"]);
        Assert.Empty(sent.TakeArrived());
        sent.MarkArrived(offsetOnlyRecords);
        Assert.True(Assert.Single(sent.TakeArrived()).IsOffsetAlone);
        Assert.False(sent.WhenWanted.IsCompleted);
        sent.Complete();
        await tracking;
    }

    [Fact]
    public void A_record_whose_topic_a_transform_will_name_is_a_record()
    {
        var empty = new Dictionary<string, object?>();
        Assert.False(new SourceRecord(empty, empty, "", null, "value").IsOffsetAlone);
        Assert.True((SourceRecord.OfOffset(empty, empty) with { Headers = [] }).IsOffsetAlone);
    }
}
