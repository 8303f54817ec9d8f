using Milena.Faults.Checking;

namespace Milena.Faults.Tests;

/// <summary>What the checker must notice of schema registries.</summary>
public sealed class RegistryLedgerTests
{
    private readonly RegistryLedger _ledger = new();

    [Fact]
    public void A_listing_that_matches_the_acknowledged_ids_has_no_violations()
    {
        Assert.Null(_ledger.Acknowledge("a", "x", 1));
        Assert.Null(_ledger.Acknowledge("b", "x", 1));
        Assert.Null(_ledger.Acknowledge("a", "y", 2));
        Assert.Empty(
            Check(new("a", 1, 1, "x"), new("b", 1, 1, "x"), new("a", 2, 2, "y"), new("a", 3, 3, "not answered")));
    }

    [Fact]
    public void An_id_for_two_schemas_is_noticed_also_after_a_deletion()
    {
        _ledger.Acknowledge("a", "x", 1);
        _ledger.Delete("a");
        Assert.NotNull(_ledger.Acknowledge("a", "y", 1));
        Assert.NotNull(_ledger.Acknowledge("b", "x", 2));
    }

    [Fact]
    public void A_lost_a_doubled_and_a_renumbered_schema_are_noticed()
    {
        _ledger.Acknowledge("a", "x", 1);
        _ledger.Acknowledge("a", "y", 2);
        Assert.Equal([ViolationKind.SchemaLost], Check(new ListedSchema("a", 1, 1, "x")));
        Assert.Equal([ViolationKind.SchemaLost], Check(new("a", 1, 1, "x"), new("a", 2, 2, "y"), new("a", 3, 2, "y")));
        Assert.Equal([ViolationKind.SchemaLost], Check(new("a", 1, 1, "x"), new("a", 3, 2, "y")));
        Assert.Equal([ViolationKind.IdReused], Check(new("a", 1, 1, "x"), new("a", 2, 3, "y")));
    }

    private IEnumerable<ViolationKind> Check(params IReadOnlyList<ListedSchema> listed) =>
        _ledger.Check(_ledger.Registered(), listed).Select(entry => entry.Kind);
}
