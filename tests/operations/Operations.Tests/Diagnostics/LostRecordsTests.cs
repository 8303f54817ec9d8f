using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class LostRecordsTests
{
    [SkippableFact]
    [FollowsAdvice(typeof(LostRecords))]
    public async Task A_loss_outlives_a_restart_and_ends_when_it_is_acknowledged()
    {
        Skip.IfNot(TestProfile.IsNightly, "Starts a node three times: nightly.");
        using var node = new NodeProcess();
        var commands = new NodeCommands(node);
        node.Start();
        await using var client = MilenaClient.Connect(node.Address);
        await client.SendAsync<string, string>("orders", "a", "first");
        node.Stop();
        Directory.Delete(Path.Combine(node.Data, "orders-0"), recursive: true);
        node.Start();
        await using var alerts = new AlertWatch(node.Address);
        await alerts.WaitForAlertAsync<LostRecords>("milena loss acknowledge orders");

        node.Kill();
        node.Start();

        var status = await commands.RunAsync("status");
        Assert.Equal(1, status.ExitCode);
        Assert.Matches("damaged partitions +1", status.Output);
        Assert.Matches("orders +0 +records +0 +0 +1 ", (await commands.RunAsync("loss list")).Output);
        (await commands.RunAsync("loss acknowledge orders --yes")).Succeeded();
        await alerts.AllClearedAsync();
        (await commands.RunAsync("status")).Succeeded();
    }
}
