using Milena.Client;
using Milena.Operations.Groups;
using Milena.Support;

namespace Milena.Operations.Tests.Groups;

public sealed class GroupCoordinatorsTests
{
    [Fact]
    public async Task Without_a_quorum_a_group_is_read_if_its_brokers_respond()
    {
        var coordinators = new GroupCoordinators([], lacksQuorum: true) { Timeout = TimeSpan.Zero };
        Assert.Equal(
            "offsets", await coordinators.RequestAsync("billing", _ => Task.FromResult("offsets"), Wait.Token()));
        Assert.Equal("Unknown", coordinators.StateOf("Stable"));

        var neverCompletes = new TaskCompletionSource<string>().Task;
        var error = await Assert.ThrowsAsync<ClientException>(
            () => coordinators.RequestAsync<string>("billing", neverCompletes.WaitAsync, Wait.Token()));
        Assert.Contains("unknown: the metadata quorum has no leader", error.Message, StringComparison.Ordinal);
    }
}
