using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Commands;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class RecordCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task What_is_produced_is_consumed()
    {
        var topic = NewName("records");
        await Client.Admin.CreateTopicAsync(topic, partitions: 2);
        Assert.Equal(
            $"Wrote 1 record to '{topic}'.\n",
            (await RunAsync(
                "produce", topic, "--key", "alice", "--value", """{"total":5}""", "--value-format", "json", "--header",
                "source=test", "--partition", "1")).Succeeded());
        (await RunAsync("produce", topic, "--key", "bob", "--delete", "--partition", "0")).Succeeded();
        using var found = JsonDocument.Parse(
            (await RunAsync("consume", topic, "--from", "earliest", "--where", "total = 5", "--output", "json"))
                .Succeeded());
        Assert.Equal("""{"total":5}""", found.RootElement.GetProperty("value").GetRawText());
        Assert.Equal("""[{"name":"source","value":"test"}]""", found.RootElement.GetProperty("headers").GetRawText());
        Assert.EndsWith(
            "  0:0  bob  -\n",
            (await RunAsync("consume", topic, "--from", "earliest", "--key", "bob")).Succeeded(),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_read_that_ends_at_an_open_transaction_says_what_it_lacks()
    {
        var topic = NewName("committed");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        await using var producer = Client.CreateProducer(
            new() { TransactionalId = topic, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await Client.SendAsync(topic, "key", "plain");
        await using (await producer.BeginTransactionAsync())
        {
            await producer.SendAsync(topic, key: null, "aborted"u8.ToArray());
        }

        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, key: null, "open"u8.ToArray());
        await Client.SendAsync(topic, "key", "behind");

        var runs = await Task.WhenAll(
            ConsumeAsync("--from", "earliest"),
            ConsumeAsync("--last", "1"),
            ConsumeAsync("--from", "earliest", "--read-committed"));
        Assert.Equal([ExitCodes.Failure, ExitCodes.Failure, ExitCodes.Success], runs.Select(run => run.ExitCode));
        Assert.All(runs, run => Assert.Equal("plain\n", run.Output));
        Assert.All(runs, run => Assert.Contains("offsets 3 to 4 of partition 0", run.Errors, StringComparison.Ordinal));
        Assert.Equal(
            "plain\naborted\nopen\nbehind\n",
            (await ConsumeAsync("--from", "earliest", "--read-uncommitted")).Succeeded());
        Assert.Equal("plain\n", (await ConsumeAsync("--from", "earliest", "--where", "offset < 2")).Succeeded());

        var following = ConsumeAsync("--from", "earliest", "--follow", "--max", "3");
        await transaction.CommitAsync();
        Assert.Equal("plain\nopen\nbehind\n", (await following).Succeeded());

        Task<Run> ConsumeAsync(params string[] options) => RunAsync(["consume", topic, "--values-only", .. options]);
    }

    [Fact]
    public async Task Lines_of_a_file_become_records_and_the_last_ones_are_read_again()
    {
        var topic = NewName("lines");
        await Client.Admin.CreateTopicAsync(topic, partitions: 3);
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllLinesAsync(file, Enumerable.Range(0, 100).Select(i => $"key-{i}|value {i}"));
            Assert.Equal(
                $"Wrote 100 records to '{topic}'.\n",
                (await RunAsync("produce", topic, "--file", file, "--separator", "|")).Succeeded());
            Assert.Equal(100, (await RunAsync("consume", topic, "--from", "earliest", "--values-only")).Lines.Count);
            Assert.Equal(7, (await RunAsync("consume", topic, "--last", "7")).Lines.Count);
            await File.WriteAllLinesAsync(file, ["1", "2", "three"]);
            var mistaken = await RunAsync("produce", topic, "--file", file, "--value-format", "integer");
            Assert.Equal(
                (ExitCodes.Usage, "milena: Line 3: 'three' is no whole number of 64 bits. Nothing was written.\n"),
                (mistaken.ExitCode, mistaken.Errors));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task Headers_of_one_name_are_all_written()
    {
        var topic = NewName("headers");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        (await RunAsync("produce", topic, "--value", "x", "--header", "via=a", "--header", "via= b=c")).Succeeded();
        using var found = JsonDocument.Parse(
            (await RunAsync("consume", topic, "--from", "earliest", "--output", "json")).Succeeded());
        Assert.Equal(
            """[{"name":"via","value":"a"},{"name":"via","value":" b=c"}]""",
            found.RootElement.GetProperty("headers").GetRawText());
    }

    [Theory]
    [InlineData(
        "Line 2: There is no '|' between key and value. Nothing was written.",
        new byte[] { (byte)'a', (byte)'|', (byte)'b', (byte)'\n', (byte)'c' })]
    [InlineData(
        "is not in UTF-8. Name its character set with --charset.",
        new byte[] { (byte)'a', (byte)'|', (byte)'b', (byte)'\n', 0xff, (byte)'|' })]
    public async Task A_line_that_cannot_be_written_is_named_and_nothing_is_written(string message, byte[] content)
    {
        var topic = NewName("torn");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllBytesAsync(file, content);
            var run = await RunAsync("produce", topic, "--file", file, "--separator", "|");
            Assert.Equal(ExitCodes.Usage, run.ExitCode);
            Assert.Contains(message, run.Errors, StringComparison.Ordinal);
            Assert.Empty((await RunAsync("consume", topic, "--from", "earliest")).Lines);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task A_record_that_the_cluster_refuses_is_named_with_its_line()
    {
        var topic = NewName("small");
        await Client.Admin.CreateTopicAsync(
            topic, partitions: 1, configs: new Dictionary<string, string> { ["max.message.bytes"] = "1000" });
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllLinesAsync(file, ["one", "two", new string('x', 2000), "four"]);
            var rejected = await RunAsync("produce", topic, "--file", file);
            Assert.Equal(ExitCodes.Failure, rejected.ExitCode);
            Assert.StartsWith("milena: Line 3: ", rejected.Errors, StringComparison.Ordinal);
            Assert.Contains("max.message.bytes", rejected.Errors, StringComparison.Ordinal);
            Assert.Contains("2 records before it were written.", rejected.Errors, StringComparison.Ordinal);

            await File.WriteAllLinesAsync(file, [new string('x', 2_000_000)]);
            var tooLarge = await RunAsync("produce", topic, "--file", file);
            Assert.EndsWith(
                "Set max.request.size in a file, and name it with --config. Nothing was written.\n",
                tooLarge.Errors,
                StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task Values_that_are_no_text_stay_the_bytes_that_they_are()
    {
        var topic = NewName("bytes");
        await Client.SendAsync(topic, "key", new byte[] { 0xff, 0xfe, 0x00 });
        Assert.Equal(
            new byte[] { 0xff, 0xfe, 0x00, (byte)'\n' },
            (await RunAsync("consume", topic, "--from", "earliest", "--values-only")).Bytes);
        Assert.Equal(
            "fffe00\n",
            (await RunAsync("consume", topic, "--from", "earliest", "--values-only", "--value-format", "hex"))
                .Succeeded());
    }

    [Fact]
    public async Task Data_whose_schema_cannot_be_had_is_shown_as_bytes_with_the_reason()
    {
        var topic = NewName("orphans");
        await Client.SendAsync(topic, "key", new byte[] { 0, 0, 0, 0, 7, 2, (byte)'a' });
        await Client.SendAsync(topic, "key", new byte[] { 0, 0, 0, 0, 7, 2, (byte)'b' });

        // Bound and not listening: connections are refused, and no other process gets the port.
        using var unused = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        unused.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var run =
            await RunAsync("consume", topic, "--from", "earliest", "--registry", $"http://{unused.LocalEndPoint}");
        Assert.Equal((ExitCodes.Success, 2), (run.ExitCode, run.Lines.Count));
        Assert.StartsWith(
            "milena: The data seems to have schema 7, which cannot be read: ", run.Errors, StringComparison.Ordinal);
        Assert.Contains(
            "--registry", Assert.Single(run.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries)),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--where", "total > 1", ExitCodes.Failure)]
    [InlineData("--value", "total", ExitCodes.Failure)]
    [InlineData("--where", "key = 'other'", ExitCodes.Success)]
    [InlineData("--key", "other", ExitCodes.Success)]
    public async Task A_filter_that_needs_data_which_cannot_be_decoded_counts_it_and_fails(
        string option, string filter, int exitCode)
    {
        var topic = NewName("undecoded");
        await Client.SendAsync(topic, "key", new byte[] { 0, 0, 0, 0, 7, 2, (byte)'a' });
        await Client.SendAsync(topic, "other", """{"total":2}""");
        using var unused = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        unused.Bind(new IPEndPoint(IPAddress.Loopback, 0));

        var run = await RunAsync(
            "consume", topic, "--from", "earliest", option, filter, "--registry", $"http://{unused.LocalEndPoint}");

        Assert.Equal((exitCode, 1), (run.ExitCode, run.Lines.Count));
        Assert.Equal(
            exitCode == ExitCodes.Failure,
            run.Errors.Contains($"1 record was dropped: topic {topic}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Data_that_does_not_fit_its_schema_is_not_attributed_to_the_registry()
    {
        var topic = NewName("unfit");
        await Client.SendAsync(topic, "key", new byte[] { 0, 0, 0, 0, 7, 200 });
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var asked = ServeSchemaOnceAsync(listener);
        var run =
            await RunAsync("consume", topic, "--from", "earliest", "--registry", $"http://{listener.LocalEndpoint}");
        await asked;
        Assert.StartsWith("milena: The data does not fit schema 7", run.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("--registry", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_registry_is_found_and_logged_in_to_as_the_settings_say()
    {
        var topic = NewName("secured");
        var config = Path.GetTempFileName();
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        try
        {
            await File.WriteAllTextAsync(
                config, $"schema.registry.url=http://{listener.LocalEndpoint}\nbasic.auth.user.info=alice:secret\n");
            var asked = ServeSchemaOnceAsync(listener);
            (await RunAsync("produce", topic, "--value", "\"a\"", "--value-format", "schema", "--config", config))
                .Succeeded();
            Assert.Contains("Authorization: Basic YWxpY2U6c2VjcmV0", await asked);
            Assert.Equal(
                "00000000070261\n",
                (await RunAsync("consume", topic, "--from", "earliest", "--values-only", "--value-format", "hex"))
                    .Succeeded());
        }
        finally
        {
            File.Delete(config);
        }
    }

    [Theory]
    [InlineData("'soon' is no place to begin at", "--from", "soon")]
    [InlineData("--where: The condition ends where", "--where", "total >")]
    [InlineData("--last reads the end", "--last", "5", "--follow")]
    [InlineData("has no partition 9", "--from", "earliest", "--partition", "9")]
    public async Task Mistakes_are_named(string message, params string[] arguments)
    {
        await Client.SendAsync("mistaken", "key", "value");
        var run = await RunAsync(["consume", "mistaken", .. arguments]);
        Assert.Equal(ExitCodes.Usage, run.ExitCode);
        Assert.Contains(message, run.Errors, StringComparison.Ordinal);
    }

    /// <summary>Answers one request with the schema of id 7.</summary>
    /// <returns>The request line and the headers.</returns>
    private static async Task<IReadOnlyList<string>> ServeSchemaOnceAsync(TcpListener listener)
    {
        using var client = await listener.AcceptTcpClientAsync();
        await using var stream = client.GetStream();
        using var request = new StreamReader(stream, leaveOpen: true);
        var lines = new List<string>();
        while (await request.ReadLineAsync() is { Length: > 0 } line)
        {
            lines.Add(line);
        }

        const string schema = """{"subject":"any","version":1,"id":7,"schema":"\"string\""}""";
        await stream.WriteAsync(
            Encoding.ASCII.GetBytes(
                $"HTTP/1.1 200 OK\r\nContent-Length: {schema.Length}\r\nConnection: close\r\n\r\n{schema}"));
        return lines;
    }
}
