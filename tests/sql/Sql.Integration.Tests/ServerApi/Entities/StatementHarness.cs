using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Entities;

namespace Milena.Sql.Integration.Tests.ServerApi.Entities;

/// <summary>Runs statements as a node does, and gives their responses as JSON.</summary>
internal sealed class StatementHarness
{
    private readonly Engine _engine;
    private readonly StatementResponses _responses;

    public StatementHarness(IConnectWorker? connect = null, ISchemaRegistry? schemas = null, TimeProvider? time = null)
    {
        Memory = new Memory { Schemas = schemas };
        _engine = new Engine(
            Memory,
            new Dictionary<string, string>
            {
                ["ksql.service.id"] = "tests_",
                ["ksql.schema.registry.basic.auth.user.info"] = "me:secret",
            });
        _responses = new StatementResponses(Memory, Memory, connect!, schemas, time);
    }

    public Memory Memory { get; }

    public Session Session { get; } = new([], []);

    /// <summary>Creates a harness with the stream <c>widgets</c>, and a stream and a table derived from it.</summary>
    public static StatementHarness WithWidgets()
    {
        var harness = new StatementHarness();
        harness.Run("""
            CREATE STREAM widgets (id INT KEY, colour STRING, weight_g DECIMAL(6, 2), tags ARRAY<STRING>, place STRUCT<x DOUBLE>, head BYTES HEADER('h')) WITH (KAFKA_TOPIC='widgets', VALUE_FORMAT='JSON', PARTITIONS=3);
            CREATE STREAM widgets_red AS SELECT * FROM widgets WHERE colour='RED';
            CREATE TABLE heavy AS SELECT colour, COUNT(*) AS n FROM widgets WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY colour;
            """);
        return harness;
    }

    public void Run(string statements)
    {
        foreach (var text in StatementTexts.Split(statements))
        {
            _engine.Execute(Assert.Single(_engine.Parse(text)));
        }
    }

    /// <summary>Returns the response as JSON, omitting a trailing empty <c>warnings</c> array.</summary>
    public async Task<string> GetJsonAsync(string statement)
    {
        var json = JsonSerializer.Serialize<IReadOnlyList<Entity>>(
            [await GetEntityAsync(statement) ?? throw new InvalidOperationException("There is no response.")],
            EntityJson.Relaxed.IReadOnlyListEntity);
        return json[1..^1].Replace(""","warnings":[]}""", "}", StringComparison.Ordinal);
    }

    public async Task<T> QueryAsync<T>(string statement)
        where T : Entity => Assert.IsType<T>(await GetEntityAsync(statement));

    public Task<Entity?> GetEntityAsync(string statement) =>
        _responses.RespondAsync(
            Assert.Single(_engine.Parse(StatementTexts.Substitute(statement, Session.Variables))),
            _engine.Catalog,
            _engine.Settings,
            Session);
}
