using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Milena.Client;
using Milena.Client.Hosting;
using Milena.Data.Integration.Tests.RegistryApi;
using Milena.Schemas;
using Milena.Schemas.Serdes;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>End-to-end tests of the schema serdes, with a real broker and registry.</summary>
public sealed class SchemaSerdeTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private readonly CancellationToken _deadline = Wait.Token();
    private RegistryInTest _server = null!;
    private SchemaRegistryClient _registry = null!;

    private MilenaClient Client => milena.Broker.Client;

    public async Task InitializeAsync()
    {
        _server = await RegistryInTest.StartAsync(milena.Broker);
        _registry = new SchemaRegistryClient(_server.Url);
    }

    public async Task DisposeAsync()
    {
        _registry.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_key_and_a_value_have_their_own_schemas()
    {
        await Client.SendAsync(
            "addresses",
            new Address("Main Road"),
            Everything.Sample,
            _registry.Avro<Everything>(),
            _registry.Avro<Address>());
        await foreach (var record
            in Client.ConsumeAsync(
                "addresses", "readers", _registry.Avro<Everything>(), _registry.Avro<Address>(), _deadline))
        {
            Assert.Equal(("Main Road", Everything.Sample.Id), (record.Key!.Street, record.Value!.Id));
            break;
        }

        Assert.Equal(["addresses-key", "addresses-value"], (await _server.GetAsync("/subjects")).Texts);
    }

    [Fact]
    public async Task An_incompatible_schema_fails_its_record_and_the_producer_goes_on()
    {
        await Client.SendAsync("users", 1, new Versions.V1("Alice", 30), _registry.Avro<Versions.V1>());
        var rejected = await Assert.ThrowsAsync<RegistryException>(
            async () => await Client.SendAsync(
                "users", 2, new Versions.Incompatible("Bob", 40, true), _registry.Avro<Versions.Incompatible>()));
        Assert.Equal(40901, rejected.ErrorCode);
        Assert.Contains("READER_FIELD_MISSING_DEFAULT_VALUE", rejected.Message, StringComparison.Ordinal);
        Assert.Equal(
            1,
            (await Client.SendAsync("users", 3, new Versions.V2(50, null, "Carol", 5), _registry.Avro<Versions.V2>()))
                .Offset);

        await using var consumer = Client.CreateConsumer<int, Versions.V2>(
            ["users"], group: null, values: _registry.Avro<Versions.V2>());
        Assert.Equal("Alice", (await consumer.NextAsync(_deadline)).Value!.FullName);
        Assert.Equal("Carol", (await consumer.NextAsync(_deadline)).Value!.FullName);
    }

    [Fact]
    public async Task UseLatestVersion_writes_with_the_registered_schema()
    {
        await _server.RegisterAsync(
            "latest-value",
            """{"type":"record","name":"Person","fields":[{"name":"age","type":"long"},{"name":"name","type":"string"},{"name":"city","type":"string","default":"Rome"}]}""");
        var options = new SchemaSerdeOptions { UseLatestVersion = true };
        var bytes = await _registry.Avro<Versions.V1>(options).WriteAsync(new("Alice", 30), "latest");
        Assert.Equal("Rome", (await _registry.Avro<Person>().ReadAsync(bytes, "latest")).City);
        Assert.Single((await _server.GetAsync("/subjects/latest-value/versions")).Numbers);
        var error = await Assert.ThrowsAsync<InvalidSchemaException>(
            () => _registry.Avro<Address>(options).WriteAsync(new("Road"), "latest"));
        Assert.Contains("'age'", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task UseLatestVersion_survives_a_registry_outage_and_picks_up_new_versions()
    {
        const string first = """{"type":"record","name":"Address","fields":[{"name":"street","type":"string"}]}""";
        var id = await _server.RegisterAsync("renewed-value", first);
        using var gate = new Gate { IsOpen = true };
        using var registry =
            new SchemaRegistryClient(_server.Url, new() { Handler = gate, Retries = 0, LatestMaxAge = TimeSpan.Zero });
        var serde = registry.Avro<Address>(new() { UseLatestVersion = true });
        // Byte 4 of the output is the low byte of the schema ID.
        Assert.Equal(id, (await serde.WriteAsync(new("Road"), "renewed"))[4]);
        gate.IsOpen = false;
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(id, (await serde.WriteAsync(new("Road"), "renewed"))[4]);
        }

        gate.IsOpen = true;
        var next = await _server.RegisterAsync(
            "renewed-value",
            first.Replace(
                "]}", """,{"name":"city","type":["null","string"],"default":null}]}""", StringComparison.Ordinal));
        await Wait.UntilAsync(async () => (await serde.WriteAsync(new("Road"), "renewed"))[4] == next);
    }

    [Fact]
    public async Task With_AutoRegister_off_the_schema_must_already_be_registered()
    {
        var serde = _registry.Avro<Address>(new() { AutoRegister = false, Subject = SubjectNames.Record });
        Assert.Equal(
            40401, (await Assert.ThrowsAsync<RegistryException>(() => serde.WriteAsync(new("Road")))).ErrorCode);
        await _registry.Avro<Address>(new() { Subject = SubjectNames.Record }).WriteAsync(new("Road"));
        Assert.Equal("Road", (await serde.ReadAsync(await serde.WriteAsync(new("Road")))).Street);
        Assert.Equal(
            ["Milena.Data.Integration.Tests.Serialization.Address"], (await _server.GetAsync("/subjects")).Texts);
    }

    [Fact]
    public async Task Records_without_a_known_schema_id_are_reported_and_skipped()
    {
        byte[] withUnknownId = [0, 0, 0, 99, 99, 1], withoutId = [1, 2, 3];
        await Client.SendAsync("strange", 1, withUnknownId);
        await Client.SendAsync("strange", 2, withoutId);
        await Client.SendAsync("strange", 3, new Address("Road"), _registry.Avro<Address>());
        await using var consumer = Client.CreateConsumer<int, Address>(
            ["strange"], group: null, values: _registry.Avro<Address>());
        Assert.Contains(
            "40403",
            (await Assert.ThrowsAsync<UnreadableRecordException>(async () => await consumer.NextAsync(_deadline)))
                .Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "id of a schema",
            (await Assert.ThrowsAsync<UnreadableRecordException>(async () => await consumer.NextAsync(_deadline)))
                .Message,
            StringComparison.Ordinal);
        Assert.Equal("Road", (await consumer.NextAsync(_deadline)).Value!.Street);
    }

    [Fact]
    public async Task A_registry_outage_does_not_skip_the_record()
    {
        await Client.SendAsync("waiting", 1, new Address("Road"), _registry.Avro<Address>());
        using var gate = new Gate();
        using var registry = new SchemaRegistryClient(_server.Url, new() { Handler = gate, Retries = 0 });
        await using var consumer = Client.CreateConsumer<int, Address>(
            ["waiting"], group: null, values: registry.Avro<Address>());
        Assert.Contains(
            "the cable",
            (await Assert.ThrowsAsync<RegistryException>(async () => await consumer.NextAsync(_deadline))).Message,
            StringComparison.Ordinal);
        gate.IsOpen = true;
        Assert.Equal("Road", (await consumer.NextAsync(_deadline)).Value!.Street);
    }

    [Fact]
    public async Task Hosted_consumers_deserialize_Avro_and_keep_tombstones_null()
    {
        await Client.SendAsync("hosted", 1, new Address("Road"), _registry.Avro<Address>());
        await Client.SendAsync<int, Address>("hosted", 1, null, _registry.Avro<Address>());
        var read = new List<Address?>();
        var done = new TaskCompletionSource();
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddMilenaClient(milena.Broker.BootstrapServers);
        builder.Services.AddMilenaConsumer<int, Address>(
            "hosted",
            group: "hosts",
            (record, _, _) =>
            {
                read.Add(record.Value);
                if (read.Count == 2)
                {
                    done.SetResult();
                }

                return Task.CompletedTask;
            },
            values: _registry.Avro<Address>());
        using var host = builder.Build();
        await host.StartAsync(_deadline);
        await done.Task.WaitAsync(_deadline);
        await host.StopAsync(_deadline);
        Assert.Equal([new Address("Road"), null], read);
    }

    [Theory]
    [InlineData("Avro")]
    [InlineData("Json")]
    public async Task AddMilenaSchemaRegistry_provides_the_default_serdes(string format)
    {
        var read = new TaskCompletionSource<(Duration?, Address?)>();
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.Configure<MilenaRegistryOptions>(options => options.Urls = _server.Url)
            .AddMilenaClient(milena.Broker.BootstrapServers)
            .AddMilenaSchemaRegistry(builder.Configuration.GetSection("Registry"))
            .AddMilenaConsumer<Duration, Address>(
                format, format, (record, _, _) => Task.FromResult(read.TrySetResult((record.Key, record.Value))));
        builder.Configuration.AddInMemoryCollection(
            [new("Registry:Format", format), new("Registry:Client:Retries", "1")]);
        using var host = builder.Build();
        await host.StartAsync(_deadline);
        await host.Services.GetRequiredService<IMilenaProducer>()
            .SendAsync(format, new Duration { Seconds = 3 }, new Address("Road"));
        Assert.Equal((new Duration { Seconds = 3 }, new Address("Road")), await read.Task.WaitAsync(_deadline));
        await host.StopAsync(_deadline);
        Assert.Equal(format, $"{(await _registry.GetVersionAsync($"{format}-value")).Schema.Format}");
        Assert.Equal(SchemaFormat.Protobuf, (await _registry.GetVersionAsync($"{format}-key")).Schema.Format);
    }

    [Theory]
    [InlineData("Urls", "no url", "Registry:Urls")]
    [InlineData("Client:Retrys", "1", "Retrys")]
    public async Task Invalid_registry_configuration_fails_host_startup(
        string name, string value, string named)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new($"Registry:{name}", value)]);
        builder.Services.AddMilenaSchemaRegistry(builder.Configuration.GetSection("Registry"));
        using var host = builder.Build();
        Assert.Contains(
            named,
            (await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync())).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_later_version_of_a_class_may_have_more_members_in_json()
    {
        await Client.SendAsync("json", 1, new First("Alice"), _registry.Json<First>());
        await Client.SendAsync("json", 1, new Second("Bob", "b@example.org"), _registry.Json<Second>());
        await using var consumer = Client.CreateConsumer<int, Second>(
            ["json"], group: null, values: _registry.Json<Second>());
        Assert.Equal(new Second("Alice"), (await consumer.NextAsync(_deadline)).Value);
        Assert.Equal("b@example.org", (await consumer.NextAsync(_deadline)).Value!.Email);
        Assert.Equal([1, 2], (await _server.GetAsync("/subjects/json-value/versions")).Numbers);
    }

    [Fact]
    public async Task Protobuf_imports_are_registered_as_references_and_message_indexes_are_written()
    {
        var purchase = new Purchase
        {
            Customer = "Alice",
            At = Timestamp.FromDateTime(DateTime.UnixEpoch),
            Total = new Money { Cents = 250 },
            Lines = { new Purchase.Types.Line { Article = "apple", Count = 2 } }
        };
        await Client.SendAsync("purchases", 1, purchase, _registry.Protobuf<Purchase>());
        await using var consumer = Client.CreateConsumer<int, Purchase>(
            ["purchases"], group: null, values: _registry.Protobuf<Purchase>());
        Assert.Equal(purchase, (await consumer.NextAsync(_deadline)).Value);

        var schema = (await _server.GetAsync("/subjects/purchases-value/versions/1")).Json;
        Assert.Equal(
            ("PROTOBUF", "money.proto"),
            ((string)schema["schemaType"]!, (string)schema["references"]![0]!["subject"]!));
        // The schema ID is followed by the message indexes: their count, then each index, all zigzag-encoded (doubled).
        // Purchase is [1], the file's second message. Line is [1, 0], the first message nested in Purchase.
        int[] id = [0, 0, 0, 0, (int)schema["id"]!];
        Assert.Equal(
            [.. id.Select(number => (byte)number), 2, 2],
            (await _registry.Protobuf<Purchase>().WriteAsync(purchase, "purchases"))[..7]);
        var line = purchase.Lines[0];
        var bytes = await _registry.Protobuf<Purchase.Types.Line>().WriteAsync(line, "purchases");
        Assert.Equal([4, 2, 0, .. line.ToByteArray()], bytes[5..]);
        Assert.Equal(0, (await _registry.Protobuf<Receipt>().WriteAsync(new Receipt(), "purchases"))[5]);
    }

    [Fact]
    public async Task An_explicit_schema_or_schema_id_overrides_the_derived_schema()
    {
        var schema = new SchemaDefinition(
            SchemaFormat.Avro,
            """{"type":"record","name":"Road","doc":"named by hand","fields":[{"name":"street","type":"string"}]}""");
        var bytes = await _registry.Avro<Address>(new() { Schema = schema, Subject = SubjectNames.TopicRecord })
            .WriteAsync(new("Main Road"), "roads");
        var registered = (await _server.GetAsync("/subjects/roads-Road/versions/1")).Json;
        Assert.Equal("named by hand", (string?)JsonNode.Parse((string)registered["schema"]!)!["doc"]);
        var byId = _registry.Avro<Address>(new() { SchemaId = (int)registered["id"]! });
        Assert.Equal(bytes, await byId.WriteAsync(new("Main Road"), "others"));
        Assert.Equal(new Address("Main Road"), await byId.ReadAsync(bytes));
    }

    public sealed record Person(string Name, int Age, string City);

    public sealed record First(string Name);

    public sealed record Second(string Name, string? Email = null);

    /// <summary>Fails every request to the registry unless <see cref="IsOpen"/> is set.</summary>
    private sealed class Gate : DelegatingHandler
    {
        public Gate() => InnerHandler = new SocketsHttpHandler();

        public bool IsOpen { get; set; }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (!IsOpen)
            {
                throw new HttpRequestException("the cable is cut");
            }

            return base.SendAsync(request, cancellationToken);
        }
    }
}
