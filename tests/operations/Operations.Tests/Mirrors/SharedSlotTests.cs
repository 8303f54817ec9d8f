using Milena.Operations.Mirrors;

namespace Milena.Operations.Tests.Mirrors;

public sealed class SharedSlotTests
{
    [Theory]
    [InlineData(4711, 4711, 1)]
    [InlineData(4710, 4711, 0)]
    [InlineData(null, 4711, 0)]
    [InlineData(null, null, 0)]
    public void Only_equal_slots_get_a_note(int? source, int? own, int notes) =>
        Assert.Equal(notes, SharedSlot.Describe(source, own).Length);
}
