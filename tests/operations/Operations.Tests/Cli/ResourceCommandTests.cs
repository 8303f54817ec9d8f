using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Milena.Cli;
using Milena.Client;
using Milena.Commands;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

[Collection(nameof(WholeNode))]
[Trait("Set", "Full")]
public sealed class ResourceCommandTests(WholeNode node)
{
    private const string Password = "hunter2-of-the-shop";

    /// <summary>Other tests leave queries and connectors running on the shared node.</summary>
    private const string EvenInUse = "--prune-in-use";

    /// <summary>
    /// Schemas that are hard to replay: the second version of "address" is incompatible with the first, and "order"
    /// refers to it as version 7, a number that an empty registry would not assign.
    /// </summary>
    private const string SchemasWithHistory = """
        schemas:
          order:
            schema: '{"type":"record","name":"O","fields":[{"name":"to","type":"A"}]}'
            references: [{name: A, subject: address, version: 7}]
            metadata: '{"properties":{"owner":"sales"}}'
          address:
            versions:
              - {version: 4, schema: '{"type":"record","name":"A","fields":[]}'}
              - {version: 7, schema: '{"type":"record","name":"A","fields":[{"name":"town","type":"string"}]}'}
          ping:
            type: PROTOBUF
            schema: 'syntax = "proto3"; message Ping { int32 id = 1; }'
        """;

    [Fact]
    public async Task Applying_the_documented_example_is_idempotent_and_its_export_plans_no_change()
    {
        var file = await ApplyGuideAsync(node);
        Assert.Equal(
            "Set the secrets of: user shop.\nNothing else has to change.\n",
            AssertSuccess(await node.RunAsync("apply", file)).Output);
        var export = AssertSuccess(await node.RunAsync("export")).Output;
        Assert.Contains(
            "connection.password: {env: CONNECTOR_ARCHIVE_CONNECTION_PASSWORD}", export, StringComparison.Ordinal);
        Assert.Contains("auto.offset.reset' = 'earliest';", export, StringComparison.Ordinal);
        Assert.Equal(
            "Nothing would change.\n",
            AssertSuccess(await node.RunAsync("plan", node.Write(export), "--prune", "--exit-code")).Output);

        // The topic that a query writes to stays, though the file does not name it.
        Assert.DoesNotContain(
            "PAYMENTS_LARGE",
            AssertSuccess(await node.RunAsync("plan", file, "--prune")).Output,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_export_applies_to_an_empty_cluster()
    {
        await ApplyGuideAsync(node);
        AssertSuccess(await node.RunAsync("apply", node.Write(SchemasWithHistory)));
        await using var empty = await MilenaTestBroker.StartAsync(new TestBrokerOptions { SchemaRegistry = true });
        string[] targetOptions = ["--server", empty.BootstrapServers, "--registry", empty.SchemaRegistryUrl!];
        string[] export = ["export", "--only", "cluster,topics,groups,quotas,schemas"];
        var text = AssertSuccess(await node.RunAsync(export)).Output;
        Assert.Contains("\"owner\":\"sales\"", text, StringComparison.Ordinal);
        AssertSuccess(await Run.OfAsync(["apply", node.Write(text), "--yes", .. targetOptions]));
        Assert.Equal(
            RemoveVersionNumbers(text),
            RemoveVersionNumbers(AssertSuccess(await Run.OfAsync([.. export, .. targetOptions])).Output));
    }

    [Fact]
    public async Task A_secret_in_a_rule_set_is_exported_as_a_variable()
    {
        const string variable = "SUBJECT_CARDS_1_RULE_SET";
        const string rules =
            $$$"""{"domainRules":[{"name":"a","type":"CEL","expr":"true","params":{"secret":"{{{Password}}}"}}]}""";
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { SchemaRegistry = true });
        string[] targetOptions = ["--server", broker.BootstrapServers, "--registry", broker.SchemaRegistryUrl!];
        var file = node.Write($"schemas:\n  cards:\n    schema: '\"int\"'\n    rule-set: '{rules}'\n");
        Assert.DoesNotContain(
            Password,
            AssertSuccess(await Run.OfAsync(["apply", file, "--yes", .. targetOptions])).Output,
            StringComparison.Ordinal);

        var export = AssertSuccess(await Run.OfAsync(["export", "--only", "schemas", .. targetOptions])).Output;
        Assert.Contains($"rule-set: {{env: {variable}}}", export, StringComparison.Ordinal);
        Assert.DoesNotContain(Password, export, StringComparison.Ordinal);
        string[] plan = ["plan", node.Write(export), .. targetOptions];
        Assert.Contains(
            $"the variable {variable} does not exist", (await Run.OfAsync(plan)).Errors, StringComparison.Ordinal);
        Environment.SetEnvironmentVariable(variable, rules);
        Assert.Equal("Nothing would change.\n", AssertSuccess(await Run.OfAsync(plan)).Output);
    }

    [SkippableFact]
    public async Task An_export_with_connectors_and_queries_applies_to_an_empty_node()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts a second node.");
        await ApplyGuideAsync(node);
        var text = AssertSuccess(await node.RunAsync("export")).Output;
        var empty = new WholeNode();
        await empty.InitializeAsync();
        try
        {
            Assert.Equal(ExitCodes.Failure, (await empty.RunAsync("apply", empty.Write(text))).ExitCode);
            empty.Write(Password, "secret");
            AssertSuccess(
                await empty.RunAsync(
                    "apply", empty.Write(Regex.Replace(text, @"\{env: \w+\}", "{file: secret}")), "--yes"));
            Assert.Equal(
                RemoveVersionNumbers(text), RemoveVersionNumbers(AssertSuccess(await empty.RunAsync("export")).Output));
        }
        finally
        {
            await empty.DisposeAsync();
        }
    }

