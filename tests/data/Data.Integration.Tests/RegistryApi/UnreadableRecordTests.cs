using System.Text;
using Milena.Client;
using Milena.SchemaRegistry.Storage;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>
/// An incomplete record must be treated like invalid JSON. Any other exception would stop the topic reader and block
/// all later changes until the node restarts.
/// </summary>
public sealed class UnreadableRecordTests
{
    [Theory]
    [InlineData(
        """{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}""", """{"subject":"a","version":1,"id":1}""")]
    [InlineData(
        """{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}""",
        """{"subject":"a","version":1,"schema":"\"int\""}""")]
    [InlineData(
        """{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}""",
        """{"id":1,"schema":"\"int\"","references":[{"name":"b"}]}""")]
    [InlineData("""{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}""", """{"version":1}""")]
    [InlineData("""{"keytype":"MODE","subject":"a","magic":0}""", "{}")]
    [InlineData("""{"keytype":"NOOP","magic":0}""", "{}")]
    public void A_record_with_a_missing_field_is_skipped_and_reported(string key, string value)
    {
        var replay = new TopicReplay(Guid.Empty);
        Assert.Contains(
            "cannot be read",
            replay.Apply(
                new ConsumedRecord<byte[], byte[]>(
                    "_schemas", 0, 0, default, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value), [])),
            StringComparison.Ordinal);
        Assert.Equal(1, replay.State.NextOffset);
        Assert.Empty(replay.State.Subjects);
        Assert.Empty(replay.State.Modes);
    }
}
