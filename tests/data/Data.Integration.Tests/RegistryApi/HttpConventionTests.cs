using System.Text.Json.Nodes;
using Milena.Support;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>Scripts reuse responses as requests, load balancers send HEAD, and people read messages and logs.</summary>
public sealed class HttpConventionTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task Response_bodies_are_accepted_as_request_bodies()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.PutAsync("/config/users", new JsonObject { ["compatibility"] = "FULL", ["normalize"] = true });
        var config = (await registry.GetAsync("/config/users")).Json;
        Assert.Equal(200, (await registry.PutAsync("/config/others", config)).Status);
        Assert.Equal(config.ToJsonString(), (await registry.GetAsync("/config/others")).Text);

        await registry.RegisterAsync("users", Record("User", "id:int"));
        var version = (await registry.GetAsync("/subjects/users/versions/1")).Json;
        Assert.True(JsonNode.DeepEquals(version, (await registry.PostAsync("/subjects/users", version)).Json));
        Assert.True(
            (bool)(await registry.PostAsync("/compatibility/subjects/users/versions", version)).Json["is_compatible"]!);
        Assert.Equal(200, (await registry.PutAsync("/mode/others", new JsonObject { ["mode"] = "IMPORT" })).Status);
        Assert.Equal("""{"id":1}""", (await registry.PostAsync("/subjects/others/versions", version)).Text);
        Assert.Equal(
            200, (await registry.PutAsync("/mode/others", (await registry.GetAsync("/mode/others")).Json)).Status);
    }

    [Theory]
    [InlineData("/")]
    [InlineData("/subjects")]
    [InlineData("/schemas/ids/1")]
    [InlineData("/schemas/ids/9")]
    [InlineData("/contexts/.other/subjects")]
    public async Task Head_responds_as_get_without_a_body(string path)
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", Record("User", "id:int"));
        var uri = new Uri(path, UriKind.Relative);
        using var get = await registry.Http.GetAsync(uri);
        using var request = new HttpRequestMessage(HttpMethod.Head, uri);
        using var head = await registry.Http.SendAsync(request);
        Assert.Equal(
            (get.StatusCode, get.Content.Headers.ContentLength), (head.StatusCode, head.Content.Headers.ContentLength));
        Assert.Empty(await head.Content.ReadAsByteArrayAsync());
    }

    [Theory]
    [InlineData("""{"schema":{"type":"string"}}""", "'schema' must be a string")]
    [InlineData("""{"schema":"\"int\"","references":{}}""", "'references' must be an array")]
    [InlineData(
        """{"schema":"\"int\"","references":[{"name":"a","subject":"b","version":"c"}]}""",
        "'references[0].version' must be a whole number")]
    [InlineData("""{"schema":"\"int\"","references":[7]}""", "'references[0]' must be an object")]
    [InlineData("[]", "it must be an object")]
    [InlineData("{", "it is no valid JSON")]
    [InlineData("", "it is empty")]
    public async Task Malformed_body_errors_name_JSON_types_instead_of_dotnet_types(string body, string reason)
    {
        await using var registry = await StartAsync(milena.Broker);
        var message = (await registry.SendAsync(HttpMethod.Post, "/subjects/users/versions", body)).AssertError(400);
        Assert.Contains(reason, message, StringComparison.Ordinal);
        Assert.DoesNotContain("System.", message, StringComparison.Ordinal);
        Assert.DoesNotContain("Milena.", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Malformed_config_errors_name_the_expected_JSON_type()
    {
        await using var registry = await StartAsync(milena.Broker);
        Assert.Contains(
            "'normalize' must be true or false",
            (await registry.PutAsync("/config", new JsonObject { ["normalize"] = "x" })).AssertError(400),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deletions_settings_and_rejections_are_logged_in_a_line_each()
    {
        using var logs = new CapturedLogs();
        await using var registry = await StartAsync(milena.Broker, logs: logs);
        await registry.RegisterAsync("users", Record("User", "id:int"));
        await registry.PutAsync("/config/users", new JsonObject { ["compatibility"] = "NONE" });
        await registry.DeleteAsync("/subjects/users");
        (await registry.PutAsync("/config", new JsonObject { ["aliasForDeks"] = "x" })).AssertError(501);
        foreach (var line
            in new[]
            {
                "Changed the settings of users: {\"compatibility\":\"NONE\"}",
                "Deleted from subject users: versions 1",
                "refuses PUT /config with error 501"
            })
        {
            Assert.Single(logs.Messages, message => message.Contains(line, StringComparison.Ordinal));
        }
    }
}
