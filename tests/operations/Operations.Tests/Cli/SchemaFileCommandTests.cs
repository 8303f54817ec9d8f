using Milena.Cli.SchemaFiles;
using Milena.Commands;
using Milena.Schemas;

namespace Milena.Operations.Tests.Cli;

/// <summary>The commands for schemas that need no registry.</summary>
public sealed class SchemaFileCommandTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-schemas-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Compare_uses_the_requested_compatibility_level()
    {
        var old = Write("old.avsc", """{"type":"record","name":"User","fields":[{"name":"id","type":"int"}]}""");
        var next = Write("next.avsc", """{"type":"record","name":"User","fields":[{"name":"id","type":"long"}]}""");

        Assert.Equal((0, $"{next}: compatible"), await RunAsync(new SchemaCompareCommand(), next, old));
        var (code, output) = await RunAsync(new SchemaCompareCommand(), next, old, "--level", "full");
        Assert.Equal(1, code);
        Assert.StartsWith($"{old} cannot read data of {next}: ", output);
        await Assert.ThrowsAsync<CommandException>(
            () => RunAsync(new SchemaCompareCommand(), next, Write("broken.avsc", "{")));
    }

    [Theory]
    [InlineData(SchemaFormat.Avro)]
    [InlineData(SchemaFormat.Json)]
    public async Task A_derived_schema_accepts_all_samples_and_rejects_other_types(SchemaFormat format)
    {
        string[] samples =
        [
            """{"id":1,"price":2,"tags":[],"home":{"city":"Ulm"},"note":null}""",
            """{"id":2,"price":2.5,"tags":["a",null],"lines":[{"count":1},{}],"note":"late"}""",
        ];
        var (_, text) = await RunAsync(
            new SchemaDeriveCommand(), Write("samples.json", string.Join('\n', samples)), "--type", $"{format}");
        var codec = ParsedSchema.Parse(format, text).CreateJsonCodec();

        Assert.All(samples, Encode);
        Assert.Throws<FormatException>(() => Encode("""{"id":1.5,"price":2,"tags":[]}"""));
        await Assert.ThrowsAsync<CommandException>(
            () => RunAsync(new SchemaDeriveCommand(), Write("list.json", "[1]")));

        void Encode(string json) =>
            codec.Write(System.Text.Json.JsonElement.Parse(json), new System.Buffers.ArrayBufferWriter<byte>());
    }

    private static async Task<(int Code, string Output)> RunAsync(ICommand command, params string[] arguments)
    {
        using var output = new StringWriter();
        return (await command.RunAsync(arguments, new Terminal(output, TextWriter.Null)), output.ToString().TrimEnd());
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }
}