    [Theory]
    [InlineData("topics: {first: {}, fixed: {partitions: 1}}", "cannot go down to 1")]
    [InlineData("topics: {first: {}, fixed: {replicas: 2}}", "replication factor of 1, not 2")]
    [InlineData("topics: {first: {}, a.b: {}, a_b: {}}", "collides with 'a.b'")]
    [InlineData("topics: {first: {}, other: {settings: {retention.sm: 1}}}", "retention.sm")]
    [InlineData("topics: {first: {}, fixed: {settings: {retention.ms: 1e3}}}", "1e3")]
    [InlineData(
        "{topics: {first: {}}, users: {new: {password: {env: NO_SUCH_VARIABLE}}}}", "NO_SUCH_VARIABLE does not exist")]
    [InlineData("{topics: {first: {}}, schemas: {fixed: {schema: '\"int\"'}}}", "not compatible (BACKWARD)")]
    [InlineData(
        "{topics: {first: {}}, schemas: {fixed: {compatibility: FULL, schema: '\"double\"'}}}",
        "not compatible (FULL)")]
    [InlineData(
        "{topics: {first: {}}, schemas: {new: {versions: [{schema: '\"long\"'}, {schema: '\"int\"'}]}}}",
        "not compatible")]
    [InlineData("{topics: {first: {}}, schemas: {new: {schema: '{'}}}", "not valid")]
    [InlineData(
        "{topics: {first: {}}, schemas: {new: {schema: '\"A\"', references: [{name: A, subject: new}]}}}", "circle")]
    [InlineData("{topics: {first: {}}, connectors: {new: {settings: {connector.class: NoSuchSink}}}}", "NoSuchSink")]
    [InlineData("{topics: {first: {}}, sql: 'CREATE STREAM b AS SELECT nothing FROM fixed;'}", "NOTHING")]
    [InlineData(
        "{topics: {first: {}}, sql: \"CREATE STREAM fixed (b INT) WITH (KAFKA_TOPIC='fixed', FORMAT='JSON');\"}",
        "cannot upgrade")]
    [InlineData(
        "{topics: {first: {}}, sql: \"CREATE STREAM b WITH (PARTITONS=1) AS SELECT * FROM fixed;\"}",
        "Did you mean 'PARTITIONS'?")]
    [InlineData(
        "{topics: {first: {}}, connectors: {new: {settings: {connector.class: JdbcSorce}}}}",
        "Did you mean 'JdbcSource'?")]
    [InlineData("{topics: {first: {}}, sql: 'DROP STREAM fixed DELETE TOPIC;'}", "defines nothing")]
    public async Task An_invalid_file_is_rejected_before_anything_changes(string text, string reason)
    {
        AssertSuccess(await node.RunAsync("apply", node.Write("""
            topics: {fixed: {partitions: 2}}
            schemas: {fixed: {schema: '"long"'}}
            sql: CREATE STREAM fixed (a INT) WITH (KAFKA_TOPIC='fixed', FORMAT='JSON');
            """)));
        var run = await node.RunAsync("apply", node.Write($"# A comment.\n{text}"), "--yes");
        Assert.Equal((ExitCodes.Failure, ""), (run.ExitCode, run.Output));
        Assert.Matches($"line 2: .*{Regex.Escape(reason)}", run.Errors);
        Assert.DoesNotContain("first", await ListTopicsAsync());
    }

