using System.Net;
using System.Net.WebSockets;
using System.Text;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>
/// Verifies that pages of other sites cannot use the user's browser to run statements or read topics on a local node.
/// </summary>
public sealed class CrossOriginTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string OtherSite = "http://shop.example";

    [Fact]
    public async Task They_read_no_topic_through_a_socket()
    {
        await using var sql = await SqlInTest.StartAsync(broker, nameof(They_read_no_topic_through_a_socket));
        using var socket = new ClientWebSocket();
        socket.Options.CollectHttpResponseDetails = true;
        socket.Options.SetRequestHeader("Origin", OtherSite);
        var request = Uri.EscapeDataString("""{"ksql":"PRINT orders FROM BEGINNING;"}""");
        await Assert.ThrowsAsync<WebSocketException>(
            () => socket.ConnectAsync(
                new Uri($"ws://{sql.Address.Authority}/ws/query?request={request}"), CancellationToken.None));
        Assert.Equal(HttpStatusCode.Forbidden, socket.HttpStatusCode);
    }

    [Theory]
    [InlineData(null, HttpStatusCode.OK)]
    [InlineData(OtherSite, HttpStatusCode.Forbidden)]
    [InlineData("null", HttpStatusCode.Forbidden)]
    public async Task They_run_no_statements(string? origin, HttpStatusCode status)
    {
        await using var sql = await SqlInTest.StartAsync(broker, nameof(They_run_no_statements));
        // Browsers send a body of this type to any site without a CORS preflight request.
        using var request = new HttpRequestMessage(HttpMethod.Post, "/ksql")
        {
            Content = new StringContent("""{"ksql":"SHOW STREAMS;"}""", Encoding.UTF8, "text/plain")
        };
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        using var response = await sql.Http.SendAsync(request);
        Assert.Equal(status, response.StatusCode);
    }
}
