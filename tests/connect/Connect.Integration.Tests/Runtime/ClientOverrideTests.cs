using System.Net;
using System.Text.Json;
using Milena.Client;
using Milena.Connect.Integration.Tests.Runtime.Plugins;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class ClientOverrideTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    [Fact]
    public async Task Supported_overrides_take_effect_and_unsupported_ones_cause_a_warning()
    {
        await connect.Client.SendAsync("tuned-first", "1", "1");
        await connect.CreateAsync(
            "tuned",
            ("connector.class", "KeepingSink"),
            ("topics.regex", "tuned-.*"),
            ("consumer.override.metadata.max.age.ms", "200"),
            ("consumer.override.client.id", "tuned-reader"),
            ("consumer.override.receive.buffer.bytes", "65536"),
            ("admin.override.retries", "3"));
        await KeepingSink.RecordsOf("tuned").WhenCountAsync(1);

        // By default, the sink would look for new topics after five minutes, which is longer than the test waits.
        await connect.CreateAsync(
            "tuned-source",
            ("connector.class", "CountingSource"),
            ("topic", "tuned-second"),
            ("count", "1"),
            ("producer.override.metadata.max.age.ms", $"{long.MaxValue}"),
            ("producer.override.request.timeout.ms", $"{int.MaxValue}"));
        await KeepingSink.RecordsOf("tuned").FirstAsync(record => record.Topic == "tuned-second");

        Assert.Equal(
            "tuned-reader",
            Assert.Single((await connect.Client.Admin.DescribeGroupAsync("connect-tuned")).Members).ClientId);
        await connect.WhenLoggedAsync("'consumer.override.receive.buffer.bytes' has no effect");

        // Disposing the task's dedicated client must not close the worker's client.
        await connect.DoAsync("PUT", "/connectors/tuned/stop");
        await connect.WhenStateAsync("tuned", "STOPPED", tasks: 0);
        await connect.DoAsync("DELETE", "/connectors/tuned");
    }

    [Theory]
    [InlineData("consumer.override.metadata.max.age.ms", "-1", "negative")]
    [InlineData(
        "consumer.override.bootstrap.servers",
        "elsewhere.invalid:9092",
        "the cluster and the credentials of their worker")]
    [InlineData(
        "producer.override.sasl.jaas.config", "another user", "the cluster and the credentials of their worker")]
    public async Task Invalid_values_and_overrides_of_the_cluster_or_credentials_are_rejected(
        string name, string value, string reason)
    {
        var config = new Dictionary<string, string>
        {
            ["connector.class"] = "KeepingSink",
            ["topics"] = "a",
            [name] = value,
        };

        var (status, body) = await connect.SendAsync(
            "POST", "/connectors", JsonSerializer.Serialize(new { name = "wrong", config }));

        Assert.Equal(HttpStatusCode.BadRequest, status);
        Assert.Contains(reason, body.GetProperty("message").GetString(), StringComparison.Ordinal);
    }
}