    [Fact]
    public async Task A_plan_warns_of_unknown_settings_and_suggests_similar_names()
    {
        var run = AssertSuccess(await node.RunAsync("plan", node.Write($$"""
            connectors:
              mistyped:
                settings: {connector.class: FileStreamSink, topics: a, file: '{{node.Folder}}/a', errors.tolerence: all}
            sql: |
              SET 'ksql.fail.on.deserialisation.error' = 'true';
              SET 'auto.ofset.reset' = 'earliest';
              CREATE STREAM mistyped (a INT) WITH (KAFKA_TOPIC='mistyped', FORMAT='JSON', PARTITIONS=1);
            """)));

        Assert.Matches("The connector 'mistyped': Unknown setting 'errors.tolerence'.*'errors.tolerance'", run.Errors);
        Assert.Matches("SET: Unknown setting .*'ksql.fail.on.deserialization.error'", run.Errors);
        Assert.Matches("SET: 'auto.ofset.reset' .*'auto.offset.reset'", run.Errors);
        var rejected = await node.RunAsync("plan", node.Write("topics: {a: {partitons: 1}}"));
        Assert.Contains("Did you mean 'partitions'?", rejected.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Changes_that_delete_records_must_be_requested_and_confirmed()
    {
        AssertSuccess(
            await node.RunAsync(
                "apply",
                node.Write(
                    "topics: {spare: {}, kept: {settings: {retention.ms: -1, min.cleanable.dirty.ratio: 0.50}}}")));
        var reducedFile = node.Write("topics: {kept: {settings: {min.cleanable.dirty.ratio: 0.5}}}");
        Assert.Equal(
            "Nothing has to change.\n", AssertSuccess(await node.RunAsync("apply", reducedFile, "--yes")).Output);
        var shorterRetentionRun =
            await node.RunAsync("apply", node.Write("topics: {kept: {settings: {retention.ms: 1000}}}"));
        Assert.Equal((ExitCodes.Usage, ""), (shorterRetentionRun.ExitCode, shorterRetentionRun.Output));
        var declined = await Run.OfAsync(["apply", reducedFile, "--prune", EvenInUse, .. node.Options], typed: "n");
        Assert.Equal((ExitCodes.Failure, ""), (declined.ExitCode, declined.Output));
        Assert.Contains(
            "update topic kept: The change of retention.ms may delete records.",
            declined.Errors,
            StringComparison.Ordinal);
        Assert.Contains("delete topic spare: All its records are deleted.", declined.Errors, StringComparison.Ordinal);
        Assert.Contains("spare", await ListTopicsAsync());
    }

    [Fact]
    public async Task Adding_partitions_to_a_compacted_topic_with_records_needs_confirmation()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        AssertSuccess(await ApplyAsync(partitions: 1));
        await broker.Client.SendAsync("prices", "key", "value");

        var unconfirmed = await ApplyAsync(partitions: 2);
        Assert.Equal((ExitCodes.Usage, ""), (unconfirmed.ExitCode, unconfirmed.Output));
        Assert.Contains("two current values", unconfirmed.Errors, StringComparison.Ordinal);

        Task<Run> ApplyAsync(int partitions) => Run.OfAsync(
        [
            "apply", "--server", broker.BootstrapServers,
            node.Write($"topics:\n  prices:\n    partitions: {partitions}\n    settings: {{cleanup.policy: compact}}"),
        ]);
    }

    [Fact]
    public async Task Pruning_deletes_in_dependency_order_and_spares_super_users_and_service_topics()
    {
        await ApplyGuideAsync(node);
        AssertSuccess(
            await node.RunAsync(
                "apply",
                node.Write($"{SchemasWithHistory}\nusers: {{root: {{password: {{file: secrets/archive}}}}}}")));
        var emptyFile = node.Write(
            "{topics: {}, groups: {}, users: {}, rules: [], quotas: [], schemas: {}, connectors: {}, sql: []}");
        AssertSuccess(await node.RunAsync("apply", emptyFile, "--prune", "--yes"));
        var remaining = AssertSuccess(
            await node.RunAsync("export", "--only", "topics,groups,users,rules,quotas,schemas,connectors,sql")).Output;
        Assert.Matches(@"^users:\n  root:\n(    .*\n)+\z", remaining);
        Assert.Superset(new HashSet<string> { "_schemas", "connect-configs" }, (await ListTopicsAsync()).ToHashSet());
    }

    [Fact]
    public async Task Pruning_spares_the_processing_log_and_Connect_topics_with_custom_names()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        AssertSuccess(await Run.OfAsync(["apply", "--server", broker.BootstrapServers, node.Write("""
            topics:
              docker-connect-configs: &compacted {settings: {cleanup.policy: compact}}
              docker-connect-offsets: *compacted
              docker-connect-status: *compacted
              default_ksql_processing_log: {}
              lamp-config: *compacted
              lamp-offset: {}
              lamp-status: *compacted
            """)]));
        Assert.Equal(
            ["- topic lamp-config", "- topic lamp-offset", "- topic lamp-status"],
            AssertSuccess(
                await Run.OfAsync(
                    ["plan", node.Write("topics: {}"), "--prune", "--server", broker.BootstrapServers])).Lines
                .Where(line => line[0] == '-'));
    }

