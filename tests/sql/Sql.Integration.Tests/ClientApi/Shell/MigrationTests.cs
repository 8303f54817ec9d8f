using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Milena.Cli.Sql.Migrations;
using Milena.Commands;

namespace Milena.Sql.Integration.Tests.ClientApi.Shell;

public sealed partial class MigrationTests : IAsyncLifetime
{
    private static readonly string[] Columns =
    [
        "VERSION_KEY", "VERSION", "NAME", "STATE", "CHECKSUM", "STARTED_ON", "COMPLETED_ON", "PREVIOUS", "ERROR_REASON"
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-migrations-").FullName;
    private readonly ConcurrentDictionary<string, JsonElement> _history = new();
    private readonly ConcurrentQueue<string> _statements = new();
    private readonly StringWriter _output = new();
    private readonly StringWriter _errors = new();
    private FakeServer _server = null!;

    public async Task InitializeAsync()
    {
        _server = await FakeServer.StartAsync(RespondAsync);
        Assert.Equal(ExitCodes.Success, await RunAsync("new-project", _folder, _server.Address));
    }

    public async Task DisposeAsync()
    {
        await _server.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Migrations_run_once_and_in_order()
    {
        await CreateMigrationAsync("make widgets", "CREATE STREAM ${name};");
        await CreateMigrationAsync("more, and \"better\"", "CREATE STREAM b; -- last\n");
        Assert.Equal(
            ["V000001__make_widgets.sql", "V000002__more_and_better_.sql"],
            ListMigrationFiles().Select(Path.GetFileName));
        Assert.Equal(ExitCodes.Success, await RunAsync("apply", "--next", "--define", "other=b", "--define", "name=a"));
        Assert.Equal(["CREATE STREAM a;"], _statements);
        Assert.Equal(ExitCodes.Success, await RunAsync("apply"));
        Assert.Equal(ExitCodes.Success, await RunAsync("apply", "--all"));
        Assert.Equal(["CREATE STREAM a;", "CREATE STREAM b;"], _statements);
        Assert.Equal(
            "1 of <none>, 2 of 1",
            string.Join(
                ", ",
                new[] { "1", "2" }.Select(version => $"{version} of {_history[version].GetProperty("PREVIOUS")}")));
        Assert.Equal(ExitCodes.Success, await RunAsync("info"));
        Assert.Matches(
            "The server has version 2.*1 +. make widgets +. MIGRATED.*2 +. more and better +. MIGRATED",
            _output.ToString().ReplaceLineEndings(" "));
    }

    [Fact]
    public async Task A_server_without_a_history_has_no_version()
    {
        await CreateMigrationAsync("first", "CREATE STREAM a;");
        Assert.Equal(ExitCodes.Success, await RunAsync("info"));
        Assert.Matches(
            "The server has version <none>.*1 +. first +. PENDING", _output.ToString().ReplaceLineEndings(" "));
        Assert.Equal(ExitCodes.Success, await RunAsync("validate"));
    }

    [Fact]
    public async Task A_failed_migration_is_recorded_and_can_be_retried()
    {
        await CreateMigrationAsync("first", "CREATE STREAM a;");
        await CreateMigrationAsync("second", "CREATE broken;");
        Assert.Equal(ExitCodes.Failure, await RunAsync("apply"));
        Assert.Contains("broken means nothing", _errors.ToString(), StringComparison.Ordinal);
        Assert.Equal(
            ("ERROR", $"{ListMigrationFiles()[1]}, line 1: broken means nothing"),
            (_history["2"].GetProperty("STATE").GetString(), _history["2"].GetProperty("ERROR_REASON").GetString()));
        await File.WriteAllTextAsync(ListMigrationFiles()[1], "CREATE STREAM b;");
        Assert.Equal(ExitCodes.Success, await RunAsync("apply"));
        Assert.Equal(["CREATE STREAM a;", "CREATE STREAM b;"], _statements);
    }

    [Fact]
    public async Task Modifying_an_applied_migration_fails_validate_and_apply()
    {
        await CreateMigrationAsync("first", "CREATE STREAM a;");
        Assert.Equal(ExitCodes.Success, await RunAsync("apply"));
        Assert.Equal(ExitCodes.Success, await RunAsync("validate"));
        // MD5 of the file, as md5sum prints it and ksqlDB's tool writes it.
        Assert.Equal("5351504074de285c10ec44d15efd17b8", _history["1"].GetProperty("CHECKSUM").GetString());
        await File.AppendAllTextAsync(ListMigrationFiles()[0], " ");
        await CreateMigrationAsync("second", "CREATE STREAM b;");
        Assert.Equal(ExitCodes.Failure, await RunAsync("validate"));
        Assert.Equal(ExitCodes.Failure, await RunAsync("apply"));
        Assert.Contains("was changed after it ran", _errors.ToString(), StringComparison.Ordinal);
        Assert.Equal(["CREATE STREAM a;"], _statements);
    }

    [Fact]
    public async Task A_dry_run_prints_the_statements_without_running_them()
    {
        await CreateMigrationAsync("first", "CREATE STREAM a;");
        await File.WriteAllTextAsync(Path.Combine(_folder, "migrations", "notes.sql"), "");
        Assert.Equal(ExitCodes.Success, await RunAsync("apply", "--dry-run"));
        Assert.Contains("CREATE STREAM a;", _output.ToString(), StringComparison.Ordinal);
        Assert.Contains("notes.sql is left out", _errors.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain(_server.Requests, request => request.Body.Contains("CREATE", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Wrong_arguments_are_refused()
    {
        await CreateMigrationAsync("first", "");
        await Assert.ThrowsAsync<CommandException>(() => RunAsync("apply", "--next", "--until", "2"));
        await Assert.ThrowsAsync<CommandException>(() => RunAsync("apply", "--until", "two"));
        await Assert.ThrowsAsync<CommandException>(() => RunAsync("create", "again", "--version", "1"));
        await Assert.ThrowsAsync<CommandException>(() => RunAsync("leave"));
        await Assert.ThrowsAsync<CommandException>(() => RunAsync("new-project", _folder, _server.Address));
    }

    private Task<int> RunAsync(params string[] arguments) =>
        new SqlMigrationsCommand().RunAsync(
            arguments[0] == "new-project"
                ? arguments
                : ["--config-file", Path.Combine(_folder, "ksql-migrations.properties"), .. arguments],
            new Terminal(_output, _errors));

    private async Task CreateMigrationAsync(string description, string statements)
    {
        Assert.Equal(ExitCodes.Success, await RunAsync("create", description));
        await File.WriteAllTextAsync(ListMigrationFiles()[^1], statements);
    }

    private string[] ListMigrationFiles() =>
        [.. Directory.GetFiles(Path.Combine(_folder, "migrations"), "V*").Order(StringComparer.Ordinal)];

    /// <summary>Simulates a SQL server that stores its migration history in <see cref="_history"/>.</summary>
    private Task RespondAsync(HttpContext context, string body)
    {
        string response;
        switch (context.Request.Path)
        {
            case "/info":
                response = """{"KsqlServerInfo":{"version":"7.9.0","kafkaClusterId":"c","ksqlServiceId":"default_","serverStatus":"RUNNING"}}""";
                break;
            case "/query-stream" when !HasTable():
                context.Response.StatusCode = 400;
                response = """{"error_code":40001,"message":"MIGRATION_SCHEMA_VERSIONS does not exist."}""";
                break;
            case "/query-stream":
                var found = _history.TryGetValue(Key().Match(body).Groups[1].Value, out var row);
                response = JsonSerializer.Serialize(
                    new { queryId = "q", columnNames = Columns, columnTypes = Columns.Select(_ => "STRING") })
                    + (found
                        ? $"\n{JsonSerializer.Serialize(Columns.Select(column => row.GetProperty(column)))}\n"
                        : "\n");
                break;
            case "/inserts-stream":
                row = JsonDocument.Parse(body.Split('\n')[1]).RootElement;
                _history[row.GetProperty("VERSION_KEY").GetString()!] = row;
                response = """{"status":"ok","seq":0}""";
                break;
            default:
                response = Execute(JsonDocument.Parse(body).RootElement.GetProperty("ksql").GetString()!);
                context.Response.StatusCode = response[0] == '[' ? 200 : 400;
                break;
        }

        return context.Response.WriteAsync(response);
    }

    private bool HasTable() =>
        _server.Requests.Any(
            request => request.Body.Contains("CREATE TABLE `MIGRATION_SCHEMA_VERSIONS`", StringComparison.Ordinal));

    private string Execute(string statement)
    {
        if (statement.StartsWith("LIST TABLES", StringComparison.Ordinal))
        {
            return $$"""[{"@type":"tables","tables":[{{(HasTable() ? """{"name":"MIGRATION_SCHEMA_VERSIONS"}""" : "")}}]}]""";
        }

        if (statement.StartsWith("DESCRIBE", StringComparison.Ordinal))
        {
            return JsonSerializer.Serialize(
                new[]
                {
                    new
                    {
                        sourceDescription = new
                        {
                            fields = Columns.Select(name => new { name, schema = new { type = "STRING" } }),
                        },
                    },
                });
        }

        if (statement.Contains("broken", StringComparison.Ordinal))
        {
            return """{"error_code":40001,"message":"broken means nothing"}""";
        }

        if (!statement.Contains("MIGRATION_", StringComparison.Ordinal))
        {
            _statements.Enqueue(statement);
        }

        return """[{"@type":"currentStatus","commandStatus":{"status":"SUCCESS","message":"Done"},"commandSequenceNumber":1}]""";
    }

    [GeneratedRegex(@"version_key = '(\w+)'")]
    private static partial Regex Key();
}
