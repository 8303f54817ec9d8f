namespace Milena.Client.Tests;

public sealed class BrokerAddressTests
{
    [Theory]
    [InlineData("")]
    [InlineData("localhost:99999")]
    [InlineData("http://localhost:9092")]
    [InlineData("PLAINTEXT://localhost:9092")]
    [InlineData("localhost 9092")]
    [InlineData("one:9092;two:9092")]
    public void A_malformed_address_is_rejected_immediately(string addresses) =>
        Assert.Throws<FormatException>(() => MilenaClient.Connect(addresses));

    [Theory]
    [InlineData("localhost")]
    [InlineData("one:9092, two_b.example:9093")]
    [InlineData("127.0.0.1:9092,[::1]:9092,[fe80::1%eth0]:9092,::1")]
    public async Task Host_names_and_IP_addresses_are_accepted(string addresses) =>
        await MilenaClient.Connect(addresses).DisposeAsync();
}