    [Fact]
    public async Task Pruning_spares_the_topics_of_streams_and_connectors_before_and_after_they_exist()
    {
        string[] used =
        [
            "used-clicks", "used-KAFKA_TOPIC", "used-JOINED", "used-typed", "used-input-1", "used-db.orders",
            "used-hooks", "used-sign",
        ];
        var unused = node.Write(
            $"topics: {{{string.Join(", ", used.Append("unused").Select(topic => $"{topic}: {{}}"))}}}");
        AssertSuccess(await node.RunAsync("apply", unused));
        var text = $$"""
            topics: {}
            connectors:
              pattern:
                state: stopped
                settings: {connector.class: FileStreamSinkConnector, topics.regex: 'used-input-\d', file: '{{node.Folder}}/out'}
              prefix:
                state: stopped
                settings: {connector.class: JdbcSourceConnector, connection.url: 'jdbc:postgresql://{{node.UnusedAddress}}/db', topic.prefix: used-db.}
              hooks:
                state: stopped
                settings: {connector.class: WebhookSourceConnector, webhook.topics: '/in=used-hooks', webhook.secret: secret-of-the-hooks}
            sql: |
              CREATE TYPE amount AS DECIMAL(9, 2);
              CREATE STREAM clicks (kafka_topic STRING, id INT) WITH ('kafka_topic'='used-clicks', 'value_format'='JSON');
              CREATE STREAM typed (total amount) WITH (VALUE_FORMAT='JSON', `KAFKA_TOPIC` /* ! */ = 'used-typed');
              CREATE STREAM clicks$eu (id INT) WITH (KAFKA_TOPIC='used-sign', VALUE_FORMAT='JSON');
              SET 'ksql.output.topic.name.prefix' = 'used-';
              CREATE STREAM kafka_topic AS SELECT id, 'other' AS a FROM clicks;
              CREATE STREAM joined AS SELECT * FROM clicks;
            """;
        await AssertSparedAsync(text);
        AssertSuccess(await node.RunAsync("apply", node.Write(text), "--yes"));
        await AssertSparedAsync(text);
        // A SET alone replaces no query, so the streams keep their topics.
        await AssertSparedAsync(text.Replace("= 'used-';", "= 'else-';", StringComparison.Ordinal));

        var unreadable = await node.RunAsync(
            "plan", node.Write($"{text}\n  CREATE STREAM future WITH FUTURE SYNTAX;"), "--prune", "--unchecked-sql");
        Assert.Equal(ExitCodes.Failure, unreadable.ExitCode);
        Assert.Contains("only the server can tell the topic of FUTURE", unreadable.Errors, StringComparison.Ordinal);
        AssertSuccess(
            await node.RunAsync("apply", node.Write("{topics: {}, connectors: {}, sql: []}"), "--prune", "--yes"));

        async Task AssertSparedAsync(string file)
        {
            var deleted = AssertSuccess(await node.RunAsync("plan", node.Write(file), "--prune")).Lines.ToList();
            Assert.Contains("- topic unused", deleted);
            Assert.DoesNotContain(deleted, line => line.StartsWith("- topic used", StringComparison.Ordinal));
        }
    }

