using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Milena.WebConsole.Hosting;

namespace Milena.Operations.Tests.WebConsole;

public sealed class GuardHandlerTests
{
    [Theory]
    [InlineData("ksql", "SHOW TimeZone;", true)]
    [InlineData("query-stream", "SELECT ';'::text;", true)]
    [InlineData("ksql", "UPDATE t SET n = 1;", false)]
    [InlineData("ksql", "SET application_name = $$'$$; DROP TABLE t; --';", false)]
    [InlineData("ksql", @"SET application_name = E'\''; DROP TABLE t; --';", false)]
    [InlineData("query-stream", "/* /* */ SELECT */ INSERT INTO t VALUES (1) RETURNING 1;", false)]
    public async Task A_read_only_console_passes_no_change_in_the_dialect_of_PostgreSQL(
        string path, string statement, bool isPassed)
    {
        using var http = new HttpClient(new ReadOnlyHandler(new AcceptingServer()));
        var body = new JsonObject
        {
            ["ksql"] = statement,
            ["streamsProperties"] = new JsonObject { ["MILENA.dialect"] = "postgres" },
        };

        using var response = await http.PostAsJsonAsync($"http://sql.invalid/{path}", body);

        Assert.Equal(isPassed ? HttpStatusCode.OK : HttpStatusCode.Forbidden, response.StatusCode);
    }

    private sealed class AcceptingServer : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK));
    }
}
