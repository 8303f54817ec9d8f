namespace Milena.MultiNode.Tests.Specs.Kit;

public sealed class BarrierCoordinatorTests
{
    private static readonly RoleName First = new("first"), Second = new("second");

    private readonly BarrierCoordinator _barriers = new([First, Second]);

    [Fact]
    public async Task A_role_passes_only_when_all_have_entered_and_learns_the_highest_offset()
    {
        foreach (var name in (string[])["one", "two"])
        {
            var first = _barriers.EnterAsync(First, name, offset: 7);
            Assert.False(first.IsCompleted);
            Assert.Equal(7, await _barriers.EnterAsync(Second, name, offset: 3));
            Assert.Equal(7, await first);
        }
    }

    [Fact]
    public async Task Entering_a_different_barrier_than_the_waiting_roles_fails()
    {
        _ = _barriers.EnterAsync(First, "one", offset: 0);
        var error =
            await Assert.ThrowsAsync<InvalidOperationException>(() => _barriers.EnterAsync(Second, "two", offset: 0));
        Assert.Contains("'one' waits for: second", error.Message);
    }
}
