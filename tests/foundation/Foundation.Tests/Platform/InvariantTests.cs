using Milena.Platform;

namespace Milena.Foundation.Tests.Platform;

public sealed class InvariantTests
{
    [Fact]
    public void Invariants_are_checked_in_test_projects() => Assert.True(Invariant.Enabled);
}
