using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Connect.Modules;
using Milena.Operations.Tests.Mirrors.Failover.Applications;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Sql.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

/// <summary>Moves a filter, an aggregation and a view, which have read the numbers 1 and 2, to a second site.</summary>
[Trait("Set", "Full")]
public sealed class MirrorFailoverCommandTests : IAsyncLifetime
{
    private const string Mirror = "first";

    private readonly MilenaSite _source = new([ConnectModule.Port, SqlModule.Port]);
    private readonly MilenaSite _target = new([ConnectModule.Port, SqlModule.Port]);
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-failover-");

    [Fact]
    public async Task One_command_starts_the_queries_and_the_connectors_that_ran_and_can_be_repeated()
    {
        await StartSitesAsync();
        await CreateSinkAsync("busy", "RUNNING");
        await CreateSinkAsync("idle", "STOPPED");
        await ExecuteAsync(_source, "INSERT INTO big WITH (QUERY_ID='IDLE') SELECT n FROM numbers WHERE n < 0;");
        await ExecuteAsync(_source, "PAUSE IDLE;");
        await StartMirrorAsync();
        await _source.KillAsync();
        Assert.Contains("Would cut over", await RunAsync("failover", "--dry-run"), StringComparison.Ordinal);
        var early = await Assert.ThrowsAnyAsync<Exception>(() => ExecuteAsync(_target, "RESUME ALL;"));
        Assert.Contains("Cut over its topic first", early.Message, StringComparison.Ordinal);

        var output = await RunAsync("failover");

        Assert.Contains("connector busy: It is started.", output, StringComparison.Ordinal);
        Assert.Contains("query IDLE: It was paused at the source", output, StringComparison.Ordinal);
        Assert.Contains("connector idle: It did not run at the source", output, StringComparison.Ordinal);
        await AssertQueriesContinueAsync(_target, number: 4, total: 7);
        var file = Path.Combine(_folder.FullName, "busy");
        await Wait.UntilAsync(async () => File.Exists(file) && (await File.ReadAllTextAsync(file)).Contains('4'));
        await ExecuteAsync(_target, "RESUME IDLE;");
        Assert.DoesNotMatch("connector|query", await RunAsync("failover"));
        await _target.SendAsync(ConnectModule.Port, HttpMethod.Put, "connectors/idle/resume");
    }

    [SkippableFact]
    public async Task Cutovers_and_a_failback_keep_totals_whose_records_are_gone()
    {
        Skip.IfNot(TestProfile.IsNightly, "The tests of the SQL server copy a state without two nodes.");
        await StartSitesAsync();
        await StartMirrorAsync();
        await ExecuteAsync(_source, "PAUSE ALL;");

        await RunAsync("switch", "numbers");
        await _target.Admin.DeleteRecordsAsync(new("numbers", 0), before: 2);
        await RunAsync("switch", "--all");

        await AssertQueriesContinueAsync(_target, number: 4, total: 7);

        await ExecuteAsync(_target, "PAUSE ALL;");
        await RunAsync("back", "--all", "--finish", "--wait", "3m");
        await _source.Admin.DeleteRecordsAsync(new("numbers", 0), before: 3);
        await ExecuteAsync(_source, "RESUME ALL;");
        await AssertQueriesContinueAsync(_source, number: 8, total: 15);

        await ExecuteAsync(_source, "PAUSE ALL;");
        await RunAsync("switch", "--all");
        await AssertQueriesContinueAsync(_target, number: 16, total: 31);
        await using var client = _target.Connect();
        await using var consumer = client.CreateConsumer<string, string>(
            ["BIG"], group: null, new ConsumerOptions { ReadCommitted = true });
        var results = await consumer.Take(3).ToListAsync(Wait.Token());
        Assert.Equal([4, 8, 16], results.Select(record => (int)JsonNode.Parse(record.Value!)!["N"]!));
    }