    [Theory]
    [InlineData("TopicNameStrategy", true)]
    [InlineData("TopicRecordNameStrategy", true)]
    [InlineData("RecordNameStrategy", false)]
    public async Task Pruning_spares_the_subjects_that_a_converter_may_use(string strategy, bool prunesRecordNames)
    {
        string[] subjects = ["named-value", "named-shop.Order", ":.eu:named-value", "named-old-value", "shop.Order"];
        var schemas = subjects.Select(subject => $$"""'{{subject}}': {schema: '"int"'}""");
        AssertSuccess(await node.RunAsync("apply", node.Write($"schemas: {{{string.Join(", ", schemas)}}}")));

        var plan = await node.RunAsync("plan", "--prune", node.Write($$"""
            schemas: {}
            connectors:
              named:
                settings:
                  connector.class: FileStreamSourceConnector
                  file: '{{node.Folder}}/in'
                  topic: named
                  value.converter: io.confluent.connect.avro.AvroConverter
                  value.converter.value.subject.name.strategy: io.confluent.kafka.serializers.subject.{{strategy}}
            """));

        Assert.Equal(
            prunesRecordNames ? subjects[3..] : subjects[3..4],
            subjects.Where(name => AssertSuccess(plan).Lines.Contains($"- subject {name}")));
        AssertSuccess(await node.RunAsync("apply", node.Write("schemas: {}"), "--prune", "--yes"));
    }

