using Milena.Client;
using Milena.Commands;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Operations.Records.Masking;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class KeyCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task An_append_with_a_wrong_expected_version_fails_and_prints_the_actual_version()
    {
        var topic = await CreateIndexedTopicAsync();
        Assert.Equal("-1\n", (await RunAsync("key", "version", topic, "a")).Succeeded());
        for (var i = 0; i < 2; i++)
        {
            var first = await RunAsync(
                "key", "append", topic, "a", "--expect", "-1", "--value", "x", "--value", "y", "--id", "first");
            Assert.Equal("Appended. The new version is 1.\n", first.Succeeded());
        }

        var conflict = await RunAsync("key", "append", topic, "a", "--expect", "none", "--value", "z");
        Assert.Equal((ExitCodes.Failure, ""), (conflict.ExitCode, conflict.Output));
        Assert.StartsWith("milena: The key has version 1 ", conflict.Errors, StringComparison.Ordinal);
        conflict = await RunAsync("key", "append", topic, "a", "--expect", "0", "--delete", "--output", "json");
        Assert.Equal((ExitCodes.Failure, "{\"conflict\":true,\"version\":1}\n"), (conflict.ExitCode, conflict.Output));

        (await RunAsync("key", "append", topic, "a", "--expect", "1", "--delete")).Succeeded();
        Assert.Equal(["x", "y"], (await RunAsync("key", "read", topic, "a", "--values-only")).Lines);
        Assert.EndsWith(
            ":2  a  -",
            Assert.Single((await RunAsync("key", "read", topic, "a", "--latest")).Lines),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_version_with_its_log_does_not_match_in_a_recreated_topic()
    {
        var topic = await CreateIndexedTopicAsync();
        (await AppendAsync("none")).Succeeded();
        var old = await ReadVersionAsync();
        await Client.Admin.DeleteTopicAsync(topic);
        await CreateIndexedTopicAsync(topic);
        var appended = (await AppendAsync("none", "--with-log")).Succeeded();

        var conflict = await AppendAsync(old);

        Assert.Equal(ExitCodes.Failure, conflict.ExitCode);
        Assert.Contains("created again since version 0", conflict.Errors, StringComparison.Ordinal);
        var current = await ReadVersionAsync();
        Assert.Equal($"Appended. The new version is {current}.\n", appended);
        Assert.Equal("Appended. The new version is 1.\n", (await AppendAsync(current)).Succeeded());

        Task<Run> AppendAsync(string expected, params string[] options) =>
            RunAsync(["key", "append", topic, "a", "--expect", expected, "--value", "x", .. options]);

        async Task<string> ReadVersionAsync() =>
            (await RunAsync("key", "version", topic, "a", "--with-log")).Succeeded().TrimEnd();
    }

    [Theory]
    [InlineData("text", "")]
    [InlineData("text", "Zoë")]
    [InlineData("integer", "42")]
    [InlineData("hex", "ff00")]
    public async Task A_key_that_was_produced_is_found_in_its_format(string format, string key)
    {
        var topic = await CreateIndexedTopicAsync();
        (await RunAsync("produce", topic, "--key", key, "--key-format", format, "--value", "x")).Succeeded();
        (await RunAsync("key", "append", topic, key, "--key-format", format, "--expect", "0", "--value", "y"))
            .Succeeded();
        Assert.Equal(
            "x\ny\n", (await RunAsync("key", "read", topic, key, "--key-format", format, "--values-only")).Succeeded());
    }

    [Fact]
    public async Task The_lines_of_a_file_are_appended_atomically_and_read_in_pages()
    {
        var topic = await CreateIndexedTopicAsync();
        var file = Path.GetTempFileName();
        try
        {
            var lines = Enumerable.Range(0, 10_001).Select(i => $"{i}").ToArray();
            Assert.StartsWith(
                "milena: Line 3: 'x' is no whole number",
                (await AppendAsync(["1", "", "x"])).Errors,
                StringComparison.Ordinal);
            Assert.Contains("at most 10000 records", (await AppendAsync(lines)).Errors, StringComparison.Ordinal);
            Assert.Equal(ExitCodes.Usage, (await AppendAsync([])).ExitCode);
            (await AppendAsync(lines[..2500])).Succeeded();
            Assert.Equal(lines[7..2500], await ReadAsync("--from", "7"));
            Assert.Equal(lines[..1001], await ReadAsync("--max", "1001"));
        }
        finally
        {
            File.Delete(file);
        }

        async Task<Run> AppendAsync(string[] lines)
        {
            await File.WriteAllLinesAsync(file, lines);
            return await RunAsync(
                "key", "append", topic, "a", "--expect", "none", "--file", file, "--value-format", "integer");
        }

        async Task<IReadOnlyList<string>> ReadAsync(params string[] options) =>
            (await RunAsync(["key", "read", topic, "a", "--values-only", "--value-format", "integer", .. options]))
                .Lines;
    }

    [Theory]
    [InlineData("append", "--value", "x")]
    [InlineData("append", "--value", "x", "--expect", "-2")]
    [InlineData("append", "--value", "x", "--expect", "")]
    [InlineData("append", "--value", "x", "--expect", "0@log")]
    [InlineData("append", "--value", "x", "--expect", "any", "--delete")]
    [InlineData("append", "--value", "x", "--expect", "any", "--id", "")]
    [InlineData("read", "--latest", "--from", "1")]
    [InlineData("read", "--key-format", "integer")]
    public async Task Wrong_arguments_are_refused(string command, params string[] options) =>
        Assert.Equal(ExitCodes.Usage, (await RunAsync(["key", command, "never-asked-for", "a", .. options])).ExitCode);

    [Fact]
    public async Task A_lookup_masks_values_and_refuses_a_masked_key()
    {
        var topic = await CreateIndexedTopicAsync();
        await Client.SendAsync(topic, "a", """{"email":"secret"}""");
        var key = "a"u8.ToArray();
        var page = await KeysWith("email").ReadAsync(new RecordQuery(topic), key, fromVersion: null);
        Assert.Equal("""{"email":"•••"}""", Assert.Single(page.Records).Value!.Text);

        await Assert.ThrowsAsync<ClientException>(() => KeysWith("key").ReadAsync(new RecordQuery(topic), key, 0));
        await Assert.ThrowsAsync<ClientException>(() => KeysWith("key").AppendAsync(topic, key, 99, [new(null)]));

        KeyAccess KeysWith(string masked) =>
            new TopicReader(Client, null, new MaskRules([], [$"{topic}:{masked}"])).Keys;
    }

    [Theory]
    [InlineData("topic alter T --reset milena.key.index")]
    [InlineData("topic alter T --set milena.key.index=FALSE")]
    [InlineData("config reset topic T milena.key.index")]
    [InlineData("config set topic T milena.key.index=false")]
    public async Task Turning_the_index_off_needs_confirmation_if_it_is_irreversible(string command)
    {
        var multiPartitionTopic = await CreateIndexedTopicAsync();
        var singlePartitionTopic = NewName("keys");
        (await RunAsync("topic", "create", singlePartitionTopic, "--partitions", "1", "--set", "milena.key.index=true"))
            .Succeeded();
        (await RunAsync(ArgumentsFor(singlePartitionTopic))).Succeeded();

        Assert.Contains(
            "cannot get its key index back. Add --yes",
            (await RunAsync(ArgumentsFor(multiPartitionTopic))).Errors,
            StringComparison.Ordinal);
        (await RunAsync("key", "version", multiPartitionTopic, "a")).Succeeded();
        (await RunAsync([.. ArgumentsFor(multiPartitionTopic), "--yes"])).Succeeded();
        var settings = await Client.Admin.DescribeConfigsAsync(ConfigResource.Topic(multiPartitionTopic));
        Assert.NotEqual("true", settings.GetValueOrDefault(KeyIndexes.Setting)?.Value);
        (await RunAsync(ArgumentsFor(multiPartitionTopic))).Succeeded();

        string[] ArgumentsFor(string topic) => [.. command.Split(' ').Select(word => word == "T" ? topic : word)];
    }

    private async Task<string> CreateIndexedTopicAsync(string? topic = null)
    {
        topic ??= NewName("keys");
        await Client.Admin.CreateTopicAsync(
            topic, partitions: 3, configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });
        return topic;
    }
}
