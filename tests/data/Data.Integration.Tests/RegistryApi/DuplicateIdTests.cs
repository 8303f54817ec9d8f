using System.Text;
using Milena.Client;
using Milena.SchemaRegistry.Storage;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>
/// A topic written by Confluent's registry may contain an ID twice if two nodes both acted as leader. Confluent's
/// registry ignores the second schema.
/// </summary>
public sealed class DuplicateIdTests
{
    [Fact]
    public void A_second_schema_with_the_same_id_is_skipped()
    {
        var replay = new TopicReplay(Guid.Empty);
        Assert.Null(
            replay.Apply(Record(0, "a", """{"subject":"a","version":1,"id":1,"schema":"\"int\"","deleted":false}""")));
        Assert.Contains(
            "id 1",
            replay.Apply(Record(1, "b", """{"subject":"b","version":1,"id":1,"schema":"\"long\"","deleted":false}""")),
            StringComparison.Ordinal);
        Assert.Equal("\"int\"", replay.State.ById[new ContextId(".", 1)][^1].Schema);
    }

    [Fact]
    public void Deleting_a_schema_removes_its_fingerprint_even_if_its_id_is_shared()
    {
        // Imports may have assigned one ID to schemas with the same text but different references.
        var replay = new TopicReplay(Guid.Empty);
        replay.Apply(
            Record(0, "a", """{"id":1,"schema":"\"X\"","references":[{"name":"X","subject":"x","version":1}]}"""));
        replay.Apply(
            Record(1, "b", """{"id":1,"schema":"\"X\"","references":[{"name":"X","subject":"x","version":2}]}"""));
        var deletedFingerprint = SchemaFingerprint.Of(replay.State.VersionsOf("b")[1]);
        replay.Apply(Record(2, "b", null));
        Assert.DoesNotContain(deletedFingerprint, replay.State.Ids.Keys);
        Assert.Single(replay.State.Ids);
    }

    private static ConsumedRecord<byte[], byte[]> Record(long offset, string subject, string? value) => new(
        "_schemas",
        0,
        offset,
        default,
        Encoding.UTF8.GetBytes($$"""{"keytype":"SCHEMA","subject":"{{subject}}","version":1,"magic":1}"""),
        value is null ? null : Encoding.UTF8.GetBytes(value),
        []);
}
