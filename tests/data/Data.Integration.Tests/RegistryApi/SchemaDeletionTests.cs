using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class SchemaDeletionTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly string V1 = Record("User", "id:int");
    private static readonly string V2 = Record("User", """{"name":"id","type":"int","default":0}""");

    [Fact]
    public async Task A_version_must_be_soft_deleted_before_it_is_permanently_deleted()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", V1);
        await registry.RegisterAsync("users", V2);
        (await registry.DeleteAsync("/subjects/users/versions/1?permanent=true")).AssertError(40407);
        Assert.Equal("1", (await registry.DeleteAsync("/subjects/users/versions/1")).Text);
        (await registry.DeleteAsync("/subjects/users/versions/1")).AssertError(40406);
        (await registry.GetAsync("/subjects/users/versions/1")).AssertError(40402);
        Assert.Equal(V1, (await registry.GetAsync("/subjects/users/versions/1/schema?deleted=true")).Text);
        Assert.Equal(V1, (await registry.GetAsync("/schemas/ids/1/schema")).Text);
        Assert.Equal([2], (await registry.GetAsync("/subjects/users/versions")).Numbers);
        Assert.Equal([1, 2], (await registry.GetAsync("/subjects/users/versions?deleted=true")).Numbers);
        Assert.Equal([1], (await registry.GetAsync("/subjects/users/versions?deletedOnly=true")).Numbers);

        Assert.Equal("1", (await registry.DeleteAsync("/subjects/users/versions/1?permanent=true")).Text);
        (await registry.GetAsync("/schemas/ids/1")).AssertError(40403);
        (await registry.DeleteAsync("/subjects/users/versions/1")).AssertError(40402);
    }

    [Fact]
    public async Task A_subject_must_be_soft_deleted_before_it_is_permanently_deleted()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", V1);
        await registry.RegisterAsync("users", V2);
        (await registry.DeleteAsync("/subjects/nobody")).AssertError(40401);
        (await registry.DeleteAsync("/subjects/users?permanent=true")).AssertError(40405);
        Assert.Equal([1, 2], (await registry.DeleteAsync("/subjects/users")).Numbers);
        (await registry.DeleteAsync("/subjects/users")).AssertError(40404);
        Assert.Equal("[]", (await registry.GetAsync("/subjects")).Text);
        Assert.Equal(["users"], (await registry.GetAsync("/subjects?deleted=true")).Texts);
        Assert.Equal([1, 2], (await registry.DeleteAsync("/subjects/users?permanent=true")).Numbers);
        (await registry.DeleteAsync("/subjects/users?permanent=true")).AssertError(40401);
    }

    [Fact]
    public async Task A_soft_deleted_schema_registered_again_keeps_its_id_and_gets_the_next_version()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", V1);
        await registry.RegisterAsync("users", V2);
        await registry.DeleteAsync("/subjects/users");
        Assert.Equal(1, await registry.RegisterAsync("users", V1));
        Assert.Equal([3], (await registry.GetAsync("/subjects/users/versions")).Numbers);
    }

    [Fact]
    public async Task A_permanently_deleted_id_is_not_reused_even_after_a_restart()
    {
        string topic;
        await using (var registry = await StartAsync(milena.Broker))
        {
            topic = registry.Topic;
            await registry.RegisterAsync("users", V1);
            await registry.DeleteAsync("/subjects/users");
            await registry.DeleteAsync("/subjects/users?permanent=true");
            Assert.Equal(2, await registry.RegisterAsync("users", V2));
            await registry.DeleteAsync("/subjects/users");
            await registry.DeleteAsync("/subjects/users?permanent=true");
        }

        await using var restarted = await StartAsync(milena.Broker, topic);
        Assert.Equal(3, await restarted.RegisterAsync("users", V1));
        Assert.Equal([1], (await restarted.GetAsync("/subjects/users/versions")).Numbers);
    }
}
