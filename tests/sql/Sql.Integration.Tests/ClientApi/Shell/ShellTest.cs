using Microsoft.AspNetCore.Http;
using Milena.Cli.Sql;
using Milena.Client;
using Milena.Commands;

namespace Milena.Sql.Integration.Tests.ClientApi.Shell;

/// <summary>A session of the shell with a fake server that has fixed responses.</summary>
public abstract class ShellTest : IAsyncLifetime
{
    /// <summary>A query result in which one value has an ANSI escape sequence and a right-to-left override.</summary>
    private const string Rows = """
        {"queryId":"q1","columnNames":["ID","WEIGHT_G","COLOUR"],"columnTypes":["STRING","BIGINT","STRING"]}
        ["a",120,"RED"]
        ["日本",5,"\u001b[2J\n\"x\", \u202e\u0085"]
        ["c",null,null]
        """;

    private readonly StringWriter _output = new();
    private readonly StringWriter _errors = new();

    private protected FakeServer Server { get; private set; } = null!;

    /// <summary>Returns and clears the captured output, with line endings normalized to LF.</summary>
    private protected string Output => TakeText(_output);

    private protected string Errors => TakeText(_errors);

    public async Task InitializeAsync() => Server = await FakeServer.StartAsync((context, body) =>
    {
        var (status, response) = Respond(context.Request.Path, body);
        context.Response.StatusCode = status;
        return context.Response.WriteAsync(response);
    });

    public async Task DisposeAsync() => await Server.DisposeAsync();

    private protected Task<int> RunAsync(params string[] arguments) =>
        new SqlCommand().RunAsync(["--server", Server.Address, .. arguments], new Terminal(_output, _errors));

    /// <summary>Runs statements as on a terminal of this width.</summary>
    private protected async Task TypeAsync(string statements, int width = 80)
    {
        using var screen = new Screen(new Terminal(_output, _errors), () => width);
        using var shell = new SqlShell(Server.Address, screen);
        await shell.RunAsync(new StringReader(statements), null, CancellationToken.None);
    }

    private static string TakeText(StringWriter writer)
    {
        var text = writer.ToString().ReplaceLineEndings("\n");
        writer.GetStringBuilder().Clear();
        return text;
    }

    private static (int Status, string Response) Respond(string path, string body) => path switch
    {
        "/info" => (200,
            """{"KsqlServerInfo":{"version":"7.9.0","kafkaClusterId":"c","ksqlServiceId":"default_","serverStatus":"RUNNING"}}"""),
        "/is_valid_property/auto.offset.reset" => (200, "true"),
        "/query" when body.Contains("PRINT", StringComparison.Ordinal) => (200, "key: \u001b[31m, value: 1\n"),
        "/query-stream" when !body.Contains("nothing", StringComparison.Ordinal) => (200, Rows),
        "/ksql" when body.Contains("LIST STREAMS", StringComparison.OrdinalIgnoreCase) =>
            (200,
                """[{"@type":"streams","streams":[{"name":"WIDGETS","topic":"widgets","keyFormat":"KAFKA","valueFormat":"JSON","isWindowed":false},{"name":"my widgets","topic":"w","keyFormat":"KAFKA","valueFormat":"AVRO","isWindowed":false}]}]"""),
        "/ksql" when body.Contains("LIST TABLES", StringComparison.OrdinalIgnoreCase) =>
            (200, """[{"@type":"tables","tables":[]}]"""),
        "/ksql" when body.Contains("LIST FUNCTIONS", StringComparison.OrdinalIgnoreCase) =>
            (200, """[{"@type":"function_names","functions":[{"name":"WEEKS","category":"TIME","type":"SCALAR"}]}]"""),
        "/ksql" when body.Contains("DESCRIBE", StringComparison.OrdinalIgnoreCase) =>
            (200,
                """[{"@type":"sourceDescription","sourceDescription":{"name":"WIDGETS","type":"STREAM","extended":false,"fields":[{"name":"ID","schema":{"type":"STRING"},"type":"KEY"},{"name":"WEIGHT_G","schema":{"type":"BIGINT"}}]}}]"""),
        "/ksql" when body.Contains("CREATE", StringComparison.Ordinal) =>
            (200,
                """[{"@type":"currentStatus","commandStatus":{"status":"SUCCESS","message":"Stream created"},"commandSequenceNumber":3,"warnings":[{"message":"The topic is empty"}]}]"""),
        _ => (400, """{"@type":"statement_error","error_code":40001,"message":"line 1:1: \u001b[2J means nothing"}"""),
    };
}
