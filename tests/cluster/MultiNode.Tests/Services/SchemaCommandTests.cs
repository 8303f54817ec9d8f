using System.Text;
using Milena.Data.Modules;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Services;

/// <summary>The <c>milena schema</c> commands, as build pipelines use them.</summary>
public sealed class SchemaCommandTests(SchemaCommandTests.Registry registry)
    : IClassFixture<SchemaCommandTests.Registry>, IDisposable
{
    private const string User = """{"type":"record","name":"User","fields":[{"name":"id","type":"int"}]}""";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-schemas-");
    private readonly string _subject = $"users-{Guid.NewGuid():N}";

    public sealed class Registry : IAsyncLifetime
    {
        private InProcessCluster _cluster = null!;

        public string Url => _cluster[1].AddressOf(RegistryModule.Port)!.ToString();

        public async Task InitializeAsync() =>
            _cluster = await InProcessCluster.StartedAsync(NodeModules.All, 1, "--registry-listen", "127.0.0.1:0");

        public async Task DisposeAsync() => await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_schema_is_checked_registered_and_read_again()
    {
        var file = Write("user.avsc", User);
        Assert.Equal(
            (0, $"{file}: could be registered under {_subject}\n", ""),
            await RunAsync("check", file, "--subject", _subject));
        Assert.Equal(
            (1, "", $"milena: No schema is registered under the subject '{_subject}'.\n"),
            await RunAsync("get", _subject));
        var (code, id, _) = await RunAsync("register", file, $"--subject={_subject}");
        Assert.True(code == 0 && int.Parse(id) > 0);
        Assert.Equal((0, User + "\n", ""), await RunAsync("get", _subject));
        Assert.Equal((0, User + "\n", ""), await RunAsync("get", $"{_subject}:1"));
        Assert.Equal(1, (await RunAsync("get", $"{_subject}:2")).Code);
    }

    [Fact]
    public async Task An_incompatible_schema_is_reported_with_a_line_for_each_field()
    {
        await RunAsync("register", Write("user.avsc", User), "--subject", _subject);
        var file = Write(
            "next.avsc",
            User.Replace(
                "]}", """,{"name":"mail","type":"string"},{"name":"age","type":"int"}]}""", StringComparison.Ordinal));
        var (code, output, errors) = await RunAsync("check", file, "--subject", _subject);
        Assert.Equal((1, $"milena: {file} cannot be registered under {_subject}.\n"), (code, errors));
        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(2, lines.Length);
        Assert.All(lines, line => Assert.StartsWith($"{file}: ", line));
        Assert.Contains("'mail'", lines[0]);
        Assert.Contains("'age'", lines[1]);
    }

    [Fact]
    public async Task A_problem_of_a_json_schema_is_reported_in_plain_words()
    {
        await RunAsync(
            "register", Write("user.json", """{"type":"object","properties":{"id":{"type":"string"}}}"""), "--subject",
            _subject);
        var file = Write("next.json", """{"type":"object","properties":{"id":{"type":"boolean"}}}""");
        var (code, output, _) = await RunAsync("check", file, "--subject", _subject);
        Assert.Equal(1, code);
        Assert.Matches("^[^{}]*'#/properties/id'[^{}]*$", output);
    }

    [Theory]
    [InlineData("utf-8", true)]
    [InlineData("utf-16", true)]
    [InlineData("utf-8", false)]
    public async Task A_file_is_read_as_editors_save_it(string encoding, bool hasMark)
    {
        var text = "syntax = \"proto3\";\r\n\r\nmessage User {\r\n  int32 id = 1; // né\r\n}\r\n";
        var path = Path.Combine(_folder.FullName, "user.proto");
        await File.WriteAllBytesAsync(
            path,
            [
                .. hasMark ? Encoding.GetEncoding(encoding).GetPreamble() : [],
                .. Encoding.GetEncoding(encoding).GetBytes(text),
            ]);
        Assert.Equal(0, (await RunAsync("register", path, "--subject", _subject)).Code);
        Assert.Equal(
            0,
            (await RunAsync("check", Write("same.proto", text.ReplaceLineEndings("\n")), "--subject", _subject)).Code);
    }

    [Theory]
    [InlineData("user.json", """{"type":"object","properties":{}}""", "JSON")]
    [InlineData("user.json", User, "AVRO")]
    [InlineData("user.txt", "message User {}", "PROTOBUF")]
    [InlineData("user", "\"int\"", "AVRO")]
    public async Task The_type_of_a_schema_follows_from_its_name_and_content(string name, string text, string type)
    {
        Assert.Equal(0, (await RunAsync("register", Write(name, text), "--subject", _subject)).Code);
        using var http = new HttpClient();
        var response = await http.GetStringAsync(new Uri($"{registry.Url}subjects/{_subject}/versions/1"));
        Assert.Equal(
            type,
            response.Contains("schemaType", StringComparison.Ordinal)
                ? System.Text.Json.JsonDocument.Parse(response).RootElement.GetProperty("schemaType").GetString()
                : "AVRO");
    }

    [Fact]
    public async Task A_schema_may_refer_to_registered_ones()
    {
        await RunAsync("register", Write("user.avsc", User), "--subject", _subject);
        var file = Write("order.avsc", """{"type":"record","name":"Order","fields":[{"name":"by","type":"User"}]}""");
        var (code, output, _) = await RunAsync("check", file, "--subject", $"{_subject}-orders");
        Assert.Equal((1, true), (code, output.Contains("User", StringComparison.Ordinal)));
        Assert.Equal(
            0,
            (await RunAsync("check", file, "--subject", $"{_subject}-orders", "--reference", $"User={_subject}:1"))
                .Code);
    }

    [Fact]
    public async Task A_registry_that_does_not_respond_has_an_exit_code_of_its_own()
    {
        var port = FreePorts.One();
        var (code, output, errors) = await RunAsync(
            "check", Write("user.avsc", User), "--subject", _subject, "--registry",
            $"http://me:secret@127.0.0.1:{port}");
        Assert.Equal((3, ""), (code, output));
        Assert.StartsWith($"milena: The schema registry http://127.0.0.1:{port}/ cannot be reached: ", errors);
        Assert.DoesNotContain("secret", errors);
    }

    [Theory]
    [InlineData("--subject is missing", "check", "FILE")]
    [InlineData("FILE is missing", "check", "--subject", "a")]
    [InlineData("cannot be read", "check", "none.avsc", "--subject", "a")]
    [InlineData("avro, json or protobuf", "check", "FILE", "--subject", "a", "--type", "xml")]
    [InlineData("NAME=SUBJECT:VERSION", "check", "FILE", "--subject", "a", "--reference", "User")]
    [InlineData("Unknown option '--force'", "register", "FILE", "--force")]
    [InlineData("needs a value", "get", "a", "--registry")]
    [InlineData("is no URL", "get", "a", "--registry", "localhost:8081")]
    [InlineData("'schema drop' is no command", "drop")]
    public async Task Wrong_usage_is_reported_with_its_cause(string cause, params string[] arguments)
    {
        var file = Write("user.avsc", User);
        var (code, _, errors) = await RunPlainAsync(
            ["schema", .. arguments.Select(argument => argument == "FILE" ? file : argument)]);
        Assert.Equal(2, code);
        Assert.Contains(cause, errors);
    }

    [Theory]
    [InlineData("usage: milena [start] [options]", "--help")]
    [InlineData("milena 0.", "--version")]
    [InlineData("  milena schema check ", "help")]
    [InlineData("  milena schema check ", "schema", "--help")]
    [InlineData("usage: milena schema get SUBJECT[:VERSION]", "schema", "get", "-h")]
    public async Task Help_is_given_at_each_level(string text, params string[] arguments)
    {
        var (code, output, errors) = await RunPlainAsync(arguments);
        Assert.Equal((0, ""), (code, errors));
        Assert.Contains(text, output);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }

    private Task<(int Code, string Output, string Errors)> RunAsync(string command, params string[] arguments) =>
        RunPlainAsync(
        [
            "schema",
            command,
            .. arguments.Contains("--registry") ? [] : new[] { "--registry", registry.Url },
            .. arguments,
        ]);

    private static async Task<(int Code, string Output, string Errors)> RunPlainAsync(string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var errors = new StringWriter { NewLine = "\n" };
        return (await new CommandList(NodeModules.All, "0.1").RunAsync(arguments, new Terminal(output, errors)),
            output.ToString(), errors.ToString());
    }
}
