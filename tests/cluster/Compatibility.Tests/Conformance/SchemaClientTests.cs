using System.Collections.Concurrent;
using System.Net.Http.Json;
using System.Text.Json;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// A shared node with a schema registry, to which each client writes sample orders once in each format it supports.
/// </summary>
public sealed class OrdersOfEveryClient : IDisposable
{
    private readonly ConcurrentDictionary<string, Lazy<string[]>> _written = new();

    public OrdersOfEveryClient()
    {
        var registry = $"127.0.0.1:{FreePorts.One()}";
        Registry = $"http://{registry}";
        Node = SharedNode.Start(new NodeProcess(), "--registry-listen", registry);
    }

    public NodeProcess Node { get; }

    public string Registry { get; }

    /// <summary>Each topic that the client wrote, and the registry's response to an incompatible schema.</summary>
    public IEnumerable<(string Topic, string Response)> WrittenBy(string client) =>
        _written.GetOrAdd(
            client,
            name => new Lazy<string[]>(() => ClientPrograms.Run(name, "write-orders", Node.Address, Registry, name)))
            .Value
            .Select(line => line.Split(' ')).Select(words => (words[0], words[1]));

    public void Dispose() => Node.Dispose();
}

/// <summary>Clients of the schema registry in several languages, with schemas that evolve.</summary>
[Trait("Set", "Full")]
public sealed class SchemaClientTests(OrdersOfEveryClient orders) : IClassFixture<OrdersOfEveryClient>
{
    public static TheoryData<string> Clients => [.. ClientPrograms.WithSchemas];

    public static TheoryData<string, string> Pairs
    {
        get
        {
            var pairs = new TheoryData<string, string>();
            foreach (var writer in ClientPrograms.WithSchemas)
            {
                // Each pair starts a process, so outside nightly runs each writer is paired only with the next client.
                var all = ClientPrograms.WithSchemas;
                string[] readers = TestProfile.IsNightly ? all : [all[(Array.IndexOf(all, writer) + 1) % all.Length]];
                foreach (var reader in readers)
                {
                    pairs.Add(writer, reader);
                }
            }

            return pairs;
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Pairs))]
    public void Records_written_with_two_schema_versions_are_read_by_another_client(string writer, string reader)
    {
        string[] topics =
        [
            .. orders.WrittenBy(writer)
                .Select(written => written.Topic)
                .Where(topic => IsReadable(topic, writer, reader)),
        ];
        var expected = topics.SelectMany(topic => new[]
        {
            // An Avro reader fills in the default of a field that the writer did not know.
            $"{topic}\t1\té 1\t{(topic.EndsWith("-avro", StringComparison.Ordinal) ? "1" : "-")}",
            $"{topic}\t2\té 2\t5",
        });
        Assert.NotEmpty(topics);
        Assert.Equal(
            expected.Order(StringComparer.Ordinal),
            ClientPrograms.Run(reader, ["read-orders", orders.Node.Address, orders.Registry, .. topics])
                .Order(StringComparer.Ordinal));
    }

    [SkippableTheory]
    [MemberData(nameof(Clients))]
    public void Registering_an_incompatible_schema_fails_with_409(string client) =>
        Assert.All(orders.WrittenBy(client), written => Assert.Equal("409", written.Response));

    [SkippableTheory]
    [MemberData(nameof(Clients))]
    public async Task A_schema_registered_by_a_client_can_be_looked_up_by_its_text(string client)
    {
        using var http = new HttpClient();
        foreach (var (topic, _) in orders.WrittenBy(client))
        {
            var format = topic.Split('-')[^1];
            var extension = format switch { "avro" => "avsc", "protobuf" => "proto", _ => format };
            foreach (var version in new[] { 1, 2 })
            {
                var schema = await File.ReadAllTextAsync(
                    Path.Combine(
                        AppContext.BaseDirectory,
                        "Conformance",
                        "Programs",
                        "schemas",
                        $"order-{version}.{extension}"));
                var response = await http.PostAsJsonAsync(
                    $"{orders.Registry}/subjects/{topic}-value",
                    new { schema, schemaType = format.ToUpperInvariant() });
                var found = await response.Content.ReadFromJsonAsync<JsonElement>();
                Assert.True(response.IsSuccessStatusCode, $"{topic}, version {version}: {found}");
                Assert.Equal(version, found.GetProperty("version").GetInt32());
            }
        }
    }

    /// <summary>
    /// Confluent's .NET serializers support Protobuf only with generated classes. kafkajs omits the Protobuf message
    /// index when it writes, so only kafkajs can read those records.
    /// </summary>
    private static bool IsReadable(string topic, string writer, string reader)
    {
        if (!topic.EndsWith("-protobuf", StringComparison.Ordinal))
        {
            return true;
        }

        if (reader == "schemas-dotnet")
        {
            return false;
        }

        return writer != "schemas-kafkajs" || reader == writer;
    }
}
