using Microsoft.Extensions.Time.Testing;
using Milena.Http;
using Milena.Schemas;
using Milena.Sql.Server.Entities;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Entities;

public sealed class ListingResponseTests
{
    private readonly StatementHarness _harness = new();

    [Fact]
    public async Task SHOW_TOPICS_hides_internal_topics()
    {
        foreach (var topic in new[]
        {
            "b",
            "a",
            "__consumer_offsets",
            "_confluent-ksql-tests_command_topic",
            "_schemas",
        })
        {
            _harness.Memory.Partitions[topic] = 2;
        }

        _harness.Memory.Readers["a"] = (4, 1);
        Assert.Equal(
            """{"@type":"kafka_topics","statementText":"SHOW TOPICS;","topics":[{"name":"a","replicaInfo":[1,1]},{"name":"b","replicaInfo":[1,1]}]}""",
            await _harness.GetJsonAsync("SHOW TOPICS"));
        Assert.Equal(
            """{"@type":"kafka_topics_extended","statementText":"SHOW TOPICS EXTENDED;","topics":[{"name":"a","replicaInfo":[1,1],"consumerCount":4,"consumerGroupCount":1},{"name":"b","replicaInfo":[1,1],"consumerCount":0,"consumerGroupCount":0}]}""",
            await _harness.GetJsonAsync("SHOW TOPICS EXTENDED"));
        Assert.Equal(5, (await _harness.QueryAsync<TopicList>("SHOW ALL TOPICS")).Topics.Count);
    }

    [Fact]
    public async Task SHOW_TYPES_lists_user_defined_types()
    {
        _harness.Run("CREATE TYPE place AS STRUCT<x INT>;");
        Assert.Equal(
            """{"@type":"type_list","statementText":"SHOW TYPES;","types":{"PLACE":{"type":"STRUCT","fields":[{"name":"X","schema":{"type":"INTEGER","fields":null,"memberSchema":null}}],"memberSchema":null}}}""",
            await _harness.GetJsonAsync("SHOW TYPES"));
    }

    [Fact]
    public async Task List_and_describe_functions()
    {
        var functions = (await _harness.QueryAsync<FunctionList>("SHOW FUNCTIONS")).Functions;
        Assert.Contains(new FunctionEntity("COALESCE", "SCALAR", "CONDITIONAL"), functions);
        Assert.Contains(new FunctionEntity("SUM", "AGGREGATE", "AGGREGATE"), functions);
        Assert.Contains(new FunctionEntity("EXPLODE", "TABLE", "TABLE"), functions);
        Assert.All(functions, function => Assert.NotEmpty(function.Category));
        Assert.Equal(
            """{"@type":"describe_function","statementText":"DESCRIBE FUNCTION len;","name":"LEN","description":"The number of characters of a text, or of bytes.","author":"","version":"","path":"internal","functions":["""
            + """{"arguments":[{"name":"text","type":"STRING","description":"","isVariadic":false}],"returnType":"INTEGER","description":"","argumentTypes":["STRING"]},"""
            + """{"arguments":[{"name":"bytes","type":"BYTES","description":"","isVariadic":false}],"returnType":"INTEGER","description":"","argumentTypes":["BYTES"]}],"type":"SCALAR"}""",
            await _harness.GetJsonAsync("DESCRIBE FUNCTION len"));
        Assert.Equal(
            "There is no function named 'NOPE'. SHOW FUNCTIONS lists them.",
            (await Assert.ThrowsAsync<SqlException>(() => _harness.GetEntityAsync("DESCRIBE FUNCTION nope"))).Message);
    }

    [Fact]
    public async Task List_settings_and_hide_secrets()
    {
        Assert.Null(await _harness.GetEntityAsync("SET 'auto.offset.reset' = 'earliest'"));
        var list = await _harness.QueryAsync<PropertyList>("SHOW PROPERTIES");
        var values = list.Properties.ToDictionary(property => property.Name);
        Assert.Equal(
            new PropertyEntity("auto.offset.reset", "KSQL", "earliest", Editable: true, "QUERY"),
            values["auto.offset.reset"]);
        Assert.Equal(
            new PropertyEntity("ksql.service.id", "KSQL", "tests_", Editable: false, "SERVER"),
            values["ksql.service.id"]);
        Assert.Equal("[hidden]", values["ksql.schema.registry.basic.auth.user.info"].Value);
        Assert.Equal(["auto.offset.reset"], list.OverwrittenProperties);
        Assert.Contains("commit.interval.ms", list.DefaultProperties);
        Assert.DoesNotContain("auto.offset.reset", list.DefaultProperties);

        Assert.Null(await _harness.GetEntityAsync("UNSET 'auto.offset.reset'"));
        Assert.Empty((await _harness.QueryAsync<PropertyList>("SHOW PROPERTIES")).OverwrittenProperties);
    }

