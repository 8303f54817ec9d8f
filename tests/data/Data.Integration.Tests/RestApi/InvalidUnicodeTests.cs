using Milena.Data.Integration.Tests.RestApi.V2;
using Milena.Data.Integration.Tests.RestApi.V3;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi;

public sealed class InvalidUnicodeTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Theory]
    [InlineData("/topics/t", RestV2.Json, """{"\ud800":1}""")]
    [InlineData("/topics/t", RestV2.Json, """{"records":[{"\ud800":1}]}""")]
    [InlineData("/topics/t", RestV2.Json, """{"records":[{},{"\ud800":1}]}""")]
    [InlineData("/topics/t", RestV2.Avro, """{"value_schema":"\ud800","records":[{}]}""")]
    [InlineData("/topics/t", RestV2.Avro, """{"value_schema":"\"string\"","records":[{"value":"\ud800"}]}""")]
    [InlineData("/topics/t", RestV2.Avro, """{"value_schema":"[\"string\"]","records":[{"value":{"\ud800":1}}]}""")]
    [InlineData("/consumers/g", RestV2.Plain, """{"\ud800":1}""")]
    [InlineData("/consumers/g", RestV2.Plain, """{"name":"\ud800"}""")]
    public async Task An_unpaired_surrogate_in_v2_is_a_client_error(string path, string mediaType, string body)
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        var response = await rest.SendAsync(HttpMethod.Post, path, body, mediaType);
        Assert.True(response.Status is 400 or 422, response.Text);
    }

    [Fact]
    public async Task An_unpaired_surrogate_in_a_batch_is_a_client_error()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        (await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records:batch", """{"\ud800entries":[]}"""))
            .AssertError(400);
    }
}
