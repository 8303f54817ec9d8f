using System.Text;
using Milena.Cli.SchemaFiles;
using Milena.Client;
using Milena.Commands;

namespace Milena.Operations.Tests.Cli;

public sealed class UserFileTests(ServiceCommandTests.WithRegistry milena)
    : CommandTest(milena), IClassFixture<ServiceCommandTests.WithRegistry>, IDisposable
{
    private readonly string _file = Path.GetTempFileName();
    private readonly string _registry = milena.Broker.SchemaRegistryUrl!;

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("{\"id\":1}\r\n \r\n{\"id\":2}\r\n\r\n", 2, "--value-format", "json")]
    [InlineData("a|1\n\nb|\n\n", 2, "--separator", "|")]
    [InlineData("a\n\nb\n", 3, "--value-format", "text")]
    public async Task Blank_lines_are_skipped_unless_they_are_valid_values(
        string text, int count, string option, string value)
    {
        var topic = await NewTopicAsync();
        await File.WriteAllTextAsync(_file, text, Encoding.Unicode);
        Assert.Equal(
            $"Wrote {count} records to '{topic}'.\n",
            (await RunAsync("produce", topic, "--file", _file, option, value)).Succeeded());
    }

    [Fact]
    public async Task A_file_with_an_invalid_line_produces_no_records()
    {
        var topic = await NewTopicAsync();
        await File.WriteAllTextAsync(_file, "{\"id\":1}\n\n{\"id\":}\n");
        var run = await RunAsync("produce", topic, "--file", _file, "--value-format", "json");
        Assert.Equal(
            "milena: Line 3: The text is no JSON: '}' is an invalid start of a value. Nothing was written.\n",
            run.Errors);
        Assert.Empty((await RunAsync("consume", topic, "--from", "earliest")).Lines);
    }

    [Fact]
    public async Task Records_in_a_code_page_need_its_name()
    {
        var topic = await NewTopicAsync();
        await File.WriteAllTextAsync(_file, "Anna\nJürgen\n", Encoding.Latin1);

        var rejected = await RunAsync("produce", topic, "--file", _file);
        (await RunAsync("produce", topic, "--file", _file, "--charset", "windows-1252")).Succeeded();

        Assert.StartsWith($"milena: Line 2: {_file} is not in UTF-8.", rejected.Errors, StringComparison.Ordinal);
        Assert.Contains(
            " Jürgen", (await RunAsync("consume", topic, "--from", "earliest")).Succeeded(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_Latin1_password_file_is_rejected()
    {
        await File.WriteAllTextAsync(_file, "Jürgen\r\n", Encoding.Latin1);
        var run = await RunAsync("user", "set", NewName("user"), "--password-file", _file);
        Assert.Equal(ExitCodes.Usage, run.ExitCode);
        Assert.Equal(
            $"milena: The file {_file} cannot be read: Line 1 is not in UTF-8. Save it as UTF-8.\n", run.Errors);
    }

    [Theory]
    [InlineData("# shop\nclient.id=a\nssl.key.password=Jürgen", 2, "Line 3 is not in UTF-8")]
    [InlineData("\nclient.id=a\nssl.key.password=se\\ucret", 2, @"Line 3: '\\u' begins no character")]
    public async Task A_problem_in_the_settings_of_a_client_is_reported_with_its_line(
        string text, int exitCode, string errors)
    {
        await File.WriteAllTextAsync(_file, text, Encoding.Latin1);
        var run = await RunAsync("topic", "list", "--config", _file);
        Assert.Equal(exitCode, run.ExitCode);
        Assert.Matches(errors, run.Errors);
    }

    [Theory]
    [InlineData("// exported\n{\"type\": \"object\"}", "JSON")]
    [InlineData("/* exported */ {\"type\": \"record\", // ours\n\"name\": \"a\", \"fields\": []}", "AVRO")]
    [InlineData("// exported\nsyntax = \"proto3\"; message A {}", "PROTOBUF")]
    public async Task The_schema_type_is_detected_despite_leading_comments(string text, string type)
    {
        var subject = NewName("subject");
        await File.WriteAllTextAsync(_file, text);
        var terminal = new Terminal(TextWriter.Null, TextWriter.Null);
        Assert.Equal(
            ExitCodes.Success,
            await new SchemaRegisterCommand()
                .RunAsync([_file, "--subject", subject, "--registry", _registry], terminal));
        Assert.Contains(
            type,
            (await Run.OfAsync(["schema", "versions", subject, "--registry", _registry])).Succeeded(),
            StringComparison.Ordinal);
    }

    private async Task<string> NewTopicAsync()
    {
        var topic = NewName("lines");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        return topic;
    }
}
