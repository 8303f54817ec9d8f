using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Faults.Nodes;
using Milena.SchemaRegistry;
using Milena.Schemas;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Data.Integration.Tests.RegistryApi;

[Trait("Set", "Full")]
public sealed class RegistryFullDiskTests
{
    private const int MaxTries = 1000;
    private const int LargeSchemaFieldCount = 2000;

    private readonly FakeTimeProvider _time = new();

    [SkippableFact]
    public async Task A_full_disk_fails_the_registration_and_loses_no_earlier_schema()
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        using var disk = new SmallDisk(megabytes: 40);
        await using var cluster = new InProcessCluster(1);
        var address = $"127.0.0.1:{FreePorts.One()}";
        string[] settings =
            [
                "--data", $"{cluster.FolderOf(1)},{Path.Combine(disk.Folder, "data")}", "--listen", address, "--set",
                "milena.disk.reserve.bytes=0",
            ];
        using var logs = new CapturedLogs();
        await cluster.StartAsync(id: 1, logs: logs, more: settings);

        var registered = new List<RegisteredSchema>();
        string topic;
        await using (var client = MilenaClient.Connect(address))
        {
            await using var registry = await OpenOnDiskAsync(client, disk);
            topic = registry.Topic;
            disk.Fill(leaveKilobytes: 1 << 10);
            var diskFull = logs.WhenLoggedAsync("until a shortage ends");
            RegistryException? error = null;
            while (error is null && registered.Count < MaxTries)
            {
                try
                {
                    registered.Add(await RegisterOrTimeOutAsync(registry.Schemas, registered.Count, diskFull));
                }
                catch (RegistryException e)
                {
                    error = e;
                }
            }

            Assert.InRange(error!.ErrorCode, 50001, 50002);
            Assert.NotEmpty(registered);
            Assert.Equal(registered[^1].Schema, (await registry.Schemas.GetAsync(registered[^1].Id)).Schema);

            // Disposing the registry waits for its producer to send the last record, which needs free space.
            disk.Free();
        }
        await using var newClient = MilenaClient.Connect(address);
        await using var reopened = new LocalRegistry(RegistryInTest.WithoutTimeouts with { Topic = topic });
        reopened.Open(newClient);
        foreach (var schema in registered)
        {
            Assert.Equal(
                schema.Schema.CanonicalText, (await reopened.GetVersionAsync(schema.Subject!, 1)).Schema.CanonicalText);
        }

        // The failed registration may still have been written, in which case it used up one ID.
        Assert.InRange(
            (await reopened.RegisterAsync("after", CreateLargeSchema(MaxTries))).Id,
            registered[^1].Id + 1,
            registered[^1].Id + 2);
    }

    /// <summary>
    /// Registers a large schema. On a full disk the producer keeps retrying, so the clock is advanced until it times
    /// out.
    /// </summary>
    private async Task<RegisteredSchema> RegisterOrTimeOutAsync(LocalRegistry registry, int number, Task diskFull)
    {
        var registering = RegisterAsync();
        await Task.WhenAny(registering, diskFull);
        while (!registering.IsCompleted)
        {
            _time.Advance(Wait.Timeout);
            await Task.Yield();
        }

        return await registering;

        async Task<RegisteredSchema> RegisterAsync() =>
            await registry.RegisterAsync($"subject-{number}", CreateLargeSchema(number));
    }

    /// <summary>Opens registries on new topics until the node places one of the topics on the small disk.</summary>
    private async Task<OnDisk> OpenOnDiskAsync(MilenaClient client, SmallDisk disk)
    {
        for (var number = 1; ; number++)
        {
            var topic = $"_schemas-{number}";
            var registry =
                new LocalRegistry(new RegistryOptions { Topic = topic, Time = _time, WriteTimeout = Wait.Timeout });
            registry.Open(client);
            await registry.RegisterAsync("first", new SchemaDefinition(SchemaFormat.Avro, "\"int\""));
            if (Directory.Exists(Path.Combine(disk.Folder, "data", $"{topic}-0")))
            {
                return new OnDisk(registry, topic);
            }

            await registry.DisposeAsync();
        }
    }

    private static SchemaDefinition CreateLargeSchema(int number) =>
        new(
            SchemaFormat.Avro,
            RegistryInTest.Record(
                $"Large{number}",
                [.. Enumerable.Range(0, LargeSchemaFieldCount).Select(field => $"field{field}:string")]));

    private sealed record OnDisk(LocalRegistry Schemas, string Topic) : IAsyncDisposable
    {
        public ValueTask DisposeAsync() => Schemas.DisposeAsync();
    }
}
