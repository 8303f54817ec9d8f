using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Confluent's Go client with default settings, driven through its channels of events instead of by polling.
/// </summary>
[Trait("Set", "Full")]
public sealed class GoEventChannelTests
{
    [SkippableFact]
    public void Records_sent_to_a_new_topic_arrive_on_the_channel_of_a_consumer()
    {
        Skip.IfNot(TestProfile.IsNightly, "it builds two programs; PROFILE=nightly has it");
        using var node = new NodeProcess().Start();
        Clients.Run(Build("send"), null, [node.Address, "readings", "17.5", "18.25"]);
        var received = Clients.Run(Build("receive"), null, [node.Address, "readings", "2"]);
        Assert.Equal("readings 0 17.5\nreadings 1 18.25\n", received);
    }

    private static string Build(string program) =>
        ClientPrograms.BuildGo(
            Path.Combine(AppContext.BaseDirectory, "Conformance", "Programs", "go_events", program, "main.go"));
}
