using Milena.SchemaRegistry.Rules;
using Milena.SchemaRegistry.Storage;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class UnreadableVersionTests
{
    /// <summary>
    /// A topic may hold schemas with deleted references, or invalid schemas that an older registry accepted.
    /// </summary>
    [Fact]
    public void An_unparsable_old_version_does_not_block_a_new_registration()
    {
        var old = new SchemaVersion(
            "a", 1, 1, null, [new("X", "gone", 1)], null, null, """{"type":"array","items":"X"}""", Deleted: false);
        var state = new RegistryState()
            .ApplyRecord(RecordKey.Of(old.Key), RegistryState.ToBytes(old))
            .ApplyRecord(
                new RecordKey(RecordKey.Config, "a"),
                RegistryState.ToBytes(new SubjectConfig("a", Compatibility.None, null, null, null)));
        var reader = new SchemaReader();
        var change = new Registration(reader, new Compatibility(reader))
            .Register(state, "a", new("\"int\"", null, null, null, null, null, null), normalize: false);
        Assert.Equal(2, change.Result.Id);
    }
}
