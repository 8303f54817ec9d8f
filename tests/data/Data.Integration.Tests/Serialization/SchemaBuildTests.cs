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
    private const string Id = """{"name": "id", "type": "int"}""";
    private const string Note = """{"name": "note", "type": "string"}""";
    private const string Next = """{"name": "next", "type": ["null", "A"], "default": null}""";

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-schemas-").FullName;
    private readonly Dictionary<string, SchemaItem> _items = [];
    private RegistryInTest _server = null!;
    private SchemaRegistryClient _registry = null!;

    private string Code => Path.Combine(_folder, "code.cs");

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
    public async Task Data_of_another_version_gets_the_defaults_that_a_new_record_has()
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
        Write("letter.proto", ReadProjectSchema("letter.proto"), subject: "letters-value");
        Write("common/weight.proto", ReadProjectSchema("common/weight.proto"));
        Assert.Empty(await CheckAsync(_server.Url));

        Write(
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
            Record(Id),
            Record(Id, Note),
            3,
            "'note': this schema cannot read data of release 1.*Give the field a"
        },
        {
            "a.avsc",
            "FORWARD",
            Record(Id, Note),
            Record(Id),
            1,
            "'note': release 1 cannot read data of this schema.*Keep the field"
        },
        {
            "a.avsc",
            "full",
            Record(Note, Id),
            Record("""{"name": "id", "type": "long"}""", Note),
            2,
            "'id': release 1.*Keep the type"
        },
        { "a.avsc", "BACKWARD", Optional(Id), Optional(Id, Note), 4, "'part.note'.*Give the field a" },
        { "a.avsc", "BACKWARD", Record(Next), Record(Next, Note), 3, "'note'.*Give the field a" },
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
        Write(name, old, level);
        Assert.True(await Build(TextWriter.Null).ReleaseAsync());
        Assert.Empty(await CheckAsync());

        Write(name, now, level);
        Assert.Matches($@"^{name}\({line}\): error MILENA002: Field {fieldAndFix}", Assert.Single(await CheckAsync()));
        Assert.False(await Build(TextWriter.Null).ReleaseAsync());
        Assert.Single(Directory.GetDirectories(Path.Combine(_folder, "Released")));
    }

    [Fact]
    public async Task Only_a_transitive_level_looks_behind_the_newest_release()
    {
        foreach (var text in new[]
        {
            Record(Id),
            Record(Id),
            Record(Id, """{"name": "note", "type": "string", "default": ""}"""),
        })
        {
            Write("a.avsc", text);
            Assert.True(await Build(TextWriter.Null).ReleaseAsync());
        }

        // Renumber the releases to 9 and 10 to check that they are ordered numerically.
        Directory.Move(Path.Combine(_folder, "Released", "1"), Path.Combine(_folder, "Released", "9"));
        Directory.Move(Path.Combine(_folder, "Released", "2"), Path.Combine(_folder, "Released", "10"));
        Write("a.avsc", Record(Id, Note));
        Assert.Empty(await CheckAsync());
        Write("a.avsc", Record(Id, Note), "BACKWARD_TRANSITIVE");
        Assert.Contains("data of release 9", Assert.Single(await CheckAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_is_compared_with_nothing_is_a_warning()
    {
        Write("a.avsc", Record(Id), subject: "new-value");
        Assert.StartsWith(
            "a.avsc(1): warning MILENA006: There is no earlier",
            Assert.Single(await CheckAsync()),
            StringComparison.Ordinal);
        Assert.Contains(
            "has no subject 'new-value'", Assert.Single(await CheckAsync(_server.Url)), StringComparison.Ordinal);

        Assert.True(await Build(TextWriter.Null).ReleaseAsync());
        _items.Clear();
        Write("renamed.avsc", Record(Id, Note));
        Assert.StartsWith(
            "Released/1/a.avsc(1): warning MILENA007", Assert.Single(await CheckAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_registry_is_asked_at_its_own_level_and_only_read()
    {
        await _server.RegisterAsync("a-value", Record(Id, Note));
        await _server.RegisterAsync("a-value", Record(Id, Next));
        await _server.RegisterAsync("a-value", Record(Id));
        await _server.DeleteAsync("/subjects/a-value/versions/2");
        Write("a.avsc", Record(Id, Note), subject: "a-value");
        Assert.Empty(await CheckAsync(_server.Url));

        Write("a.avsc", Record(Note, Id), subject: "a-value");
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
        { "a.avsc", Record(Id, """{"name": "b", "type": "Missing"}"""), "NONE", "a.avsc(3): error MILENA001" },
        { "a.avsc", Record(Id, "{"), "NONE", "a.avsc(3): error MILENA001" },
        { "a.proto", Message("int32 total 2;"), "NONE", "a.proto(3): error MILENA001" },
        {
            "a.avsc",
            Record(Id, """{"name": "b", "type": ["int", "string"]}"""),
            "NONE",
            "a.avsc(3): error MILENA003: Field 'b'"
        },
        { "a.avsc", Record(Id), "SIDEWAYS", "a.avsc(1): error MILENA005" },
    };

    [Theory]
    [MemberData(nameof(Mistakes))]
    public async Task A_mistake_is_an_error_at_its_line(string name, string text, string level, string start)
    {
        Write(name, text, level);
        Assert.StartsWith(start, Assert.Single(await CheckAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Code_that_does_not_change_is_not_written_again()
    {
        Write("a.avsc", Record(Id), "NONE");
        await CheckAsync();
        File.SetLastWriteTimeUtc(Code, DateTime.UnixEpoch);
        Write("a.avsc", Record(Id).ReplaceLineEndings("\r\n"), "NONE");
        await CheckAsync();
        Assert.Equal(DateTime.UnixEpoch, File.GetLastWriteTimeUtc(Code));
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

    private void Write(string name, string text, string level = "BACKWARD", string subject = "")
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
        var hasPassed = await Build(output, registry).CheckAsync(Code);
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
