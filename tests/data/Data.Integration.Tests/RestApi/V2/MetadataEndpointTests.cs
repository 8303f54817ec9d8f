using Milena.RestProxy;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V2;

public sealed class MetadataEndpointTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task Topics_are_listed_and_described()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync(partitions: 2);
        var topics = await rest.GetAsync("/topics", RestV2.Plain);
        Assert.Equal(RestV2.Plain, topics.MediaType);
        Assert.Contains(topic, topics.Expect(200).AsArray().Select(name => (string)name!));
        var described = (await rest.GetAsync($"/topics/{topic}")).Expect(200);
        Assert.Equal((topic, "delete"), ((string)described["name"]!, (string)described["configs"]!["cleanup.policy"]!));
        const string second = """{"partition":1,"leader":1,"replicas":[{"broker":1,"leader":true,"in_sync":true}]}""";
        Assert.Equal(second, described["partitions"]![1]!.ToJsonString());
        Assert.Equal(second, (await rest.GetAsync($"/topics/{topic}/partitions")).Expect(200)[1]!.ToJsonString());
        Assert.Equal(second, (await rest.GetAsync($"/topics/{topic}/partitions/1")).Expect(200).ToJsonString());
        Assert.Equal("""{"brokers":[1]}""", (await rest.GetAsync("/brokers")).Expect(200).ToJsonString());
        Assert.Equal("{}", (await rest.GetAsync("/")).Text);
    }

    [Fact]
    public async Task Offsets_tell_where_a_partition_begins_and_ends()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        await rest.SendAsync(topic, "1", "2", "3");
        Assert.Equal(
            """{"beginning_offset":0,"end_offset":3}""",
            (await rest.GetAsync($"/topics/{topic}/partitions/0/offsets")).Expect(200).ToJsonString());
    }

    [Fact]
    public async Task What_does_not_exist_is_named()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var topic = await milena.Broker.NewTopicAsync();
        Assert.Contains("no topic 'no-such-topic'", (await rest.GetAsync("/topics/no-such-topic")).AssertError(40401));
        (await rest.GetAsync("/topics/no-such-topic/partitions")).AssertError(40401);
        (await rest.GetAsync("/topics/no%20topic%2F")).AssertError(40401);
        Assert.Contains(
            $"'{topic}' has no partition 1", (await rest.GetAsync($"/topics/{topic}/partitions/1")).AssertError(40402));
        (await rest.GetAsync($"/topics/{topic}/partitions/x/offsets")).AssertError(40402);
    }

    [Fact]
    public async Task Requests_beyond_the_rate_are_refused()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker, new RestOptions { RequestsPerSecond = 1 });
        var responses = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => rest.GetAsync("/")));
        responses.First(response => response.Status != 200).AssertError(429);
        Assert.Contains(responses, response => response.Status == 200);
    }

    [Theory]
    [InlineData("application/vnd.kafka.v2+json", "application/vnd.kafka.v2+json")]
    [InlineData("application/vnd.kafka.avro.v2+json; q=0.5, application/json; q=0.9", "application/json")]
    [InlineData("application/vnd.kafka.v2+json; q=0, */*", "application/vnd.kafka.binary.v2+json")]
    [InlineData("text/html, application/*;q=0.1", "application/vnd.kafka.v2+json")]
    public async Task The_response_has_the_type_that_its_client_prefers(string accept, string expected)
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        Assert.Equal(expected, (await rest.GetAsync("/topics", accept)).MediaType);
        (await rest.GetAsync("/topics", "text/html")).AssertError(406);
        (await rest.GetAsync("/no/such/path", accept)).AssertError(404);
    }
}
