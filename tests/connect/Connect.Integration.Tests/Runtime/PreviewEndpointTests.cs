using System.Net;
using Milena.Client;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class PreviewEndpointTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    private const string Source = "Milena.Connect.Integration.Tests.Runtime.Plugins.CountingSource";

    [Fact]
    public async Task The_first_records_of_a_source_are_shown_and_not_stored()
    {
        var response = await connect.DoAsync(
            "POST", $"/connector-plugins/{Source}/preview?count=3", """{"name":"tried","topic":"tried","count":100}""");
        var records = response.GetProperty("records").EnumerateArray().ToList();
        Assert.Equal(["tried", "tried", "tried"], records.Select(record => record.GetProperty("topic").GetString()!));
        Assert.DoesNotContain("tried", (await connect.Client.Admin.ListTopicsAsync()).Select(topic => topic.Name));
        Assert.Equal(HttpStatusCode.NotFound, (await connect.SendAsync("GET", "/connectors/tried")).Status);
    }

    [Theory]
    [InlineData("count=0", "{}", "from 1 to 100")]
    [InlineData("count=2", """{"name":"wrong"}""", "topic")]
    public async Task An_invalid_preview_request_is_rejected_with_a_reason(string query, string settings, string reason)
    {
        var (status, body) = await connect.SendAsync("POST", $"/connector-plugins/{Source}/preview?{query}", settings);
        Assert.Equal(HttpStatusCode.BadRequest, status);
        Assert.Contains(reason, body.GetProperty("message").GetString(), StringComparison.Ordinal);
    }
}
