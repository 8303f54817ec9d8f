using Milena.Operations.Schemas.Outlines;
using Milena.Schemas;

namespace Milena.Operations.Tests.Records;

public sealed class SchemaOutlineTests
{
    [Fact]
    public void Avro_lists_nested_recursive_and_referenced_records() => AssertFields(
        SchemaFormat.Avro,
        """
        {"type":"record","name":"Node","fields":[
          {"name":"next","type":["null","Node"],"default":null},
          {"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A","B"]},"doc":"What it is"},
          {"name":"parts","type":{"type":"array","items":["Node","Tag"]}}]}
        """,
        new("Tag", """{"type":"record","name":"Tag","fields":[{"name":"day","type":{"type":"int","logicalType":"date"}}]}""", []),
        "next: null | Node recursive null",
        "kind: Kind required What it is A B",
        "parts: array<Node | Tag> required",
        ".: Node recursive",
        ".: Tag",
        "..day: int (date) required");

    [Fact]
    public void Json_schema_follows_references_and_merges_all_of() => AssertFields(
        SchemaFormat.Json,
        """
        {"title":"Node","type":"object","required":["tag"],"properties":{
          "children":{"type":"array","items":{"$ref":"#"}},
          "tag":{"allOf":[{"$ref":"tag.json"},{"properties":{"base":{"$ref":"tag.json"}},"required":["day"]}]},
          "sizes":{"type":"object","additionalProperties":{"type":["integer","null"]}},
          "list":{"$ref":"#/definitions/list"},
          "kind":{"oneOf":[{"type":"null"},{"enum":[1,2]}],"default":1,"description":"What it is"},
          "other":true},
         "definitions":{"list":{"type":"array","items":{"$ref":"#/definitions/list"}}}}
        """,
        new("tag.json", """{"type":"object","properties":{"day":{"type":"string","format":"date"}}}""", []),
        "children: array<Node> recursive",
        "tag: tag.json & object required",
        ".base: tag.json",
        "..day: string (date)",
        ".day: string (date) required",
        "sizes: map<integer | null>",
        "list: list (array)",
        "kind: null | enum 1 What it is 1 2",
        "other: any");

    [Fact]
    public void Protobuf_lists_every_message_with_numbers_and_imports() => AssertFields(
        SchemaFormat.Protobuf,
        """
        syntax = "proto2"; package shop; import "tag.proto"; import "google/protobuf/timestamp.proto";
        message Node { repeated Node children = 1; map<string, Tag> tags = 3; oneof size { int32 bytes = 2 [default = 7]; } }
        message Event { required google.protobuf.Timestamp at = 1; }
        """,
        new("tag.proto", """syntax = "proto3"; package shop; message Tag { enum Kind { A = 0; } Kind kind = 1; }""", []),
        ": shop.Node",
        ".children: repeated Node 1 recursive",
        ".bytes: int32 (oneof size) 2 7",
        ".tags: map<string, Tag> 3",
        "..kind: Kind 1 A",
        ": shop.Event",
        ".at: required google.protobuf.Timestamp 1 required");

    [Fact]
    public void A_schema_with_exponentially_many_fields_is_cut()
    {
        var messages = Enumerable.Range(0, 60)
            .Select(level => $"message M{level} {{ M{level + 1} a = 1; M{level + 1} b = 2; }}");
        var outline = new SchemaOutline(
            ParsedSchema.Parse(
                SchemaFormat.Protobuf, $"syntax = 'proto3'; {string.Concat(messages)} message M60 {{}}"));
        Assert.True(outline.IsCut);
        Assert.Equal(SchemaOutline.MaxFields, outline.Fields.Count);
        Assert.Equal(SchemaOutline.MaxDepth - 1, outline.Fields.Max(field => field.Depth));
    }

    private static void AssertFields(
        SchemaFormat format, string text, ReferencedSchema reference, params string[] expected) =>
        Assert.Equal(
            expected, new SchemaOutline(ParsedSchema.Parse(format, text, [reference])).Fields.Select(Describe));

    private static string Describe(OutlineField field)
    {
        var required = field.IsRequired ? "required" : null;
        var recursive = field.IsRecursive ? "recursive" : null;
        object?[] parts =
            [field.Type, field.Number, required, recursive, field.Default, field.Description, .. field.Symbols];
        return $"{new string('.', field.Depth)}{field.Name}: {string.Join(' ', parts.OfType<object>())}";
    }
}
