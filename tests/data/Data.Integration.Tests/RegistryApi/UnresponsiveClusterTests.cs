using Milena.Support;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

[Trait("Set", "Full")]
public sealed class UnresponsiveClusterTests
{
    private readonly OutageClock _clock = new();

    /// <summary>
    /// Another registry may have assigned the ID. Consumers treat 404 as final, and would skip the record or stop.
    /// </summary>
    [Fact]
    public async Task An_unknown_id_returns_a_timeout_instead_of_404_while_the_cluster_is_down()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        await using var first = await StartAsync(broker);
        await using var second = await StartAsync(broker, first.Topic, WithoutTimeouts with { Time = _clock });
        await first.RegisterAsync("users", Record("User", "id:int"));
        Assert.Equal([1], (await second.GetAsync("/subjects/users/versions")).Numbers);
        await broker.KillAsync();
        _clock.IsOutage = true;

        // From here on the second registry serves reads from memory for some seconds.
        Assert.Equal([1], (await second.GetAsync("/subjects/users/versions")).Numbers);
        (await second.GetAsync("/schemas/ids/2")).AssertError(50002);
        _clock.IsOutage = false;
        await broker.RestartAsync();
        Assert.Equal(2, await first.RegisterAsync("others", Record("Other", "id:int")));
        Assert.Equal(200, (await second.GetAsync("/schemas/ids/2")).Status);
    }

    [Fact]
    public async Task The_subject_list_is_current_again_once_the_cluster_recovers()
    {
        using var logs = new CapturedLogs();
        await using var broker = await MilenaTestBroker.StartAsync();
        await using var first = await StartAsync(broker);
        await using var second = await StartAsync(broker, first.Topic, WithoutTimeouts with { Time = _clock }, logs);
        await first.RegisterAsync("users", Record("User", "id:int"));
        Assert.Equal(["users"], (await second.GetAsync("/subjects")).Texts);
        await broker.KillAsync();
        _clock.IsOutage = true;
        Assert.Equal(["users"], (await second.GetAsync("/subjects")).Texts);
        _clock.IsOutage = false;
        await broker.RestartAsync();
        await first.RegisterAsync("others", Record("Other", "id:int"));
        await logs.WhenLoggedAsync($"reads the topic {first.Topic} again");
        Assert.Equal(["others", "users"], (await second.GetAsync("/subjects")).Texts);
    }
}
