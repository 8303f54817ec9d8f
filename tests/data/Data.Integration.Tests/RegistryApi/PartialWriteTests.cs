using Milena.SchemaRegistry.Rules;
using Milena.SchemaRegistry.Storage;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>
/// The records of one change may span several batches. If another registry writes between two batches, only the earlier
/// records take effect, and the change is recomputed from the new state.
/// </summary>
public sealed class PartialWriteTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Retrying_a_partially_applied_deletion_completes_it(bool ofSubject)
    {
        var version = new SchemaVersion("a", 1, 1, null, null, null, null, "\"int\"", Deleted: false);
        var state = new RegistryState()
            .ApplyRecord(RecordKey.Of(version.Key), RegistryState.ToBytes(version))
            .ApplyRecord(
                new RecordKey(RecordKey.Config, "a"),
                RegistryState.ToBytes(new SubjectConfig("a", Compatibility.None, null, null, null)))
            .ApplyRecord(
                new RecordKey(RecordKey.Mode, "a"), RegistryState.ToBytes(new SubjectMode("a", Levels.ReadWrite)));
        var records = Delete(state);
        Assert.Equal(3, records.Count);
        for (var appliedCount = 0; appliedCount < records.Count; appliedCount++)
        {
            var partialState = ApplyRecords(state, records.Take(appliedCount));
            var finalState = ApplyRecords(partialState, Delete(partialState));
            Assert.Empty(finalState.LiveVersionsOf("a"));
            Assert.Empty(finalState.Configs);
            Assert.Empty(finalState.Modes);
        }

        IReadOnlyList<KeyValuePair<RecordKey, byte[]?>> Delete(RegistryState from) =>
            ofSubject
                ? Deletion.DeleteSubject(from, "a", permanent: false).Records
                : Deletion.DeleteVersion(from, "a", 1, permanent: false).Records;
    }

    [Fact]
    public void A_retried_deletion_also_returns_the_versions_deleted_by_the_first_attempt()
    {
        var versions = Enumerable.Range(1, 3)
            .Select(
                number =>
                    new SchemaVersion("a", number, number, null, null, null, null, $"\"s{number}\"", Deleted: false));
        var state = ApplyRecords(
            new RegistryState(),
            versions.Select(
                version => KeyValuePair.Create(RecordKey.Of(version.Key), (byte[]?)RegistryState.ToBytes(version))));
        var first = Deletion.DeleteSubject(state, "a", permanent: false);
        var second = Deletion.DeleteSubject(
            ApplyRecords(state, first.Records.Take(2)), "a", permanent: false, first.Result);
        Assert.Equal([1, 2, 3], second.Result);
        Assert.Single(second.Records);
        Assert.Equal(
            [1, 2, 3],
            Deletion.DeleteSubject(ApplyRecords(state, first.Records), "a", permanent: false, first.Result).Result);
    }

    private static RegistryState ApplyRecords(
        RegistryState state, IEnumerable<KeyValuePair<RecordKey, byte[]?>> records) =>
        records.Aggregate(state, (before, record) => before.ApplyRecord(record.Key, record.Value));
}
