using Milena.Connect.Api;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Connect.Runtime;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Hub;

public sealed class PreviewTests : IDisposable
{
    private const string Extract = "org.apache.kafka.connect.transforms.ExtractField$Value";

    private readonly string _file = Path.GetTempFileName();
    private readonly List<string> _reported = [];
    private readonly CapturedLogs _logs = new();

    public PreviewTests() => File.WriteAllLines(_file, ["a", "b", "c"]);

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task A_preview_shows_decoded_records_without_contacting_the_schema_registry()
    {
        await using var preview = CreateSourcePreview(
            ("value.converter", "io.confluent.connect.avro.AvroConverter"),
            ("value.converter.schema.registry.url", $"http://127.0.0.1:{FreePorts.One()}"),
            ("transforms", "h"), ("transforms.h.type", "HoistField$Value"), ("transforms.h.field", "letter"));

        Assert.Equal(
            [
                """{"topic":"letters","key":null,"value":{"letter":"a"}}""",
                """{"topic":"letters","key":null,"value":{"letter":"b"}}""",
            ],
            await ReadAsync(preview, 2));
        Assert.Empty(_reported);
    }

    [Fact]
    public async Task A_preview_reports_when_the_source_has_no_more_records()
    {
        Assert.Equal(3, (await ReadToEndAsync(() => CreateSourcePreview(), records => records.Count == 3)).Count);
        Assert.Contains("No further record", Assert.Single(_reported), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rejected_file_is_reported_with_its_name_and_line()
    {
        var folder = Directory.CreateTempSubdirectory("milena-preview-");
        try
        {
            await File.WriteAllTextAsync(Path.Combine(folder.FullName, "a.csv"), "id,n\n1,2\n3,4,5\n");
            await File.WriteAllTextAsync(Path.Combine(folder.FullName, "b.csv"), "id,n\n1,2\n");
            await using var preview = Preview(
                ("connector.class", "SpoolDirCsvSource"),
                ("input.path", folder.FullName),
                ("file.minimum.age.ms", "0"));

            Assert.Single(await ReadAsync(preview, 1));
            Assert.Contains(_reported, sentence => sentence.StartsWith("a.csv, line 3: ", StringComparison.Ordinal));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task A_record_error_names_the_failing_transform()
    {
        await using var preview = CreateSourcePreview(
            ("transforms", "x"), ("transforms.x.type", Extract), ("transforms.x.field", "price"));
        Assert.Contains(
            Extract,
            (await Assert.ThrowsAsync<ConnectException>(() => ReadAsync(preview, 10))).Message,
            StringComparison.Ordinal);

        var tolerant = () =>
            CreateSourcePreview(
                ("transforms", "x"),
                ("transforms.x.type", Extract),
                ("transforms.x.field", "price"),
                ("errors.tolerance", "all"));
        Assert.Empty(await ReadToEndAsync(tolerant, _ => CountOfRejected() == 3));
        Assert.Equal(3, CountOfRejected());
        Assert.Contains(
            _reported, sentence => sentence.StartsWith("3 records were dropped.", StringComparison.Ordinal));

        int CountOfRejected() => _reported.Count(sentence => sentence.Contains(Extract, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Error_tolerance_does_not_apply_to_errors_unrelated_to_the_record()
    {
        Throwing.Errors["previewed"] = new IOException("The lookup service is away.");
        await using var preview = Preview(
            ("connector.class", "FileStreamSource"),
            ("file", _file),
            ("topic", "previewed"),
            ("errors.tolerance", "all"),
            ("transforms", "x"),
            ("transforms.x.type", typeof(Throwing).FullName!));

        Assert.IsType<IOException>(
            (await Assert.ThrowsAsync<ConnectException>(() => ReadAsync(preview, 10))).InnerException);
    }

    [Fact]
    public async Task A_sink_preview_describes_the_connector_and_writes_nothing()
    {
        File.Delete(_file);
        await using var preview = Preview(
            ("connector.class", "FileStreamSink"), ("file", _file), ("topics", "letters,numbers"), ("name", "out"));

        Assert.Empty(await preview.FindProblemsAsync(default));
        Assert.Contains(
            preview.Describe(),
            line => line.Contains("letters, numbers", StringComparison.Ordinal)
                && line.Contains("connect-out", StringComparison.Ordinal));
        Assert.False(File.Exists(_file));
    }

    [Fact]
    public async Task Missing_and_invalid_settings_are_reported()
    {
        await using var preview = Preview(("connector.class", "FileStreamSource"), ("tasks.max", "none"));

        var problems = await preview.FindProblemsAsync(default);

        Assert.Contains(problems, problem => problem.Contains("\"topic\"", StringComparison.Ordinal));
        Assert.Contains(problems, problem => problem.Contains("tasks.max", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("[]")]
    [InlineData("{")]
    [InlineData("{}")]
    [InlineData("""{"name":"x","config":5}""")]
    [InlineData("""{"connector.class":"FileStreamSource","topic":["a"]}""")]
    public void A_malformed_configuration_is_rejected(string json) =>
        Assert.Throws<ConfigException>(() => Preview(json));

    private ConnectorPreview CreateSourcePreview(params (string Name, string Value)[] more) =>
        Preview([("connector.class", "FileStreamSource"), ("file", _file), ("topic", "letters"), .. more]);

    private ConnectorPreview Preview(params (string Name, string Value)[] settings) =>
        Preview(
            System.Text.Json.JsonSerializer.Serialize(
                settings.ToDictionary(setting => setting.Name, setting => setting.Value)));

    private ConnectorPreview Preview(string json) =>
        new(json, new PluginCatalog(
            typeof(Connectors.Files.FileStreamSourceConnector).Assembly,
            typeof(Throwing).Assembly), _reported.Add, _logs);

    /// <summary>
    /// Reads until no more records arrive. If a slow machine leaves the result incomplete, retries with twice the wait.
    /// </summary>
    private async Task<List<string>> ReadToEndAsync(Func<ConnectorPreview> open, Func<List<string>, bool> isComplete)
    {
        for (var duration = TimeSpan.FromSeconds(2); ; duration *= 2)
        {
            _reported.Clear();
            await using var preview = open();
            var records = await ReadAsync(preview, 10, duration);
            if (isComplete(records) || duration > Wait.Timeout)
            {
                return records;
            }
        }
    }

    private static async Task<List<string>> ReadAsync(ConnectorPreview preview, int count, TimeSpan? duration = null)
    {
        var records = new List<string>();
        await foreach (var record in preview.ReadAsync(count, duration ?? Wait.Timeout, default))
        {
            records.Add(record.ToString());
        }

        return records;
    }
}
