using Milena.Client;
using Milena.Model;
using Milena.SchemaRegistry;
using Milena.Schemas;
using Milena.Support;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class LocalRegistryTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly SchemaDefinition User = new(SchemaFormat.Avro, Record("User", "id:int"));
    private static readonly SchemaDefinition UserWithName =
        new(SchemaFormat.Avro, Record("User", "id:int", "name:string"));

    [Fact]
    public async Task The_in_process_API_and_the_HTTP_API_serve_the_same_schemas()
    {
        await using var registry = await StartAsync(milena.Broker);
        var registered = await registry.Schemas.RegisterAsync("users", User);
        Assert.Equal(
            (1, "users", 1, User.Text),
            (registered.Id, registered.Subject, registered.Version, registered.Schema.CanonicalText));
        Assert.Equal(User.Text, (await registry.GetAsync("/schemas/ids/1/schema")).Text);
        Assert.Equal(2, await registry.RegisterAsync("others", UserWithName.Text));
        Assert.Equal(UserWithName.Text, (await registry.Schemas.GetAsync(2)).Schema.CanonicalText);
        Assert.Equal(2, (await registry.Schemas.GetVersionAsync("others")).Id);
        Assert.Equal(1, (await registry.Schemas.FindAsync("users", User)).Version);
        Assert.Equal(registered.Schema, (await registry.Schemas.GetAsync(registered.Guid!.Value)).Schema);
        Assert.Equal(
            40901,
            (await Assert.ThrowsAsync<RegistryException>(
                async () => await registry.Schemas.RegisterAsync("users", UserWithName))).ErrorCode);
        Assert.Equal(
            40401,
            (await Assert.ThrowsAsync<RegistryException>(async () => await registry.Schemas.GetVersionAsync("nobody")))
                .ErrorCode);
        Assert.Equal(
            40403,
            (await Assert.ThrowsAsync<RegistryException>(async () => await registry.Schemas.GetAsync(99))).ErrorCode);
        Assert.Equal(
            40403,
            (await Assert.ThrowsAsync<RegistryException>(async () => await registry.Schemas.GetAsync(Guid.NewGuid())))
                .ErrorCode);
    }

    [Fact]
    public async Task A_cached_id_is_served_synchronously_without_allocating()
    {
        await using var registry = await StartAsync(milena.Broker);
        var guid = (await registry.Schemas.RegisterAsync("users", User)).Guid!.Value;
        await registry.Schemas.GetAsync(1);
        ValueTask<RegisteredSchema> byId = default, bySubject = default, byGuid = default;
        var allocatedBytes = Allocation.Of(() =>
        {
            byId = registry.Schemas.GetAsync(1);
            bySubject = registry.Schemas.GetAsync(1, "users");
            byGuid = registry.Schemas.GetAsync(guid);
        });
        Assert.Equal(0, allocatedBytes);
        Assert.True(
            byId.IsCompletedSuccessfully && bySubject.IsCompletedSuccessfully && byGuid.IsCompletedSuccessfully);
        Assert.Equal((await byId, await byId), (await bySubject, await byGuid));
    }

    [Fact]
    public async Task A_permanently_deleted_schema_is_not_served_from_the_cache()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.Schemas.RegisterAsync("users", User);
        await registry.Schemas.GetAsync(1);
        await registry.DeleteAsync("/subjects/users");
        Assert.Equal(User.Text, (await registry.Schemas.GetAsync(1)).Schema.CanonicalText);
        await registry.DeleteAsync("/subjects/users?permanent=true");
        Assert.Equal(
            40403,
            (await Assert.ThrowsAsync<RegistryException>(async () => await registry.Schemas.GetAsync(1))).ErrorCode);
    }

    [Fact]
    public async Task Without_a_server_the_topic_is_created_with_the_first_schema()
    {
        var topic = $"_schemas-{Guid.NewGuid():N}";
        await using var client = milena.Broker.CreateClient();
        await using var first = new LocalRegistry(WithoutTimeouts with { Topic = topic });
        await using var second = new LocalRegistry(WithoutTimeouts with { Topic = topic });
        var readBeforeOpen = first.GetVersionAsync("users").AsTask();
        first.Open(client);
        second.Open(client);
        Assert.Equal(40401, (await Assert.ThrowsAsync<RegistryException>(() => readBeforeOpen)).ErrorCode);
        Assert.Equal(
            40403, (await Assert.ThrowsAsync<RegistryException>(async () => await second.GetAsync(1))).ErrorCode);
        Assert.Equal(
            42201,
            (await Assert.ThrowsAsync<RegistryException>(
                async () =>
                    await second.RegisterAsync("users", new SchemaDefinition(SchemaFormat.Avro, "{}")))).ErrorCode);
        Assert.Equal(
            ErrorCode.UnknownTopicOrPartition,
            (await Assert.ThrowsAsync<ClientException>(() => client.Admin.DescribeTopicAsync(topic))).Code);

        var ids = await Task.WhenAll(
            first.RegisterAsync("users", User).AsTask(), second.RegisterAsync("people", UserWithName).AsTask());
        Assert.Equal([1, 2], ids.Select(schema => schema.Id).Order());
        Assert.Equal(ids[1].Id, (await first.GetVersionAsync("people")).Id);
        Assert.Equal(ids[0].Id, (await second.GetVersionAsync("users")).Id);
        await using var server = await StartAsync(milena.Broker, topic);
        Assert.Equal(["people", "users"], (await server.GetAsync("/subjects")).Texts);
    }
}
