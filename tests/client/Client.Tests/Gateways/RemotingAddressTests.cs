using Milena.Remoting;

namespace Milena.Client.Tests.Gateways;

public sealed class RemotingAddressTests
{
    [Theory]
    [InlineData("akka.tcp://milena@localhost:4053", "milena", "localhost", 4053)]
    [InlineData("AKKA.TCP://other@10.0.0.1:1/", "other", "10.0.0.1", 1)]
    public void An_address_names_the_system_the_host_and_the_port(string text, string system, string host, int port) =>
        Assert.Equal(new ClusterAddress(system, host, port), ClusterAddress.Parse(text));

    [Theory]
    [InlineData("akka.tcp://localhost:4053")]
    [InlineData("akka.tcp://milena@localhost")]
    [InlineData("akka.tcp://milena@:4053")]
    [InlineData("akka.tcp://@localhost:4053")]
    [InlineData("akka.tcp://milena@localhost:0")]
    [InlineData("akka.tcp://milena@localhost:65536")]
    [InlineData("akka://milena@localhost:4053")]
    public void The_error_for_a_malformed_address_shows_a_valid_example(string text) =>
        Assert.Contains(
            "akka.tcp://milena@localhost:4053",
            Assert.Throws<FormatException>(() => MilenaClient.Connect(text)).Message,
            StringComparison.Ordinal);

    [Theory]
    [InlineData("akka.tcp://milena@localhost:4053,localhost:9092", "mixes")]
    [InlineData("localhost:9092, akka.tcp://milena@localhost:4053", "mixes")]
    [InlineData("akka.tcp://milena@a:1,akka.tcp://other@b:1", "different names")]
    [InlineData(" , ", "no address")]
    public void An_inconsistent_or_empty_address_list_is_rejected(string text, string reason) =>
        Assert.Contains(
            reason, Assert.Throws<FormatException>(() => MilenaClient.Connect(text)).Message, StringComparison.Ordinal);
}
