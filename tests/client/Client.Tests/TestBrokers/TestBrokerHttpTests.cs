using System.Net;
using Milena.Testing;

namespace Milena.Client.Tests.TestBrokers;

/// <summary>The optional schema registry and REST proxy of the test broker.</summary>
[Trait("Set", "Full")]
public sealed class TestBrokerHttpTests
{
    [Fact]
    public async Task The_registry_and_the_REST_proxy_keep_their_addresses_across_a_restart()
    {
        await using var broker =
            await MilenaTestBroker.StartAsync(new TestBrokerOptions { SchemaRegistry = true, Rest = true });
        var registry = broker.SchemaRegistryUrl;
        var rest = broker.RestUrl;
        using var http = new HttpClient();
        using var schema = new StringContent("""{"schema":"\"int\""}""", mediaType: new("application/json"));
        using var registered = await http.PostAsync(new Uri($"{registry}/subjects/numbers/versions"), schema);
        Assert.Contains("\"id\":1,", await registered.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        await broker.KillAsync();
        await broker.RestartAsync();
        Assert.Equal((registry, rest), (broker.SchemaRegistryUrl, broker.RestUrl));
        Assert.Equal("""["numbers"]""", await http.GetStringAsync(new Uri($"{registry}/subjects")));
        using var response = await http.GetAsync(new Uri($"{rest}/no/such/path"));
        Assert.Equal(HttpStatusCode.NotFound, response.StatusCode);
    }

    [Fact]
    public async Task Each_node_of_a_cluster_serves_the_same_schemas()
    {
        await using var broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions { Nodes = 2, SchemaRegistry = true, Settings = StableCluster.Settings });
        var urls = broker.SchemaRegistryUrl.Split(',');
        Assert.Equal(2, urls.Distinct().Count());
        using var http = new HttpClient();
        using var schema = new StringContent("""{"schema":"\"int\""}""", mediaType: new("application/json"));
        using var registered = await http.PostAsync(new Uri($"{urls[0]}/subjects/numbers/versions"), schema);
        Assert.Equal("""["numbers"]""", await http.GetStringAsync(new Uri($"{urls[1]}/subjects")));
    }

    [Fact]
    public async Task The_URL_of_a_disabled_service_throws_and_names_the_option_that_enables_it()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        Assert.Contains(
            "TestBrokerOptions.SchemaRegistry",
            Assert.Throws<InvalidOperationException>(() => broker.SchemaRegistryUrl).Message);
        Assert.Contains(
            "TestBrokerOptions.Rest", Assert.Throws<InvalidOperationException>(() => broker.RestUrl).Message);
    }
}