    [SkippableFact]
    public async Task Results_take_writes_again_if_the_failback_of_their_input_is_refused()
    {
        Skip.IfNot(TestProfile.IsNightly, "It runs nightly.");
        await StartSitesAsync();
        await StartMirrorAsync();
        await ExecuteAsync(_source, "PAUSE ALL;");
        await RunAsync("switch", "--all");
        await AssertQueriesContinueAsync(_target, number: 4, total: 7);
        await ExecuteAsync(_target, "PAUSE ALL;");
        await Wait.UntilAsync(
            () => _target.Admin.ListGroupsAsync(),
            groups => groups.All(group => group.State == "Empty" || group.ProtocolType != "consumer"));
        await ExecuteAsync(_source, "INSERT INTO numbers VALUES (0, 100);");

        var run = await Run.OfAsync(
            ["mirror", "back", Mirror, "--all", "--finish", "--wait", "3m", "--server", _target.Address]);

        Assert.Contains("has read records of numbers that do not flow back", run.Errors, StringComparison.Ordinal);
        await ExecuteAsync(_target, "RESUME ALL;");
        await AssertQueriesContinueAsync(_target, number: 8, total: 15);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _target.DisposeAsync();
        await _source.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private static async Task ExecuteAsync(Site site, string statements)
    {
        using var sql = new SqlClient($"{site.UrlOf(SqlModule.Port)}");
        await sql.ExecuteAsync(statements);
    }

    private static async Task WhenResultIsAsync(Site site, string topic, int expected)
    {
        await using var client = site.Connect();
        await using var consumer = client.CreateConsumer<byte[], string>(
            [topic], group: null, new ConsumerOptions { ReadCommitted = true });
        var results = consumer.Where(record => record.HasValue)
            .Select(record => (int?)JsonNode.Parse(record.Value!)!["N"]);
        Assert.Equal(expected, await results.FirstAsync(result => result >= expected, Wait.Token()));
    }

    private static async Task AssertQueriesContinueAsync(Site site, int number, int total)
    {
        await ExecuteAsync(site, $"INSERT INTO numbers VALUES (0, {number});");
        await WhenResultIsAsync(site, "BIG", number);
        await WhenResultIsAsync(site, "SUMS", total);
        await WhenResultIsAsync(site, "TOTAL", total);
    }

    private async Task StartSitesAsync()
    {
        await Task.WhenAll(_source.StartAsync(), _target.StartAsync());
        await ExecuteAsync(_target, "SHOW STREAMS;");
        await ExecuteAsync(_source, """
            CREATE STREAM numbers (k INT, n INT) WITH (KAFKA_TOPIC='numbers', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM big AS SELECT n FROM numbers WHERE n > 2;
            CREATE TABLE sums AS SELECT k, SUM(n) AS n FROM numbers GROUP BY k;
            CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS n FROM numbers;
            INSERT INTO numbers VALUES (0, 1);
            INSERT INTO numbers VALUES (0, 2);
            """);
        await WhenResultIsAsync(_source, "SUMS", 3);
        await WhenResultIsAsync(_source, "TOTAL", 3);
    }

    private async Task StartMirrorAsync()
    {
        await RunAsync(
            "start", "--from", _source.Address, "--topics", "numbers,BIG,SUMS,TOTAL", "--groups", "*",
            "--sql", _source.SqlServiceId, "--connectors", $"{_source.UrlOf(ConnectModule.Port)}");
        var firstStatus = await Wait.UntilAsync(
            async () => (await Run.OfAsync(["mirror", "status", Mirror, "--server", _target.Address])).Output,
            status => status.Contains("The query", StringComparison.Ordinal));
        Assert.DoesNotContain("has not got", firstStatus, StringComparison.Ordinal);
        await _target.RunRoundAsync(Mirror);
        await WhenResultIsAsync(_target, "numbers", 2);
        await WhenResultIsAsync(_target, "SUMS", 3);
        await _target.RunRoundAsync(Mirror);
    }

    private async Task CreateSinkAsync(string name, string state)
    {
        var settings = new JsonObject
        {
            ["connector.class"] = "FileStreamSink",
            ["file"] = Path.Combine(_folder.FullName, name),
            ["topics"] = "numbers",
            ["value.converter"] = "org.apache.kafka.connect.storage.StringConverter",
        };
        var connector = new JsonObject { ["name"] = name, ["config"] = settings, ["initial_state"] = state };
        await _source.SendAsync(ConnectModule.Port, HttpMethod.Post, "connectors", connector);
        await Wait.UntilAsync(
            () => _source.SendAsync(ConnectModule.Port, HttpMethod.Get, "connectors?expand=status"),
            listed => (string?)listed?[name]?["status"]?["connector"]?["state"] == state);
    }

    private async Task<string> RunAsync(string command, params string[] arguments) =>
        (await Run.OfAsync(["mirror", command, Mirror, .. arguments, "--server", _target.Address])).Succeeded();
}
