using Milena.Client;
using Milena.Schemas;
using Milena.Schemas.Serdes;
using Milena.Streams.Testing;

namespace Milena.Streams.Tests;

/// <summary>The test driver with a registry in memory, and no server.</summary>
public sealed class SchemaTopologyTests
{
    private readonly InMemorySchemaRegistry _registry = new();

    public sealed record Basket(string Article, int Count = 7);

    [Theory]
    [InlineData(SchemaFormat.Avro)]
    [InlineData(SchemaFormat.Json)]
    public async Task Records_keep_their_schema_through_repartitioning_and_stores(SchemaFormat format)
    {
        ISerde<Basket> Baskets() => format == SchemaFormat.Avro ? _registry.Avro<Basket>() : _registry.Json<Basket>();
        var builder = new StreamsBuilder();
        builder.Stream<string, Basket>("baskets", values: Baskets()).GroupBy((_, basket) => basket.Article)
            .Reduce((sum, basket) => sum with { Count = sum.Count + basket.Count }, "sums").ToStream().To("sold");
        using var driver = new TopologyTestDriver(builder.Build());
        driver.Send("baskets", "alice", new Basket("apples", 2), values: Baskets());
        driver.Send("baskets", "bob", new Basket("apples", 3), values: Baskets());

        Assert.Equal(
            [2, 5], driver.ReadAll<string, Basket>("sold", values: Baskets()).Select(record => record.Value!.Count));
        var read = await _registry.GetVersionAsync("baskets-value");
        var written = await _registry.GetVersionAsync("sold-value");
        Assert.Equal((read.Id, 1, format), (written.Id, written.Version, written.Schema.Format));
    }

    [Theory]
    [InlineData("string", true)]
    [InlineData("long", false)]
    public async Task A_sink_must_be_compatible_with_the_schema_in_production(string typeOfArticle, bool isCompatible)
    {
        await _registry.RegisterAsync("sold-value", new(SchemaFormat.Avro, $$"""
            { "type": "record", "name": "Basket", "fields": [{ "name": "Article", "type": "{{typeOfArticle}}" }] }
            """));
        var builder = new StreamsBuilder();
        builder.Stream<string, Basket>("baskets").To("sold", values: _registry.Avro<Basket>());
        using var driver = new TopologyTestDriver(builder.Build());

        var error = Xunit.Record.Exception(() => driver.Send("baskets", "alice", new Basket("apples")));
        int? errorCode = error is null ? null : Assert.IsType<RegistryException>(error.GetBaseException()).ErrorCode;
        Assert.Equal(isCompatible ? null : 409, errorCode);
        Assert.Equal(isCompatible ? 2 : 1, (await _registry.GetVersionAsync("sold-value")).Version);
    }

    [Fact]
    public async Task The_registry_resolves_references_and_reports_missing_schemas()
    {
        const string line = """{ "type": "record", "name": "Line", "fields": [{ "name": "unit", "type": "Unit" }] }""";
        var referring = new SchemaDefinition(SchemaFormat.Avro, line, new SchemaReference("Unit", "units", 1));
        Assert.Equal(40401, await CodeOf(_registry.RegisterAsync("lines", referring)));
        Assert.Equal(42201, await CodeOf(_registry.RegisterAsync("lines", new(SchemaFormat.Avro, line))));
        await _registry.RegisterAsync(
            "units", new(SchemaFormat.Avro, """{ "type": "enum", "name": "Unit", "symbols": ["KG"] }"""));
        var added = await _registry.RegisterAsync("lines", referring);
        Assert.Equal(added, await _registry.FindAsync("lines", referring));
        Assert.Equal(added.Id, (await _registry.GetAsync(added.Guid!.Value)).Id);
        Assert.Equal(
            (40402, 40403), (await CodeOf(_registry.GetVersionAsync("lines", 2)), await CodeOf(_registry.GetAsync(9))));

        static async Task<int> CodeOf(ValueTask<RegisteredSchema> call) =>
            (await Assert.ThrowsAsync<RegistryException>(call.AsTask)).ErrorCode;
    }
}
