using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Server;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Tests that a query from a file tells restored topics from those that were created again.</summary>
/// <remarks>Another log id stands for a copy with new offsets, and a fork for a copy that has kept them.</remarks>
[Trait("Set", "Full")]
public sealed class FileQueryTopicsTests(BrokerFixture broker) : IClassFixture<BrokerFixture>, IDisposable
{
    private const long ForkId = 2_000_000_000;

    private readonly string _file = Path.GetTempFileName();
    private readonly string _service = $"s{Guid.NewGuid():N}_";

    private AdminClient Admin => broker.Client.Admin;

    private string Input => $"{_service}parts";

    private string Output => $"{_service}counts";

    private SqlOptions Options => SqlInTest.Defaults with { QueriesFile = _file };

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task A_query_stops_if_its_input_and_its_result_were_created_again_and_the_result_has_a_row()
    {
        await RunFirstServerAsync();

        await RecreateAsync(Input);
        await RecreateAsync(Output);
        await WriteForeignRowAsync();

        Assert.Contains($"{Output} was created again", await StartAndGetErrorAsync(Options), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_query_continues_after_a_restore_that_gives_only_its_result_new_offsets()
    {
        await RunFirstServerAsync();

        await ForkAsync(Input);
        await ChangeLogIdAsync(Output);
        var options = Options with { AcceptedForkId = ForkId };
        await AssertCountsOnAsync(options);

        // The restore does not excuse later changes.
        await RecreateAsync(Output);
        await WriteForeignRowAsync();
        Assert.Contains($"{Output} was created again", await StartAndGetErrorAsync(options), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_query_stops_after_a_restore_that_has_left_out_its_result()
    {
        await RunFirstServerAsync();

        await ForkAsync(Input);
        await RecreateAsync(Output);

        var error = await StartAndGetErrorAsync(Options with { AcceptedForkId = ForkId });
        Assert.Contains($"{Output} was created again", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_query_continues_on_a_single_restored_topic_once_that_is_accepted()
    {
        await RunFirstServerAsync();

        var logId = await ChangeLogIdAsync(Output);

        Assert.Contains($"add {logId} to", await StartAndGetErrorAsync(Options), StringComparison.Ordinal);
        var settings = new Dictionary<string, string>(Options.Settings)
        {
            ["ksql.queries.file.accepted.topics"] = $"{Uuid.ToText(Guid.NewGuid())}, {logId}",
        };
        await AssertCountsOnAsync(SqlOptions.Of(settings) with
        {
            QueriesFile = _file,
            ResponseTimeout = Options.ResponseTimeout,
            NodeRequestTimeout = Options.NodeRequestTimeout,
        });
    }

    private async Task RunFirstServerAsync()
    {
        await File.WriteAllTextAsync(_file, $"""
            SET 'auto.offset.reset' = 'earliest';
            CREATE STREAM parts (colour STRING) WITH (KAFKA_TOPIC='{Input}', VALUE_FORMAT='JSON');
            CREATE TABLE counts WITH (KAFKA_TOPIC='{Output}') AS
              SELECT colour, COUNT(*) AS n FROM parts GROUP BY colour;
            """);
        foreach (var topic in new[] { Input, Output })
        {
            var history = new Dictionary<string, string> { ["milena.log.id"] = Uuid.ToText(Guid.NewGuid()) };
            await Admin.CreateTopicAsync(topic, 1, null, history);
        }

        await AddPartAsync(Options, """["RED",1]""");
    }

    private Task AssertCountsOnAsync(SqlOptions options) => AddPartAsync(options, """["RED",2]""");

    private async Task AddPartAsync(SqlOptions options, string expectedRow)
    {
        await using var sql = await SqlInTest.StartAsync(broker, _service, options);
        await sql.RunAsync("INSERT INTO parts VALUES ('RED');");
        await sql.WhenRowsAsync("SELECT * FROM counts;", expectedRow);
        await sql.WhenCommittedAsync();
    }

    private async Task<string> StartAndGetErrorAsync(SqlOptions options)
    {
        await using var sql = await SqlInTest.StartAsync(broker, _service, options);
        var node = await sql.NodeAsync();
        return await sql.WhenAsync(
            () => Task.FromResult(string.Concat(node.Failures.Values.Select(failure => failure.ErrorMessage))),
            errors => errors.Length > 0);
    }

    private async Task RecreateAsync(string topic)
    {
        await Admin.DeleteTopicAsync(topic);
        await Admin.EnsureTopicsAsync([new NewTopic(topic, 1)]);
    }

    private async Task WriteForeignRowAsync()
    {
        await using var writer = broker.CreateClient();
        await writer.SendAsync(Output, "BLUE", "{}");
    }

    private async Task<string> ChangeLogIdAsync(string topic)
    {
        var logId = Uuid.ToText(Guid.NewGuid());
        await Admin.AlterConfigAsync(ConfigResource.Topic(topic), "milena.log.id", logId);
        return logId;
    }

    private Task ForkAsync(string topic) => Admin.AlterConfigAsync(
        ConfigResource.Topic(topic), "milena.forks", string.Create(CultureInfo.InvariantCulture, $"{ForkId}:1"));
}
