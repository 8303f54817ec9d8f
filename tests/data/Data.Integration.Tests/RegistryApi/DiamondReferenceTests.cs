using Milena.SchemaRegistry.Rules;
using Milena.SchemaRegistry.Storage;
using Milena.Schemas;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class DiamondReferenceTests
{
    private const int Levels = 18;
    private const long MaxBytes = 4 << 20;

    /// <summary>
    /// Each of the 18 schemas refers twice to the previous one, so there are 2^18 reference paths.
    /// </summary>
    [Fact]
    public void A_schema_that_is_reached_in_many_ways_is_resolved_once()
    {
        var state = new RegistryState();
        for (var level = 1; level <= Levels; level++)
        {
            var version = new SchemaVersion(
                $"s{level}", 1, level, null, level == 1 ? null : CreateReferencesTo(level - 1), null, null,
                $$"""{"type":"fixed","name":"F{{level}}","size":1}""",
                Deleted: false);
            state = state.ApplyRecord(RecordKey.Of(version.Key), RegistryState.ToBytes(version));
        }

        SchemaReader.Parse(state, "top", null, "\"int\"", CreateReferencesTo(1));
        var before = GC.GetAllocatedBytesForCurrentThread();
        SchemaReader.Parse(state, "top", null, "\"int\"", CreateReferencesTo(Levels));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, MaxBytes);
    }

    private static IReadOnlyList<SchemaReference> CreateReferencesTo(int level) =>
        [new($"a{level}", $"s{level}", 1), new($"b{level}", $"s{level}", 1)];
}
