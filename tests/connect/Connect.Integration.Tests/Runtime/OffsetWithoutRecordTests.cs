using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class OffsetWithoutRecordTests
{
    [Fact]
    public async Task An_offset_only_record_requests_a_commit_after_earlier_records_and_arrives_once_stored()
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
        Assert.False(sent.WhenStoreRequested.IsCompleted);

        delivery.SetResult(default);
        await sent.WhenStoreRequested.InTime();

        Assert.Equal("first", Assert.Single(sent.TakeArrived()).Value);
        var (offsets, offsetOnlyRecords) = sent.TakeOffsets();
        Assert.Equal(2L, Assert.Single(offsets).Value.SourceOffset["n"]);
        Assert.Empty(sent.TakeArrived());
        sent.MarkArrived(offsetOnlyRecords);
        Assert.True(Assert.Single(sent.TakeArrived()).IsOffsetAlone);
        Assert.False(sent.WhenStoreRequested.IsCompleted);
        sent.Complete();
        await tracking;
    }

    [Fact]
    public void A_record_with_an_empty_topic_is_not_treated_as_offset_only()
    {
        var empty = new Dictionary<string, object?>();
        Assert.False(new SourceRecord(empty, empty, "", null, "value").IsOffsetAlone);
        Assert.True((SourceRecord.OfOffset(empty, empty) with { Headers = [] }).IsOffsetAlone);
    }
}