    [Fact]
    public async Task Session_variables_are_defined_listed_and_undefined()
    {
        Assert.Null(await _harness.GetEntityAsync("DEFINE topicName = 'orders'"));
        Assert.Null(await _harness.GetEntityAsync("DEFINE other = '${topicName}2'"));
        Assert.Equal(
            """{"@type":"variables","statementText":"SHOW VARIABLES;","variables":[{"name":"topicName","value":"orders"},{"name":"other","value":"orders2"}]}""",
            await _harness.GetJsonAsync("SHOW VARIABLES"));
        Assert.Null(await _harness.GetEntityAsync("UNDEFINE topicName"));
        Assert.Equal(
            """{"@type":"warning_entity","statementText":"UNDEFINE topicName;","message":"There is no variable 'topicName', so UNDEFINE did nothing."}""",
            await _harness.GetJsonAsync("UNDEFINE topicName"));
    }

    [Fact]
    public async Task ASSERT_TOPIC_checks_existence_partitions_and_replicas()
    {
        _harness.Memory.Partitions["Orders"] = 3;
        Assert.Equal(
            """{"@type":"assert_topic","statementText":"ASSERT TOPIC Orders WITH (partitions=3, replicas=1);","topicName":"Orders","exists":true}""",
            await _harness.GetJsonAsync("ASSERT TOPIC Orders WITH (partitions=3, replicas=1)"));
        Assert.False((await _harness.QueryAsync<AssertedTopic>("ASSERT NOT EXISTS TOPIC other")).Exists);
        await AssertRejectedAsync("ASSERT TOPIC other TIMEOUT 0 SECONDS", "Topic other does not exist");
        await AssertRejectedAsync("ASSERT NOT EXISTS TOPIC Orders TIMEOUT 0 SECONDS", "Topic Orders exists");
        await AssertRejectedAsync(
            "ASSERT TOPIC Orders WITH (partitions=4, colour='red') TIMEOUT 0 SECONDS",
            "The topic Orders has partitions = 3, and the assertion says 4.\nASSERT TOPIC checks PARTITIONS and REPLICAS, and not COLOUR.");
    }

    [Fact]
    public async Task ASSERT_SCHEMA_checks_subject_and_id()
    {
        var registry = new MemoryRegistry();
        foreach (var type in new[] { "string", "long" })
        {
            await registry.RegisterAsync("a-value", new SchemaDefinition(SchemaFormat.Avro, $"\"{type}\""));
        }

        var harness = new StatementHarness(schemas: registry);
        Assert.Equal(
            """{"@type":"assert_schema","statementText":"ASSERT SCHEMA SUBJECT 'a-value' ID 1;","subject":"a-value","id":1,"exists":true}""",
            await harness.GetJsonAsync("ASSERT SCHEMA SUBJECT 'a-value' ID 1"));
        Assert.False((await harness.QueryAsync<AssertedSchema>("ASSERT NOT EXISTS SCHEMA ID 3")).Exists);
        var error = await Assert.ThrowsAsync<RejectedException>(
            () => harness.GetEntityAsync("ASSERT SCHEMA SUBJECT 'a-value' ID 3 TIMEOUT 0 SECONDS"));
        Assert.Equal("Schema with subject name a-value id 3 does not exist", error.Message);
    }

    [Fact]
    public async Task Wait_until_an_assertion_holds()
    {
        var time = new FakeTimeProvider();
        var harness = new StatementHarness(time: time);
        var response = harness.GetEntityAsync("ASSERT TOPIC late TIMEOUT 3600 SECONDS");
        Assert.False(response.IsCompleted);

        // The in-memory fakes complete synchronously, so the statement has already started its retry timer.
        harness.Memory.Partitions["late"] = 1;
        time.Advance(TimeSpan.FromSeconds(1));

        Assert.IsType<AssertedTopic>(await response.InTime());
    }

    private async Task AssertRejectedAsync(string statement, string message)
    {
        var error = await Assert.ThrowsAsync<RejectedException>(() => _harness.GetEntityAsync(statement));
        Assert.Equal((41700, message), (error.ErrorCode, error.Message));
    }
}
