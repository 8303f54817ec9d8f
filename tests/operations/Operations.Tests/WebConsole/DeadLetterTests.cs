using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Operations.Connectors;
using Milena.Operations.Modules.Consoles;
using Milena.Operations.Records.Masking;
using Milena.Support;
using Milena.WebConsole;
using Milena.Wire;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class DeadLetterTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task A_user_with_write_permission_can_resend_a_dead_letter_unchanged()
    {
        await using var service = await MockHttpServer.StartAsync(_ => Task.CompletedTask);
        await using var node = await ServiceNode.StartAsync(
            [ConsoleModule.Port, ConnectModule.Port],
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            "milena.http.authentication=basic",
            "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
                + "username=\"ada\" password=\"secret\" user_ada=\"secret\" user_vera=\"secret\";",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS;User:ada;Service:connect");
        await node.Client.Admin.CreateAclsAsync(
        [
            new(AclResourceType.Cluster, "kafka-cluster", "User:vera", AclOperation.Describe),
            new(AclResourceType.Topic, "letters", "User:vera", AclOperation.Read),
        ]);
        await node.Client.Admin.EnsureTopicsAsync([new NewTopic("orders", 3), new NewTopic("letters")]);

        // The value is not valid JSON, so the sink writes the record to its dead letter topic.
        KeyValuePair<string, byte[]?>[] headers =
            [new("h", [0xFF, 0]), new("h", null), new("h", []), CreateErrorHeader("topic", "earlier")];
        await node.Client.Producer.SendAsync("orders", [0xFE], [0, 0xFF], headers, partition: 2);
        using var http = new HttpClient
        {
            DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("ada:secret"u8)) },
        };
        await new ConnectorAdministration(http, node.Connect).CreateAsync(ParseSettings(
            "name=export",
            "connector.class=HttpSink",
            $"http.url={service.Address}",
            "topics=orders",
            "value.converter=JsonConverter",
            "key.converter=ByteArrayConverter",
            "errors.tolerance=all",
            "errors.deadletterqueue.topic.name=letters",
            "errors.deadletterqueue.context.headers.enable=true"));
        await using var letters = node.Client.CreateConsumer<byte[], byte[]>(["letters"], group: null);
        await letters.NextBatchAsync(Wait.Token());
        await using var orders = node.Client.CreateConsumer<byte[], byte[]>(["orders"], group: null);
        var original = (await orders.NextBatchAsync(Wait.Token()))[0];

        // Vera lacks the Write permission and cannot resend the record. Ada is a super user.
        var page = await OpenAsync("vera");
        await Expect(page.Locator(".mud-alert")).ToContainTextAsync("Write");
        await Expect(page.GetByRole(AriaRole.Article).GetByRole(AriaRole.Button)).ToHaveCountAsync(0);

        page = await OpenAsync("ada");
        await page.GetByRole(AriaRole.Button, new() { Name = "Send again" }).First.ClickAsync();
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Every consumer of orders");
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Send again" }).ClickAsync();
        await Expect(page.GetByText("Sent again, at offset 1")).ToBeVisibleAsync();

        page = await OpenAsync("ada");
        await Expect(page.GetByText("Already sent again")).ToBeVisibleAsync();

        var resent = (await orders.NextBatchAsync(Wait.Token()))[0];
        Assert.Equal((2, original.Timestamp), (resent.Partition, resent.Timestamp));
        Assert.Equal(original.Key, resent.Key);
        Assert.Equal(original.Value, resent.Value);
        Assert.Equal(headers.Select(header => header.Key), resent.Headers.Select(header => header.Key));
        Assert.Equal(headers.Select(header => header.Value), resent.Headers.Select(header => header.Value));

        async Task<IPage> OpenAsync(string user)
        {
            var window = await console.OpenAsync($"http://{user}:secret@{node.Console.Authority}/assets/milena.svg");
            await window.GotoAsync($"{node.Console}connector?name=export");
            await window.GetByRole(AriaRole.Link, new() { Name = "Dead letters" }).ClickAsync();
            await Expect(window.GetByRole(AriaRole.Article).First).ToContainTextAsync("orders, partition 2");
            return window;
        }
    }

    [Theory]
    [InlineData("topics=a, b", "b", "export", "b")]
    [InlineData("topics=a", "payments", "export", null)]
    [InlineData("topics=a", "a", "another", null)]
    [InlineData("topics=a", null, "", "a")]
    [InlineData("topics=a,b", null, "", null)]
    [InlineData("topics.regex=.*", "used", "export", "used")]
    [InlineData("topics.regex=.*", "payments", "export", null)]
    [InlineData("topics.regex=use", "used", "export", null)]
    public async Task The_resend_target_must_be_a_topic_of_the_connector(
        string topics, string? origin, string connector, string? target)
    {
        var sink = await WriteDeadLetterAsync(
            topics,
            origin is null ? [] : [CreateErrorHeader("topic", origin), CreateErrorHeader("connector.name", connector)]);
        var queue = new DeadLetterQueue(console.Client, sink);
        var letter = (await queue.ListAsync(null, [])).Letters[0];

        Assert.Equal(target, letter.Target);
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => queue.SendAgainAsync(letter with { Target = "payments" }));
    }

    [Fact]
    public async Task A_letter_is_sent_twice_only_by_a_user_who_has_seen_that_it_was_sent()
    {
        await console.Client.Admin.CreateTopicAsync("dead-twice", partitions: 1);
        await WriteDeadLetterAsync("topics=dead-twice", []);
        var sink = await WriteDeadLetterAsync("topics=dead-twice", []);
        var letters = (await OpenQueue().ListAsync(null, [])).Letters;
        await OpenQueue().SendAgainAsync(letters[0]);

        await Assert.ThrowsAsync<InvalidOperationException>(() => OpenQueue().SendAgainAsync(letters[0]));

        Assert.Equal(1, (await OpenQueue().SendAgainAsync(letters[1])).Offset);
        await Assert.ThrowsAsync<InvalidOperationException>(() => OpenQueue().SendAgainAsync(letters[0]));
        var marked = (await OpenQueue().ListAsync(null, [])).Letters[0];
        Assert.Equal(2, (await OpenQueue().SendAgainAsync(marked)).Offset);
        // Without offsets, the group of the marks has no lag that could raise an alert.
        Assert.Empty(await console.Client.Admin.ListGroupOffsetsAsync("milena-dead-letters"));

        DeadLetterQueue OpenQueue() => new(console.Client, sink);
    }

    [Fact]
    public async Task Dead_letters_respect_secret_hiding_masking_and_read_only_mode()
    {
        await console.Client.Admin.CreateTopicAsync("dead-cards");
        var sink = await WriteDeadLetterAsync(
            "topics=dead-cards",
            [
                CreateErrorHeader("topic", "dead-cards"),
                CreateErrorHeader("connector.name", "export"),
                CreateErrorHeader("exception.message", "4111 hunter2"),
            ]);
        var letter = (await new DeadLetterQueue(console.Client, sink).ListAsync(null, ["pin"])).Letters[0];
        Assert.Equal("4111 [hidden]", letter.Cause);

        foreach (var rule in new[] { "dead-cards:card", "dead-letters:card" })
        {
            var masked = new DeadLetterQueue(console.Client, sink, new MaskRules([], [rule]));
            Assert.True(
                (await masked.ListAsync(null, [])).Letters[0]
                    is { Cause: MaskRules.Sign, Record.Value: null, Target: null });
            await Assert.ThrowsAsync<InvalidOperationException>(() => masked.SendAgainAsync(letter));
        }

        await using var readOnly = MilenaClient.Connect(new ReadOnlyTransport(new TcpTransport()), console.Address);
        var error = await Assert.ThrowsAnyAsync<ClientException>(
            () => new DeadLetterQueue(readOnly, sink).SendAgainAsync(letter));
        Assert.Contains("read-only", error.Message, StringComparison.Ordinal);
    }

    private static KeyValuePair<string, byte[]?> CreateErrorHeader(string name, string value) =>
        new($"__connect.errors.{name}", Encoding.UTF8.GetBytes(value));

    private static Dictionary<string, string?> ParseSettings(params string[] settings) =>
        settings.Select(setting => setting.Split('=', 2)).ToDictionary(parts => parts[0], parts => (string?)parts[1]);

    /// <summary>Writes a dead letter, and returns its sink's details as a Kafka Connect worker reports them.</summary>
    private async Task<ConnectorDetails> WriteDeadLetterAsync(string topics, KeyValuePair<string, byte[]?>[] headers)
    {
        await console.Client.Producer.SendAsync(
            "dead-letters", null, """{"card":4111}"""u8.ToArray(), headers, partition: 0);
        var status = ConnectorStatus.Of(
            JsonNode.Parse("""{"name":"export","type":"sink","connector":{"state":"RUNNING"}}""")!);
        return new ConnectorDetails(
            status, ParseSettings(topics, "errors.deadletterqueue.topic.name=dead-letters", "pin=hunter2"), ["used"]);
    }
}
