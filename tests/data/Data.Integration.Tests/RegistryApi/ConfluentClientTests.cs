using Avro;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.Kafka.SyncOverAsync;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>Confluent's own .NET client and Avro serializers.</summary>
public sealed class ConfluentClientTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task Avro_records_round_trip_through_Confluent_serializers()
    {
        await using var registry = await RegistryInTest.StartAsync(milena.Broker);
        using var client = new CachedSchemaRegistryClient(new SchemaRegistryConfig { Url = registry.Url });
        var schema = (RecordSchema)Avro.Schema.Parse(RegistryInTest.Record("User", "name:string"));
        var user = new GenericRecord(schema);
        user.Add("name", "Alice");
        using var producer = new ProducerBuilder<string, GenericRecord>(
            new ProducerConfig { BootstrapServers = milena.Broker.BootstrapServers })
            .SetValueSerializer(new AvroSerializer<GenericRecord>(client)).Build();
        await producer.ProduceAsync("users", new Message<string, GenericRecord> { Key = "1", Value = user });

        using var consumer = new ConsumerBuilder<string, GenericRecord>(
                new ConsumerConfig
                {
                    BootstrapServers = milena.Broker.BootstrapServers,
                    GroupId = "readers",
                    AutoOffsetReset = AutoOffsetReset.Earliest
                })
            .SetValueDeserializer(new AvroDeserializer<GenericRecord>(client).AsSyncOverAsync()).Build();
        consumer.Subscribe("users");
        Assert.Equal("Alice", consumer.Consume(Wait.Timeout)?.Message.Value["name"]);
        consumer.Close();
        Assert.Equal(["users-value"], await client.GetAllSubjectsAsync());
    }

    [Fact]
    public async Task The_Confluent_client_registers_looks_up_and_configures_schemas()
    {
        await using var registry = await RegistryInTest.StartAsync(milena.Broker);
        using var client = new CachedSchemaRegistryClient(new SchemaRegistryConfig { Url = registry.Url });
        var v1 = RegistryInTest.Record("User", "id:int");
        var v2 = RegistryInTest.Record("User", "id:int", "name:string");
        var id = await client.RegisterSchemaAsync("users", new Confluent.SchemaRegistry.Schema(v1, SchemaType.Avro));
        Assert.Equal(v1, (await client.GetSchemaAsync(id)).SchemaString);
        Assert.Equal(
            (1, id),
            ((await client.GetLatestSchemaAsync("users")).Version,
                (await client.LookupSchemaAsync(
                    "users", new Confluent.SchemaRegistry.Schema(v1, SchemaType.Avro), false)).Id));
        Assert.False(await client.IsCompatibleAsync("users", new Confluent.SchemaRegistry.Schema(v2, SchemaType.Avro)));
        var rejected = await Assert.ThrowsAsync<SchemaRegistryException>(
            () => client.RegisterSchemaAsync("users", new Confluent.SchemaRegistry.Schema(v2, SchemaType.Avro)));
        Assert.Equal(40901, rejected.ErrorCode);
        Assert.Equal(Compatibility.Full, await client.UpdateCompatibilityAsync(Compatibility.Full, "users"));
        Assert.Equal(Compatibility.Full, await client.GetCompatibilityAsync("users"));
        Assert.Equal([1], await client.GetSubjectVersionsAsync("users"));
    }
}
