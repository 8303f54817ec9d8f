using System.Net;
using System.Text.Json;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

/// <summary>Tests the REST API behavior that clients of Kafka Connect rely on.</summary>
public sealed class RestApiTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    private const string Source = "Milena.Connect.Integration.Tests.Runtime.Plugins.CountingSource";

    [Fact]
    public async Task PUT_replaces_the_configuration_and_PATCH_merges_into_it()
    {
        await connect.DoAsync(
            "POST",
            "/connectors",
            $$$"""{"name":"texts","config":{"connector.class":"{{{Source}}}","topic":"texts","count":3,"extra":true,"other":"x"}}""");
        var config = await connect.DoAsync("GET", "/connectors/texts/config");
        Assert.Equal(
            ("3", "true", "x", "texts"),
            (config.GetProperty("count").GetString(), config.GetProperty("extra").GetString(),
                config.GetProperty("other").GetString(),
                config.GetProperty("name").GetString()));

        config = (await connect.DoAsync("PATCH", "/connectors/texts/config", """{"extra":null,"count":4}"""))
            .GetProperty("config");
        Assert.Equal(("4", "x"), (config.GetProperty("count").GetString(), config.GetProperty("other").GetString()));
        Assert.False(config.TryGetProperty("extra", out _));

        config = (await connect.DoAsync(
            "PUT", "/connectors/texts/config", $$"""{"connector.class":"{{Source}}","topic":"texts"}"""))
            .GetProperty("config");
        Assert.Equal(
            ["connector.class", "name", "topic"],
            config.EnumerateObject().Select(property => property.Name).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Secret_references_are_never_resolved_in_responses()
    {
        const string Reference = "${env:PATH}";
        var created = await connect.CreateAsync(
            "secret", ("connector.class", Source), ("topic", "secret"), ("secret", Reference), ("plain", Reference));
        await connect.WhenStateAsync("secret", "RUNNING");

        var responses = new[]
        {
            created.ToString(),
            (await connect.DoAsync("GET", "/connectors/secret")).ToString(),
            (await connect.DoAsync("GET", "/connectors/secret/tasks")).ToString(),
            (await connect.DoAsync(
                "PUT",
                "/connector-plugins/CountingSource/config/validate",
                $$"""{"connector.class":"{{Source}}","name":"secret","topic":"{{Reference}}","count":"{{Reference}}"}""")).ToString(),
        };

        Assert.All(
            responses,
            response =>
                Assert.DoesNotContain(Environment.GetEnvironmentVariable("PATH")!, response, StringComparison.Ordinal));
        Assert.Contains(Reference, responses[0], StringComparison.Ordinal);
        Assert.Contains(Reference, responses[3], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_restart_response_depends_on_includeTasks()
    {
        await connect.CreateAsync("anew", ("connector.class", Source), ("topic", "anew"));
        await connect.WhenStateAsync("anew", "RUNNING");

        Assert.Equal(HttpStatusCode.NoContent, (await connect.SendAsync("POST", "/connectors/anew/restart")).Status);
        await connect.WhenStateAsync("anew", "RUNNING");
        var (status, body) = await connect.SendAsync("POST", "/connectors/anew/restart?includeTasks=true");
        Assert.Equal(HttpStatusCode.Accepted, status);
        Assert.Equal(
            ("RESTARTING", "RESTARTING"),
            (ConnectInTest.StateOf(body.GetProperty("connector")),
                ConnectInTest.StateOf(body.GetProperty("tasks")[0])));
        await connect.WhenStateAsync("anew", "RUNNING");
        Assert.Equal(
            HttpStatusCode.NoContent, (await connect.SendAsync("POST", "/connectors/anew/tasks/0/restart")).Status);
        await connect.WhenStateAsync("anew", "RUNNING");
    }

    [Fact]
    public async Task A_restart_with_onlyFailed_marks_only_failed_tasks_as_restarting()
    {
        await using var worker = new WithoutOwnRestarts();
        await worker.InitializeAsync();
        Plugins.CountingSource.Faults["failed-1"] = "It is broken.";
        await worker.CreateAsync("failed", ("connector.class", Source), ("topic", "failed"), ("tasks.max", "2"));
        await worker.WhenStatusAsync("failed", status => StatesOf(status) == "RUNNING RUNNING FAILED");
        Plugins.CountingSource.Faults.TryRemove("failed-1", out _);

        var response = await worker.DoAsync("POST", "/connectors/failed/restart?includeTasks=true&onlyFailed=true");

        Assert.Equal("RUNNING RUNNING RESTARTING", StatesOf(response));
        await worker.WhenStateAsync("failed", "RUNNING", tasks: 2);

        static string StatesOf(JsonElement status) =>
            string.Join(
                ' ',
                status.GetProperty("tasks")
                    .EnumerateArray()
                    .Prepend(status.GetProperty("connector"))
                    .Select(ConnectInTest.StateOf));
    }

    [Fact]
    public async Task A_task_config_includes_the_task_class()
    {
        await connect.CreateAsync("classy", ("connector.class", "CountingSource"), ("topic", "classy"));

        var tasks = await connect.WhenTasksConfiguredAsync("classy");

        Assert.Equal($"{Source}Task", tasks[0].GetProperty("config").GetProperty("task.class").GetString());
    }

    [Theory]
    [InlineData("predicates=p predicates.p.type=NoSuch", "predicates.p.type")]
    [InlineData("predicates=p predicates.p.type=HoistField$Value", "predicates.p.type")]
    [InlineData("predicates=p predicates.p.type=TopicNameMatches predicates.p.pattern=(", "predicates.p.pattern")]
    [InlineData("predicates=p,p predicates.p.type=RecordIsTombstone", "predicates")]
    [InlineData("transforms=t transforms.t.type=NoSuch", "transforms.t.type")]
    [InlineData("transforms=t transforms.t.type=HoistField$Value", "transforms.t.field")]
    [InlineData(
        "transforms=t transforms.t.type=Cast$Value transforms.t.spec=a:nope",
        "transforms.t.spec",
        "not valid for spec")]
    [InlineData("transforms=t transforms.t.type=Filter transforms.t.predicate=p", "transforms.t.predicate")]
    [InlineData(
        "transforms=t transforms.t.type=Filter transforms.t.negate=true", "transforms.t.type", "transforms.t.negate")]
    [InlineData("value.converter=NoSuch", "value.converter")]
    [InlineData("header.converter=NoSuch", "header.converter")]
    [InlineData("key.converter=JsonConverter key.converter.schemas.enable=x", "key.converter.schemas.enable")]
    [InlineData("key.converter.schemas.enable=x", "key.converter")]
    [InlineData("errors.deadletterqueue.topic.name=a", "topics", "errors.deadletterqueue.topic.name")]
    [InlineData("errors.deadletterqueue.topic.name=a/b", "errors.deadletterqueue.topic.name")]
    [InlineData("consumer.override.max.poll.records=x", "consumer.override.max.poll.records")]
    public async Task An_invalid_setting_produces_exactly_one_validation_error_that_names_it(
        string given, string setting, string? named = null)
    {
        var settings = JsonSerializer.Serialize(
            $"name=wrong connector.class=KeepingSink topics=a {given}".Split(' ').Select(text => text.Split('='))
                .ToDictionary(items => items[0], items => items[1]));

        var validation = await connect.DoAsync("PUT", "/connector-plugins/KeepingSink/config/validate", settings);

        var (name, error) = Assert.Single(
            from config in validation.GetProperty("configs").EnumerateArray()
            from text in config.GetProperty("value").GetProperty("errors").EnumerateArray()
            select (config.GetProperty("value").GetProperty("name").GetString(), text.GetString()));
        Assert.Equal(setting, name);
        Assert.Contains(named ?? setting, error, StringComparison.Ordinal);
        Assert.Equal(
            HttpStatusCode.BadRequest, (await connect.SendAsync("PUT", "/connectors/wrong/config", settings)).Status);
    }

    [Theory]
    [InlineData("""{"name":"wrong","config":{"connector.class":"Nonsense"}}""", 400, "CountingSource")]
    [InlineData(
        """{"name":"wrong","config":{"connector.class":"CountingSource"}}""", 400, "required setting \"topic\"")]
    [InlineData(
        """{"name":"wrong","config":{"connector.class":"CountingSource","topic":"a","transforms":"t","transforms.t.type":"Nonsense"}}""",
        400,
        "Redirect")]
    [InlineData(
        """{"name":"wrong","config":{"connector.class":"CountingSource","topic":"a","value.converter":"Nonsense"}}""",
        400,
        "JsonConverter")]
    [InlineData(
        """{"name":"wrong","config":{"connector.class":"CountingSource","topic":"a","producer.override.acks":"x"}}""",
        400,
        "override.acks")]
    [InlineData("""{"name":"wrong","config":{"connector.class":"KeepingSink"}}""", 400, "topics.regex")]
    [InlineData(
        """{"name":"wrong","config":{"connector.class":"KeepingSink","topics":"a","topics.regex":"b"}}""",
        400,
        "Remove one")]
    [InlineData(
        """{"name":"wrong","config":{"connector.class":"KeepingSink","topics":"a","errors.deadletterqueue.topic.name":"a"}}""",
        400,
        "errors.deadletterqueue.topic.name")]
    [InlineData(
        """{"name":"wrong","config":{"connector.class":"KeepingSink","topics.regex":"("}}""", 400, "topics.regex")]
    [InlineData("""{"name":"wrong","config":{"connector.class":"KeepingSink","topics":["a"]}}""", 400, "'topics'")]
    [InlineData(
        """{"name":"wrong","config":{"connector.class":"CountingSource","topic":"my topic"}}""",
        400,
        "The value 'my topic' is not valid for topic")]
    [InlineData(
        """{"name":"wrong","config":{"connector.class":"KeepingSink","topics":"a,b c"}}""",
        400,
        "'b c' is not valid for topics")]
    [InlineData("""{"name":"wrong"}""", 400, "config")]
    [InlineData("""[]""", 400, "object")]
    public async Task A_wrong_configuration_is_refused_with_the_reason(string json, int status, string reason)
    {
        var response = await connect.SendAsync("POST", "/connectors", json);

        Assert.Equal(status, (int)response.Status);
        Assert.Contains(reason, response.Body.GetProperty("message").GetString(), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await connect.SendAsync("GET", "/connectors/wrong")).Status);
    }

    [Theory]
    [InlineData("GET", "/connectors/nothing/status", 404)]
    [InlineData("GET", "/connectors/nothing/tasks-config", 404)]
    [InlineData("PUT", "/connectors/nothing/pause", 404)]
    [InlineData("DELETE", "/connectors/nothing", 404)]
    [InlineData("GET", "/connectors/nothing/topics", 200)]
    [InlineData("GET", "/connectors?expand=status&expand=info", 200)]
    [InlineData("GET", "/connector-plugins?connectorsOnly=false", 200)]
    [InlineData("GET", "/connector-plugins/JsonConverter/config", 200)]
    [InlineData("GET", "/connector-plugins/KeepingSink/config", 200)]
    [InlineData("GET", "/health", 200)]
    public async Task Status_codes_match_Kafka_Connect(string method, string path, int status) =>
        Assert.Equal(status, (int)(await connect.SendAsync(method, path)).Status);

    [Fact]
    public async Task An_unknown_connector_has_no_topics() =>
        Assert.Equal(
            """{"nothing":{"topics":[]}}""", (await connect.DoAsync("GET", "/connectors/nothing/topics")).GetRawText());

    /// <summary>A worker that does not restart failed tasks automatically within the duration of a test.</summary>
    private sealed class WithoutOwnRestarts : ConnectInTest
    {
        protected override TimeSpan RestartPause => TimeSpan.FromMinutes(10);
    }
}
