using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Jdbc;

namespace Milena.Connectors.Tests.Jdbc;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class PlaceholderTests(DatabaseServers servers)
{
    private const string Placeholder = "__debezium_unavailable_value";

    private static readonly Schema Sale = Schema.OfStruct(
        "sale", new Field("id", Schema.Int32), new Field("body", Schema.String), new Field("note", Schema.String));

    [SkippableTheory]
    [InlineData("postgresql", "upsert")]
    [InlineData("postgresql", "update")]
    [InlineData("mariadb", "upsert")]
    [InlineData("sqlite", "upsert")]
    [InlineData("duckdb", "upsert")]
    [InlineData("firebird", "upsert")]
    public async Task A_placeholder_leaves_the_stored_value(string kind, string mode)
    {
        var database = servers.Create(kind);
        database.Run(
            "CREATE TABLE sales (id INT PRIMARY KEY, body VARCHAR(9) NOT NULL, note VARCHAR(9) NOT NULL)",
            "INSERT INTO sales VALUES (1, 'old', 'a')",
            "INSERT INTO sales VALUES (2, 'old', 'a')");
        await using var sink = await StartSinkAsync(database, mode);

        await sink.PutAsync(
            CreateRecord(1, "new", "b"),
            CreateRecord(1, Placeholder, "c"),
            CreateRecord(1, Placeholder, Placeholder),
            CreateRecord(2, Placeholder, "d"),
            CreateRecord(2, "last", "e"));

        Assert.Equal(["new", "last"], database.Query("SELECT body FROM sales ORDER BY id"));
        Assert.Equal(["c", "e"], database.Query("SELECT note FROM sales ORDER BY id"));
        Assert.Empty(sink.Rejected);
        Assert.Empty(sink.Reported);
    }

    [Fact]
    public async Task A_new_row_with_a_placeholder_is_written_and_reported()
    {
        var database = servers.Create("sqlite");
        database.Run("CREATE TABLE sales (id INT PRIMARY KEY, body TEXT NOT NULL, note TEXT)");
        await using var sink = await StartSinkAsync(database, "upsert");

        await sink.PutAsync(CreateRecord(1, Placeholder, "a"));

        Assert.Equal(["a"], database.Query("SELECT note FROM sales"));
        Assert.Contains("REPLICA IDENTITY FULL", sink.Reported["column sales.body"]);
    }

    [Fact]
    public async Task A_custom_placeholder_counts_in_addition_to_the_default()
    {
        var database = servers.Create("sqlite");
        database.Run("CREATE TABLE sales (id INT PRIMARY KEY, body TEXT, note TEXT)");
        await using var sink = await TestSink.StartAsync(
            database,
            ("insert.mode", "upsert"),
            ("pk.mode", "record_value"),
            ("pk.fields", "id"),
            ("unavailable.value.placeholder", "(omitted)"));

        await sink.PutAsync(CreateRecord(1, "a", "b"), CreateRecord(1, "(omitted)", Placeholder));

        Assert.Equal(["ab"], database.Query("SELECT body || note FROM sales"));
    }

    [Fact]
    public void Placeholders_of_bytes_and_arrays_are_recognized()
    {
        var placeholders = new Placeholders(customText: null);
        var bytes = Encoding.UTF8.GetBytes(Placeholder);
        object[][] arrays =
        [
            [Placeholder],
            [bytes],
            [.. bytes.Select(code => (object)(long)code)],
            [.. bytes.Select(code => (object)(float)code)],
        ];

        Assert.True(placeholders.IsPlaceholder(bytes));
        Assert.All(arrays, array => Assert.True(placeholders.IsPlaceholder(JsonText.Serialize(array))));
        Assert.False(placeholders.IsPlaceholder($"What is {Placeholder}?"));
    }

    private static Task<TestSink> StartSinkAsync(TestDatabase database, string mode) =>
        TestSink.StartAsync(database, ("insert.mode", mode), ("pk.mode", "record_value"), ("pk.fields", "id"));

    private static SinkRecord CreateRecord(int id, string body, string note)
    {
        var value = new Struct(Sale) { ["id"] = id, ["body"] = body, ["note"] = note };
        return new SinkRecord(new RecordOrigin("sales", 0, 0), null, null, Sale, value);
    }
}
