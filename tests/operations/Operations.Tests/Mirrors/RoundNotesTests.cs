using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors;

public sealed class RoundNotesTests
{
    private static readonly MirrorNote[] Notes =
        [new("orders", "Advice."), new("broken", "A warning.", IsWarning: true)];

    [Theory]
    [InlineData("statements", MirrorState.Following, null, true, "broken,failover")]
    [InlineData("connectors", MirrorState.Switched, "No response.", true, "broken,failover")]
    [InlineData("connectors", MirrorState.Switched, null, true, "orders,broken")]
    [InlineData("connectors", MirrorState.Following, "No response.", false, "orders,broken")]
    [InlineData("groups", MirrorState.Following, "No response.", true, "orders,broken")]
    public void After_a_failover_the_next_step_replaces_advice_that_no_round_has_renewed(
        string kind, MirrorState seen, string? error, bool isForced, string expected)
    {
        var notes = RoundNotes.Update(
            new(kind, null, error, Notes), [Topic(seen)], [Topic(MirrorState.Switched) with { IsForced = isForced }]);

        Assert.Equal(expected, string.Join(',', notes.Select(note => note.Subject)));
    }

    [Theory]
    [InlineData(MirrorState.Switched, MirrorState.Returning, false)]
    [InlineData(MirrorState.Switched, MirrorState.Switched, true)]
    [InlineData(MirrorState.HandingBack, MirrorState.Returning, true)]
    public void The_advice_to_begin_a_failback_ends_when_it_begins(MirrorState seen, MirrorState state, bool isKept)
    {
        var notes = RoundNotes.Update(new(RoundKinds.Back, null, null, Notes), [Topic(seen)], [Topic(state)]);

        Assert.Equal(isKept, notes.Contains(Notes[0]));
    }

    private static MirrorTopic Topic(MirrorState state) =>
        new("orders", Guid.Empty, Guid.Empty, 1, state, 0, default, false, false, null, [], []);
}
