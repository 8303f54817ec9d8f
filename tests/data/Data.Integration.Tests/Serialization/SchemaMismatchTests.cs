using Google.Protobuf.WellKnownTypes;
using Milena.Data.Integration.Tests.RegistryApi;
using Milena.Schemas.Serdes;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>Data that another schema can read without an error, but with another meaning.</summary>
public sealed class SchemaMismatchTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_reader_looks_an_id_up_in_the_context_of_its_subject(bool searchesContexts)
    {
        await using var server = await RegistryInTest.StartAsync(
            milena.Broker, options: RegistryInTest.WithoutTimeouts with { SearchesContexts = searchesContexts });
        await server.RegisterAsync("other-value", RegistryInTest.Record("Point", "X:long", "Y:long"));
        await server.RegisterAsync(":.west:users-value", RegistryInTest.Record("Point", "Y:long", "X:long"));
        using var registry = new SchemaRegistryClient(server.Url);
        SubjectNaming qualified = (topic, _, _) => topic == "users" ? ":.west:users-value" : $"{topic}-value";
        var serde = registry.Avro<Point>(new() { Subject = searchesContexts ? SubjectNames.Topic : qualified });
        byte[] oneAndTwo = [0, 0, 0, 0, 1, 2, 4];

        Assert.Equal(new Point(1, 2), await serde.ReadAsync(oneAndTwo, "other"));
        Assert.Equal(new Point(2, 1), await serde.ReadAsync(oneAndTwo, "users"));
        Assert.Equal(new Point(1, 2), await serde.ReadAsync(oneAndTwo, "without-subject"));
    }

    [Fact]
    public async Task CheckRecordName_refuses_JSON_and_Protobuf_of_another_type()
    {
        await using var server = await RegistryInTest.StartAsync(milena.Broker);
        using var registry = new SchemaRegistryClient(server.Url);
        var options = new SchemaSerdeOptions { Subject = SubjectNames.TopicRecord, CheckRecordName = true };
        var json = await registry.Json<Point>(options).WriteAsync(new Point(1, 2));
        var protobuf = await registry.Protobuf<Int64Value>(options).WriteAsync(new Int64Value { Value = 7 });

        Assert.Equal(new Point(1, 2), await registry.Json<Point>(options).ReadAsync(json));
        Assert.Equal(7, (await registry.Protobuf<Int64Value>(options).ReadAsync(protobuf)).Value);
        await Assert.ThrowsAsync<FormatException>(() => registry.Json<Circle>(options).ReadAsync(json));
        await Assert.ThrowsAsync<FormatException>(() => registry.Protobuf<BoolValue>(options).ReadAsync(protobuf));
        Assert.Equal(new Circle(0), await registry.Json<Circle>().ReadAsync(json));
    }

    [Fact]
    public async Task The_registry_warns_of_a_changed_scale_or_unit()
    {
        var logs = new CapturedLogs();
        await using var server = await RegistryInTest.StartAsync(milena.Broker, logs: logs);

        await server.RegisterAsync("sales-value", CreateSchema(scale: 2, "millis"));
        await server.RegisterAsync("sales-value", CreateSchema(scale: 4, "micros"));

        Assert.Contains(
            "Sale.price from decimal with scale 2 to decimal with scale 4, "
                + "Sale.at from timestamp-millis to timestamp-micros.",
            await logs.WhenLoggedAsync("Version 2 of sales-value"));

        static string CreateSchema(int scale, string unit) => $$"""
            {"type": "record", "name": "Sale", "fields": [
              {"name": "price", "type": {"type":"bytes", "logicalType":"decimal", "scale":{{scale}}, "precision":9} },
              {"name": "at", "type": ["null", {"type": "long", "logicalType": "timestamp-{{unit}}"}]},
              {"name": "previous", "type": ["null", "Sale"]}]}
            """;
    }

    public sealed record Point(long X, long Y);

    public sealed record Circle(long Radius);
}
