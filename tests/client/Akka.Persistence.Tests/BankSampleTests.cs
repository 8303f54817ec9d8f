using Milena.Support;

namespace Milena.Akka.Persistence.Tests;

/// <summary>Runs <c>tests/client/Bank.Sample</c> against a node.</summary>
[Trait("Set", "Full")]
public sealed class BankSampleTests
{
    [Fact]
    public async Task The_view_has_the_balances_and_the_overdrawn_account_gets_a_reminder()
    {
        var sql = $"127.0.0.1:{FreePorts.One()}";
        using var node = new NodeProcess().Start([.. NodeProcess.SmallCoordinators, "--sql-listen", sql]);
        var program = Checkout.InProject(
            "Bank.Sample", "bin", Checkout.Configuration, "net11.0", "Milena.Bank.Sample.dll");

        var printed = (await ExternalProgram.RunAsync("dotnet", program, node.Address, $"http://{sql}"))
            .EnsureSuccess();

        // Akka's log lines may appear between the expected lines.
        var lines = printed.ReplaceLineEndings("\n").Split('\n').ToHashSet();
        Assert.Superset(new HashSet<string> { "alice has 70", "bob has -30", "Reminder: bob owes 30" }, lines);
    }
}