    /// <remarks>Milena's workers always track topics, so a mock simulates an Apache Kafka worker.</remarks>
    /// <param name="active">The topics that the worker reports; null for <c>topic.tracking.enable=false</c>.</param>
    [Theory]
    [InlineData("topic=in", "topic=in", null, "topic.tracking.enable")]
    [InlineData("topics=in", "topics=in", null, null)]
    [InlineData("topics=${env:IN}", "topics=${env:IN}", null, "topic.tracking.enable")]
    [InlineData("topic=in", "topic=in", "", null)]
    [InlineData("topic=in transforms=route", "topic=in transforms=route", "routed", null)]
    [InlineData("topic=in transforms=route", "topic=in transforms=route", "", "only the records")]
    [InlineData("topic=in", "topic=in transforms=route", "in", "only the records")]
    [InlineData("kafka.topic=sf-${_ObjectType}", "kafka.topic=sf-${_ObjectType}", "", "only the records")]
    [InlineData("table.whitelist=a", "table.whitelist=a,b", "a", "only the records")]
    public async Task No_topic_is_pruned_while_those_of_a_connector_are_unknown(
        string before, string after, string? active, string? reason)
    {
        const string Status =
            """{"name": "c", "type": "source", "connector": {"state": "RUNNING", "worker_id": "w"}, "tasks": []}""";
        AssertSuccess(await node.RunAsync("apply", node.Write("topics: {spare: {}}")));
        await using var worker = await MockHttpServer.StartAsync(context =>
        {
            var path = context.Request.Path.Value!;
            var isRejected = path.EndsWith("/topics", StringComparison.Ordinal) && active is null;
            context.Response.StatusCode = isRejected ? 403 : 200;
            return context.Response.WriteAsync(path switch
            {
                _ when isRejected => """{"error_code": 403, "message": "No."}""",
                "/connectors" => $$"""{"c": {"status": {{Status}}, "info": {"config": {{Settings(before)}} } } }""",
                "/connectors/c/topics" => $$"""{"c": {"topics": [{{(active is "" ? "" : $"\"{active}\"")}}]} }""",
                _ => """{"configs": []}""",
            });
        });
        var file = node.Write($$"""{topics: {}, connectors: {c: {settings: {{Settings(after)}} } } }""");

        var plan = await Run.OfAsync(
            ["plan", file, "--prune", EvenInUse, "--server", node.Server, "--worker", $"{worker.Address}"]);

        Assert.Equal(reason is null, plan.Lines.Contains("- topic spare"));
        Assert.Equal(reason is null ? ExitCodes.Success : ExitCodes.Failure, plan.ExitCode);
        Assert.Contains(reason ?? "", plan.Errors, StringComparison.Ordinal);
        AssertSuccess(await node.RunAsync("apply", node.Write("topics: {}"), "--prune", EvenInUse, "--yes"));

        static string Settings(string pairs) =>
            JsonSerializer.Serialize(
                $"connector.class=Any {pairs}".Split(' ')
                    .ToDictionary(pair => pair.Split('=')[0], pair => pair.Split('=')[1]));
    }

    [Fact]
    public async Task A_plan_accepts_a_query_on_the_undeclared_processing_log()
    {
        var plan = AssertSuccess(
            await node.RunAsync(
                "plan", node.Write("sql: CREATE STREAM failures AS SELECT logger FROM ksql_processing_log;")));
        Assert.Contains("+ stream FAILURES", plan.Lines);
    }

