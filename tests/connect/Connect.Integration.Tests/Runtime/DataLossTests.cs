using System.Text.Json;
using Milena.Client;
using Milena.Connect.Integration.Tests.Runtime.Plugins;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class DataLossTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    private const string Name = "rounding";
    private const string Loss = "data loss: digits of price";

    [Fact]
    public async Task A_loss_that_is_not_accepted_outlives_its_worker_until_a_user_restarts_the_task()
    {
        await connect.Client.SendAsync(Name, "1", """{"weight": 9007199254740993.0, "price": 9007199254740993.0}""");
        await connect.CreateAsync(
            Name,
            ("connector.class", typeof(KeepingSink).FullName!),
            ("topics", Name),
            ("milena.accepted.data.loss", "other, * of weight"));
        var reported = await connect.WhenStatusAsync(Name, status => HasText(status, Loss));
        Assert.True(HasText(reported, "\"digits of weight"));
        Assert.False(HasText(reported, "data loss: digits of weight"));
        await connect.WhenCommittedAsync(Name, 1);

        await connect.StopWorkerAsync(connect.Worker);
        await connect.StartWorkerAsync();

        // Only the old worker's status has the accepted note.
        await connect.WhenStatusAsync(Name, status => HasText(status, Loss) && !HasText(status, "weight"));
        await connect.DoAsync("POST", $"/connectors/{Name}/tasks/0/restart");
        await connect.WhenStatusAsync(Name, status => !HasText(status, Loss));
    }

    private static bool HasText(JsonElement status, string text) =>
        status.GetRawText().Contains(text, StringComparison.Ordinal);
}
