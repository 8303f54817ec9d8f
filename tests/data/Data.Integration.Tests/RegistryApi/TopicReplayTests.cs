using System.Text.Json;
using Milena.Client;
using Milena.SchemaRegistry;
using Milena.SchemaRegistry.Storage;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>
/// Each record carries the offset at which its writer expected it. A record at any other offset lost a race with
/// another writer and is ignored.
/// </summary>
public sealed class TopicReplayTests
{
    private static readonly Guid Topic = new("11111111-2222-3333-4444-555555555555");

    [Fact]
    public void The_second_of_two_records_with_the_same_expected_offset_is_ignored()
    {
        var replay = new TopicReplay(Topic);
        replay.Apply(Record(replay, offset: 0, expected: 0, Version("a", id: 1, "\"int\"")));
        replay.Apply(Record(replay, offset: 1, expected: 0, Version("a", id: 1, "\"long\"")));
        Assert.Equal("\"int\"", replay.State.ById[new ContextId(".", 1)].Single().Schema);
        Assert.Equal(2, replay.State.NextOffset);

        // Compaction would keep the ignored record, so the key is unsettled until its valid value is written again.
        Assert.Equal([new RecordKey(RecordKey.Schema, "a", 1)], replay.UnsettledKeys);
        replay.Apply(Record(replay, offset: 2, expected: 2, Version("a", id: 1, "\"int\"")));
        Assert.Empty(replay.UnsettledKeys);
    }

    [Fact]
    public void An_ignored_record_is_still_ignored_after_compaction()
    {
        var replay = new TopicReplay(Topic);
        replay.Apply(Record(replay, offset: 8, expected: 5, Version("b", id: 1, "\"long\"")));
        Assert.Empty(replay.State.Subjects);
    }

    [Fact]
    public void Unreadable_records_are_skipped_and_reported()
    {
        var replay = new TopicReplay(Topic);
        Assert.NotNull(replay.Apply(CreateRawRecord(0, "no JSON", "{}")));
        Assert.NotNull(
            replay.Apply(
                CreateRawRecord(1, """{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}""", "no JSON")));
        Assert.NotNull(replay.Apply(new ConsumedRecord<byte[], byte[]>("_schemas", 0, 2, default, null, null, [])));
        Assert.Equal(3, replay.State.NextOffset);
        Assert.Empty(replay.State.Subjects);
    }

    private static SchemaVersion Version(string subject, int id, string schema) =>
        new(subject, 1, id, null, null, null, null, schema, Deleted: false);

    private static ConsumedRecord<byte[], byte[]> Record(
        TopicReplay replay, long offset, long expected, SchemaVersion version) =>
        new(
            "_schemas",
            0,
            offset,
            default,
            RecordKey.Of(version.Key).ToBytes(),
            JsonSerializer.SerializeToUtf8Bytes(version, RegistryJson.Relaxed.SchemaVersion),
            [replay.CreateExpectedOffsetHeader(expected)]);

    private static ConsumedRecord<byte[], byte[]> CreateRawRecord(long offset, string key, string value) =>
        new("_schemas", 0, offset, default, System.Text.Encoding.UTF8.GetBytes(key), System.Text.Encoding.UTF8.GetBytes(value), []);
}