    [Fact]
    public async Task Edits_are_planned_as_JSON_and_applied()
    {
        var text = await File.ReadAllTextAsync(await ApplyGuideAsync(node));
        node.Write($"{Password}-2\n", "secrets/renewed");
        var edited = node.Write(Regex.Replace(text, "> 1000|1048576|secrets/archive|paused", found => found.Value switch
        {
            "> 1000" => "> 2000",
            "1048576" => "2097152",
            "paused" => "stopped",
            _ => "secrets/renewed",
        }));
        var plan = await node.RunAsync("plan", edited, "--exit-code", "--output", "json");
        Assert.Equal(ExitCodes.Differs, plan.ExitCode);
        Assert.Equal(
            ["update quota", "update connector", "update connector", "update stream"],
            plan.Lines.Select(line => JsonNode.Parse(line)!).Select(change => $"{change["action"]} {change["kind"]}"));
        Assert.Contains(
            "connection.password: (secret) -> (secret)",
            AssertSuccess(await node.RunAsync("apply", edited)).Output,
            StringComparison.Ordinal);
        AssertSuccess(await node.RunAsync("plan", edited, "--exit-code"));
        Assert.Contains(
            "~ user shop",
            AssertSuccess(await node.RunAsync("plan", edited, "--secrets")).Output,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Existing_types_added_columns_and_INSERT_queries_are_recognized_as_unchanged()
    {
        const string text = """
            sql: |
              CREATE TYPE place AS STRUCT<town VARCHAR, zip INT>;
              CREATE STREAM IF NOT EXISTS `west; 1` (origin place) WITH (KAFKA_TOPIC='west', FORMAT='JSON', PARTITIONS=1);
              ALTER STREAM `west; 1` ADD COLUMN n INT;
              CREATE STREAM everywhere (n INT) WITH (KAFKA_TOPIC='everywhere', FORMAT='JSON', PARTITIONS=1);
              INSERT INTO everywhere SELECT n FROM `west; 1` WHERE n > 1;
            """;
        AssertSuccess(await node.RunAsync("apply", node.Write(text)));
        var restyled = AssertSuccess(
            await node.RunAsync(
                "plan", node.Write(text.Replace("SELECT n", "select /* all */ N", StringComparison.Ordinal))));
        Assert.Equal("Nothing would change.\n", restyled.Output);
        Assert.DoesNotContain("stays as it is", restyled.Errors, StringComparison.Ordinal);
        AssertSuccess(
            await node.RunAsync(
                "plan", node.Write(AssertSuccess(await node.RunAsync("export", "--only", "sql")).Output), "--prune",
                "--exit-code"));

        // The edit needs --prune: if the old query kept running, records would be written twice.
        var edited = node.Write(text.Replace("n > 1", "n > 2", StringComparison.Ordinal));
        Assert.Equal(ExitCodes.Failure, (await node.RunAsync("apply", edited)).ExitCode);
        AssertSuccess(await node.RunAsync("apply", edited, "--prune", "--yes"));
        Assert.Equal(
            "n > 2",
            Assert.Single(
                Regex.Matches(AssertSuccess(await node.RunAsync("export", "--only", "sql")).Output, @"n > \d")).Value);
    }

    [Fact]
    public async Task Pruning_spares_the_retention_of_an_indexed_topic_and_a_topic_in_use()
    {
        var file = node.Write("topics: {ledger: {settings: {milena.key.index: true}}}");
        AssertSuccess(await node.RunAsync("apply", file));
        var unchanged = AssertSuccess(await node.RunAsync("plan", file, "--prune", EvenInUse));
        Assert.DoesNotContain("~ topic ledger", unchanged.Lines);

        await using var client = MilenaClient.Connect(node.Server);
        await client.SendAsync("ledger", "alice", "opened");
        await using var consumer = client.CreateConsumer<string, string>(["ledger"], "bookkeeping");
        await consumer.FirstAsync(Wait.Token());
        var noTopics = node.Write("topics: {}");

        var refused = await node.RunAsync("apply", noTopics, "--prune", "--yes");
        var forced = await node.RunAsync("plan", noTopics, "--prune", "--prune-in-use");

        Assert.Equal(ExitCodes.Failure, refused.ExitCode);
        Assert.Contains("the group 'bookkeeping' uses it", refused.Errors, StringComparison.Ordinal);
        Assert.Contains("- topic ledger", AssertSuccess(forced).Lines);
    }

    [Fact]
    public async Task Pruning_warns_of_the_unread_records_and_the_state_of_a_stopped_application()
    {
        var file = node.Write("topics: {night-unread: {}, night-read: {}, night-totals-changelog: {}, night-idle: {}}");
        AssertSuccess(await node.RunAsync("apply", file));
        await using var client = MilenaClient.Connect(node.Server);
        await client.SendAsync("night-unread", "key", "value");
        await client.SendAsync("night-read", "key", "value");
        var offsets = new Dictionary<TopicPartition, long> { [new("night-unread", 0)] = 0, [new("night-read", 0)] = 1 };
        (await client.Admin.AlterGroupOffsetsAsync("night", offsets)).ThrowIfFailed();

        var plan = await node.RunAsync("plan", node.Write("topics: {}"), "--prune");
        (await client.Admin.DeleteGroupsAsync(["night"])).ThrowIfFailed();

        // Groups that other tests have left running may still reject the plan.
        Assert.DoesNotContain("'night' uses it", plan.Errors, StringComparison.Ordinal);
        var named = Regex.Matches(plan.Errors, "'night' has unread records or state in the topic '([^']+)'");
        Assert.Equal(["night-totals-changelog", "night-unread"], named.Select(match => match.Groups[1].Value));
        var written = Regex.Matches(plan.Errors, "'(night-[^']+)' has got records within a day");
        Assert.Equal("night-read", Assert.Single(written).Groups[1].Value);
    }

    [Fact]
    public async Task An_export_fails_if_the_server_withholds_a_statement()
    {
        await using var sql = await MockHttpServer.StartAsync(context => context.Response.WriteAsync(
            """[{"@type": "source_descriptions", "types": {}, "sourceDescriptions": [{"name": "PAY"}]}]"""));

        var run = await Run.OfAsync(["export", "--only", "sql", "--server", node.Server, "--sql", $"{sql.Address}"]);

        Assert.Contains("The statement of PAY is left out", run.Errors, StringComparison.Ordinal);
        Assert.Equal(ExitCodes.Failure, run.ExitCode);
    }

    [Fact]
    public async Task A_partial_failure_reports_the_changes_already_made()
    {
        var run = await node.RunAsync("apply", node.Write("""
            topics: {halfway: {}}
            sql: |
              CREATE STREAM halfway (a INT) WITH (KAFKA_TOPIC='halfway', FORMAT='JSON');
              CREATE STREAM never AS SELECT custom_function(a) AS b FROM halfway;
            """));
        Assert.Equal(ExitCodes.Failure, run.ExitCode);
        Assert.Equal(["+ topic halfway", "+ stream HALFWAY"], run.Lines.Where(line => line[0] != ' '));
        Assert.Matches("Cannot create stream NEVER: .*\nmilena: 2 of 3 changes were made", run.Errors);
    }

    [Fact]
    public async Task The_default_registry_address_is_not_used_with_an_explicit_server()
    {
        var run =
            await Run.OfAsync(["apply", node.Write("schemas: {a: {schema: '\"int\"'}}"), "--server", node.Server]);
        Assert.Equal(
            (ExitCodes.Usage, "milena: Name the schema registry of this cluster with --registry URL.\n"),
            (run.ExitCode, run.Errors));
        Assert.Contains(
            "'schemas' is left out",
            AssertSuccess(await Run.OfAsync(["export", "--server", node.Server])).Errors,
            StringComparison.Ordinal);
    }

    /// <summary>Joins the YAML examples of docs/operate/resources.md into one file and applies it.</summary>
    /// <returns>The path of the file.</returns>
    internal static async Task<string> ApplyGuideAsync(WholeNode node)
    {
        var guide = (await File.ReadAllTextAsync(Checkout.PathOf("docs/operate/resources.md")))
            .ReplaceLineEndings("\n");
        Directory.CreateDirectory(Path.Combine(node.Folder, "secrets"));
        node.Write($"{Password}\n", "secrets/archive");
        Environment.SetEnvironmentVariable("SHOP_PASSWORD", Password);
        var sections = string.Concat(guide.Split("```yaml\n").Skip(1).Select(block => block.Split("```")[0]));
        var file = node.Write(sections.Replace("db:5432", node.UnusedAddress, StringComparison.Ordinal));
        AssertSuccess(await node.RunAsync("apply", file, "--yes"));
        return file;
    }

    /// <summary>
    /// Removes version numbers, which do not start at 1 if another test has deleted the subject before.
    /// </summary>
    private static string RemoveVersionNumbers(string export) => Regex.Replace(export, @"version: \d+", "version");

    private static Run AssertSuccess(Run run)
    {
        Assert.True(run.ExitCode == ExitCodes.Success, $"Exit code {run.ExitCode}:\n{run.Output}{run.Errors}");
        Assert.DoesNotContain(Password, run.Output + run.Errors, StringComparison.Ordinal);
        return run;
    }

    private async Task<List<string>> ListTopicsAsync()
    {
        await using var client = MilenaClient.Connect(node.Server);
        return [.. (await client.Admin.ListTopicsAsync()).Select(topic => topic.Name)];
    }
}
