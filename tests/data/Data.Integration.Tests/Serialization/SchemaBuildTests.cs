using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Data.Integration.Tests.RegistryApi;
using Milena.Schemas;
using Milena.Schemas.Build;
using Milena.Schemas.Serdes;
using Milena.Support;
using Milena.Testing;
using Post.Generated;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>
/// Tests the types that the build generates from the <c>Schemas</c> folder, and the build's compatibility check.
/// </summary>
public sealed class SchemaBuildTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private const string IdField = """{"name": "id", "type": "int"}""";
    private const string NoteField = """{"name": "note", "type": "string"}""";
    private const string NextField = """{"name": "next", "type": ["null", "A"], "default": null}""";

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-schemas-").FullName;
    private readonly Dictionary<string, SchemaItem> _items = [];
    private RegistryInTest _server = null!;
    private SchemaRegistryClient _registry = null!;

    private string GeneratedCodePath => Path.Combine(_folder, "code.cs");

    public async Task InitializeAsync()
    {
        _server = await RegistryInTest.StartAsync(milena.Broker);
        _registry = new SchemaRegistryClient(_server.Url);
    }

    public async Task DisposeAsync()
    {
        _registry.Dispose();
        await _server.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_generated_record_is_written_with_the_schema_of_its_file()
    {
        var inner = new Parcel
        {
            ParcelId = Guid.NewGuid(),
            To = new Place { City = "Rome" },
            Due = null,
            State = State.InTransit_,
        };
        var parcel = inner with { Parcel_ = inner, Price = 12.50m, Sent = DateTimeOffset.UnixEpoch.AddMilliseconds(5) };
        var bytes = await _registry.Avro<Parcel>().WriteAsync(parcel, "parcels");

        var file = ParsedSchema.Parse(
            SchemaFormat.Avro,
            ReadProjectSchema("Parcel.avsc"),
            [new("post.generated.Place", ReadProjectSchema("common/Place.avsc"), [])]);
        Assert.Equal(file.TextAs("resolved"), (await _registry.GetVersionAsync("parcels-value")).Schema.CanonicalText);
        Assert.Equal(
            JsonSerializer.Serialize(parcel),
            JsonSerializer.Serialize(await _registry.Avro<Parcel>().ReadAsync(bytes, "parcels")));
    }

    [Fact]
    public async Task Fields_missing_from_the_data_get_the_same_defaults_as_a_new_instance()
    {
        var id = Guid.NewGuid();
        var bytes = await _registry.Avro<OtherParcel>().WriteAsync(new(id, new("Rome"), OtherState.Lost), "others");
        var read = await _registry.Avro<Parcel>().ReadAsync(bytes, "others");

        var expected = new Parcel { ParcelId = id, To = new Place { City = "Rome" }, State = State.Unknown };
        Assert.Equal(JsonSerializer.Serialize(expected), JsonSerializer.Serialize(read));
        Assert.Equal((9.00m, new DateOnly(1970, 1, 3), ""), (read.Price, read.Due!.Value, read.Batch));
        Assert.Equal([new Place { City = "Köln", Floor = -1 }], read.Stops);
    }

    [Fact]
    public async Task A_generated_message_is_registered_with_its_imports_and_a_change_of_an_import_is_found()
    {
        var letter = new Letter { Text = "hello", Weight = new Weight { Grams = 20 } };
        var serde = _registry.Protobuf<Letter>();
        Assert.Equal(letter, await serde.ReadAsync(await serde.WriteAsync(letter, "letters"), "letters"));
        WriteSchemaFile("letter.proto", ReadProjectSchema("letter.proto"), subject: "letters-value");
        WriteSchemaFile("common/weight.proto", ReadProjectSchema("common/weight.proto"));
        Assert.Empty(await CheckAsync(_server.Url));

        WriteSchemaFile(
            "common/weight.proto",
            ReadProjectSchema("common/weight.proto").Replace("int32", "string", StringComparison.Ordinal));
        Assert.StartsWith(
            "letter.proto(8): error MILENA002: Field 'Letter.weight",
            (await CheckAsync(_server.Url))[0],
            StringComparison.Ordinal);
    }

    public static TheoryData<string, string, string, string, int, string> Breaks => new()
    {
        {
            "a.avsc",
            "BACKWARD",
            Record(IdField),
            Record(IdField, NoteField),
            3,
            "'note': this schema cannot read data of release 1.*Give the field a"
        },
        {
            "a.avsc",
            "FORWARD",
            Record(IdField, NoteField),
            Record(IdField),
            1,
            "'note': release 1 cannot read data of this schema.*Keep the field"
        },
        {
            "a.avsc",
            "full",
            Record(NoteField, IdField),
            Record("""{"name": "id", "type": "long"}""", NoteField),
            2,
            "'id': release 1.*Keep the type"
        },
        { "a.avsc", "BACKWARD", Optional(IdField), Optional(IdField, NoteField), 4, "'part.note'.*Give the field a" },
        { "a.avsc", "BACKWARD", Record(NextField), Record(NextField, NoteField), 3, "'note'.*Give the field a" },
        {
            "a.proto",
            "BACKWARD",
            Message("int32 total = 2;"),
            Message("string total = 2;"),
            3,
            "'A.total'.*another number"
        },
        {
            "a.json",
            "BACKWARD",
            Object("""{"maxLength": 4}"""),
            Object("""{"maxLength": 3}"""),
            2,
            "'a'.*Allow every value"
        },
        { "a.json", "BACKWARD", """{"type": "object"}""", Object("""{"type": "string"}"""), 2, "'a'.*Leave it out" },
    };

    [Theory]
    [MemberData(nameof(Breaks))]
    public async Task An_incompatible_change_is_an_error_with_line_field_and_fix_and_is_not_released(
        string name, string level, string old, string now, int line, string fieldAndFix)
    {
        WriteSchemaFile(name, old, level);
        Assert.True(await Build(TextWriter.Null).ReleaseAsync());
        Assert.Empty(await CheckAsync());

        WriteSchemaFile(name, now, level);
        Assert.Matches($@"^{name}\({line}\): error MILENA002: Field {fieldAndFix}", Assert.Single(await CheckAsync()));
        Assert.False(await Build(TextWriter.Null).ReleaseAsync());
        Assert.Single(Directory.GetDirectories(Path.Combine(_folder, "Released")));
    }

    [Fact]
    public async Task Only_transitive_levels_check_releases_before_the_latest()
    {
        foreach (var text in new[]
        {
            Record(IdField),
            Record(IdField),
            Record(IdField, """{"name": "note", "type": "string", "default": ""}"""),
        })
        {
            WriteSchemaFile("a.avsc", text);
            Assert.True(await Build(TextWriter.Null).ReleaseAsync());
        }

        // Renumber the releases to 9 and 10 to check that they are ordered numerically.
        Directory.Move(Path.Combine(_folder, "Released", "1"), Path.Combine(_folder, "Released", "9"));
        Directory.Move(Path.Combine(_folder, "Released", "2"), Path.Combine(_folder, "Released", "10"));
        WriteSchemaFile("a.avsc", Record(IdField, NoteField));
        Assert.Empty(await CheckAsync());
        WriteSchemaFile("a.avsc", Record(IdField, NoteField), "BACKWARD_TRANSITIVE");
        Assert.Contains("data of release 9", Assert.Single(await CheckAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_schema_without_a_baseline_to_compare_with_gives_a_warning()
    {
        WriteSchemaFile("a.avsc", Record(IdField), subject: "new-value");
        Assert.StartsWith(
            "a.avsc(1): warning MILENA006: There is no earlier",
            Assert.Single(await CheckAsync()),
            StringComparison.Ordinal);
        Assert.Contains(
            "has no subject 'new-value'", Assert.Single(await CheckAsync(_server.Url)), StringComparison.Ordinal);

        Assert.True(await Build(TextWriter.Null).ReleaseAsync());
        _items.Clear();
        WriteSchemaFile("renamed.avsc", Record(IdField, NoteField));
        Assert.StartsWith(
            "Released/1/a.avsc(1): warning MILENA007", Assert.Single(await CheckAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_changed_unit_is_reported_without_a_warning_that_could_fail_the_build()
    {
        const string Millis = """{"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}}""";
        WriteSchemaFile("a.avsc", Record(Millis));
        Assert.True(await Build(TextWriter.Null).ReleaseAsync());
        WriteSchemaFile("a.avsc", Record(Millis.Replace("millis", "micros", StringComparison.Ordinal)));

        Assert.StartsWith(
            "a.avsc(1): info MILENA008: Since release 1, this schema changes A.at from timestamp-millis to",
            Assert.Single(await CheckAsync()),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_registry_check_uses_the_registry_compatibility_level_and_registers_nothing()
    {
        await _server.RegisterAsync("a-value", Record(IdField, NoteField));
        await _server.RegisterAsync("a-value", Record(IdField, NextField));
        await _server.RegisterAsync("a-value", Record(IdField));
        await _server.DeleteAsync("/subjects/a-value/versions/2");
        WriteSchemaFile("a.avsc", Record(IdField, NoteField), subject: "a-value");
        Assert.Empty(await CheckAsync(_server.Url));

        WriteSchemaFile("a.avsc", Record(NoteField, IdField), subject: "a-value");
        Assert.Contains(
            "cannot read data of version 3 of 'a-value'",
            Assert.Single(await CheckAsync(_server.Url)),
            StringComparison.Ordinal);
        await _server.PutAsync("/config/a-value", new JsonObject { ["compatibility"] = "FORWARD" });
        Assert.Empty(await CheckAsync(_server.Url));
        Assert.Equal([1, 3], (await _server.GetAsync("/subjects/a-value/versions")).Numbers);

        Assert.Contains(
            "error MILENA004", Assert.Single(await CheckAsync($"{_server.Url}/no/registry")), StringComparison.Ordinal);
    }

    public static TheoryData<string, string, string, string> Mistakes => new()
    {
        { "a.avsc", Record(IdField, """{"name": "b", "type": "Missing"}"""), "NONE", "a.avsc(3): error MILENA001" },
        { "a.avsc", Record(IdField, "{"), "NONE", "a.avsc(3): error MILENA001" },
        { "a.proto", Message("int32 total 2;"), "NONE", "a.proto(3): error MILENA001" },
        {
            "a.avsc",
            Record(IdField, """{"name": "b", "type": ["int", "string"]}"""),
            "NONE",
            "a.avsc(3): error MILENA003: Field 'b'"
        },
        { "a.avsc", Record(IdField), "SIDEWAYS", "a.avsc(1): error MILENA005" },
    };

    [Theory]
    [MemberData(nameof(Mistakes))]
    public async Task An_invalid_schema_is_reported_with_its_line_number(
        string name, string text, string level, string start)
    {
        WriteSchemaFile(name, text, level);
        Assert.StartsWith(start, Assert.Single(await CheckAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Code_that_does_not_change_is_not_written_again()
    {
        WriteSchemaFile("a.avsc", Record(IdField), "NONE");
        await CheckAsync();
        File.SetLastWriteTimeUtc(GeneratedCodePath, DateTime.UnixEpoch);
        WriteSchemaFile("a.avsc", Record(IdField).ReplaceLineEndings("\r\n"), "NONE");
        await CheckAsync();
        Assert.Equal(DateTime.UnixEpoch, File.GetLastWriteTimeUtc(GeneratedCodePath));
    }

    private static string Record(params string[] fields) =>
        $$"""{"type": "record", "name": "A", "fields": [{{"\n" + string.Join(",\n", fields)}}]}""";

    private static string Optional(params string[] fields) =>
        Record(
            $$"""{"name": "part", "type": ["null", {{Record(fields).Replace("\"A\"", "\"B\"", StringComparison.Ordinal)}}]}""");

    private static string Message(string field) => $"syntax = \"proto3\";\nmessage A {{\n  {field}\n}}";

    private static string Object(string property) =>
        $"{{\"type\": \"object\", \"properties\":\n{{\"a\": {property}}}}}";

    private static string ReadProjectSchema(string name) =>
        File.ReadAllText(Checkout.InProject("Data.Integration.Tests", "Serialization", "Schemas", name));

    private void WriteSchemaFile(string name, string text, string level = "BACKWARD", string subject = "")
    {
        var path = Path.GetFullPath(Path.Combine(_folder, name));
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        _items[name] = new SchemaItem(path, subject, level);
    }

    private SchemaBuild Build(TextWriter output, string? registry = null) =>
        new(_folder, [.. _items.Values], output) { RegistryUrls = registry };

    /// <returns>The errors and warnings, with paths relative to the schema folder.</returns>
    private async Task<string[]> CheckAsync(string? registry = null)
    {
        var output = new StringWriter();
        var hasPassed = await Build(output, registry).CheckAsync(GeneratedCodePath);
        Assert.Equal(hasPassed, !output.ToString().Contains(": error ", StringComparison.Ordinal));
        return output.ToString()
            .Replace(_folder + Path.DirectorySeparatorChar, "", StringComparison.Ordinal)
            .Replace('\\', '/')
            .Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries);
    }

    public enum OtherState
    {
        Lost,
    }

    public sealed record OtherPlace([AvroName("city")] string City);

    public sealed record OtherParcel(
        [AvroName("id")] Guid Id, [AvroName("to")] OtherPlace To, [AvroName("state")] OtherState State);
}
