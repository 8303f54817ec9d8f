using Google.Protobuf.Reflection;
using Milena.Schemas;

namespace Milena.Data.Tests;

public sealed class ProtobufSchemaTests
{
    private const string Old = "syntax = \"proto3\"; message M { string a = 1; int32 b = 2; N n = 3; oneof o { string c = 4; string d = 5; } } message N { string x = 1; }";

    public static TheoryData<string, string, string> Readable() => new()
    {
        { "the same", Old, Old },
        {
            "field added",
            "syntax = \"proto3\"; message M { int32 a = 1; int32 b = 2; }",
            "syntax = \"proto3\"; message M { int32 a = 1; }"
        },
        { "field removed", "syntax = \"proto3\"; message M { }", "syntax = \"proto3\"; message M { int32 a = 1; }" },
        {
            "field renamed",
            "syntax = \"proto3\"; message M { int32 z = 1; }",
            "syntax = \"proto3\"; message M { int32 a = 1; }"
        },
        {
            "number type of the same encoding",
            "syntax = \"proto3\"; message M { int64 a = 1; }",
            "syntax = \"proto3\"; message M { bool a = 1; }"
        },
        {
            "enum to number",
            "syntax = \"proto3\"; message M { int32 a = 1; }",
            "syntax = \"proto3\"; message M { E a = 1; enum E { A = 0; } }"
        },
        {
            "string to bytes, repeated",
            "syntax = \"proto3\"; message M { repeated bytes a = 1; }",
            "syntax = \"proto3\"; message M { string a = 1; }"
        },
        { "message added", "message M {} message N {}", "message M {}" },
        { "enum removed", "message M {}", "message M {} enum E { A = 0; }" },
        { "constants changed", "message M {} enum E { B = 0; }", "message M {} enum E { A = 0; C = 1; }" },
        {
            "one field moved into a new oneof",
            "message M { oneof o { int32 a = 1; int32 b = 2; } }",
            "message M { optional int32 a = 1; }"
        },
        {
            "field moved out of a oneof",
            "message M { optional int32 a = 1; oneof o { int32 b = 2; } }",
            "message M { oneof o { int32 a = 1; int32 b = 2; } }"
        },
        { "oneof removed with all its fields", "message M { }", "message M { oneof o { int32 a = 1; int32 b = 2; } }" },
        {
            "type written with its package",
            "package p; message M { optional .p.N n = 1; } message N {}",
            "package p; message M { optional N n = 1; } message N {}"
        },
    };

    public static TheoryData<string, string, string, string> Unreadable() => new()
    {
        { "package changed", "package a; message M {}", "package b; message M {}", "PACKAGE_CHANGED" },
        {
            "message removed", "message M {}", "message M {} message N {}",
            "{errorType:\"MESSAGE_REMOVED\", description:\"The message at path '#/N' of the old schema is absent from the new one\"}"
        },
        { "nested message removed", "message M {}", "message M { message N {} }", "'#/M/N'" },
        {
            "message to scalar",
            "message M { optional int32 n = 1; } message N {}",
            "message M { optional N n = 1; } message N {}",
            "FIELD_KIND_CHANGED"
        },
        {
            "string to number",
            "message M { optional int32 a = 7; }",
            "message M { optional string a = 7; }",
            "The scalar at path '#/M/7'"
        },
        {
            "signed encoding",
            "message M { optional sint32 a = 1; }",
            "message M { optional int32 a = 1; }",
            "FIELD_SCALAR_KIND_CHANGED"
        },
        {
            "another message",
            "message M { optional O n = 1; } message N {} message O {}",
            "message M { optional N n = 1; } message N {}",
            "FIELD_NAMED_TYPE_CHANGED"
        },
        {
            "number repeated",
            "message M { repeated int32 a = 1; }",
            "message M { optional int32 a = 1; }",
            "FIELD_NUMERIC_LABEL_CHANGED"
        },
        { "required field added", "message M { required int32 a = 1; }", "message M { }", "REQUIRED_FIELD_ADDED" },
        { "required field removed", "message M { }", "message M { required int32 a = 1; }", "REQUIRED_FIELD_REMOVED" },
        {
            "field of a oneof removed",
            "message M { oneof o { int32 a = 1; } }",
            "message M { oneof o { int32 a = 1; int32 b = 2; } }",
            "ONEOF_FIELD_REMOVED"
        },
        {
            "two fields moved into a oneof",
            "message M { oneof o { int32 a = 1; int32 b = 2; } }",
            "message M { optional int32 a = 1; optional int32 b = 2; }",
            "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
        },
        {
            "field moved into an existing oneof",
            "message M { oneof o { int32 a = 1; int32 b = 2; } }",
            "message M { oneof o { int32 a = 1; } optional int32 b = 2; }",
            "FIELD_MOVED_TO_EXISTING_ONEOF"
        },
        {
            "values of a map",
            "message M { map<string, string> a = 1; }",
            "message M { map<string, int32> a = 1; }",
            "FIELD_SCALAR_KIND_CHANGED"
        },
        {
            "map to message",
            "message M { optional N a = 1; } message N {}",
            "message M { map<string, int32> a = 1; } message N {}",
            "FIELD_KIND_CHANGED"
        },
    };

    [Theory]
    [MemberData(nameof(Readable))]
    public void Compatible_changes_report_no_problem(string change, string reader, string writer)
    {
        Assert.NotEmpty(change);
        Assert.Empty(Parse(reader).FindProblemsReading(Parse(writer)));
    }

    [Theory]
    [MemberData(nameof(Unreadable))]
    public void Incompatible_changes_report_the_expected_problem(
        string change, string reader, string writer, string message)
    {
        var problems = Parse(reader).FindProblemsReading(Parse(writer));
        Assert.True(
            problems.Any(problem => problem.Contains(message, StringComparison.Ordinal)),
            $"{change}: {string.Join('\n', problems)}");
    }

    [Fact]
    public void Changes_in_an_imported_message_are_reported_at_the_field_that_uses_it()
    {
        ParsedSchema ParseWithImport(string imported) => ParsedSchema.Parse(
            SchemaFormat.Protobuf, "import \"n.proto\"; message M { optional x.N n = 1; }",
            [new ReferencedSchema("n.proto", "package x; " + imported, [])]);
        Assert.Empty(
            ParseWithImport("message N { optional int64 a = 1; }")
                .FindProblemsReading(ParseWithImport("message N { optional int32 a = 1; }")));
        Assert.Contains(
            ParseWithImport("message N { optional string a = 1; }")
                .FindProblemsReading(ParseWithImport("message N { optional int32 a = 1; }")),
            problem => problem.Contains("'#/M/1/1'"));
        Assert.Contains(
            "'n.proto'",
            Assert.Throws<InvalidSchemaException>(() => Parse("import \"n.proto\"; message M { optional x.N n = 1; }"))
                .Message);
    }

    [Fact]
    public void The_canonical_text_has_the_layout_of_confluents_registry()
    {
        const string text = """
            // A comment
            syntax = 'proto3';
            package a.b;
            option java_package = "x"; import "google/protobuf/timestamp.proto";
            enum E { A = 0; B = 1 [deprecated = true]; }
            message M { /* another */ reserved 9, 11 to max; string s = 1 [deprecated = true, json_name = "S"]; map<string, N> m = 2; oneof o { int32 i = 3; }
              google.protobuf.Timestamp t = 5; message N { repeated E e = 1; } message Empty {} }
            service S { rpc Get (M) returns (stream M); }
            """;
        const string canonical = """
            syntax = "proto3";
            package a.b;

            import "google/protobuf/timestamp.proto";

            option java_package = "x";

            message M {
              reserved 9, 11 to max;

              string s = 1 [
                deprecated = true,
                json_name = "S"
              ];
              map<string, N> m = 2;
              google.protobuf.Timestamp t = 5;

              oneof o {
                int32 i = 3;
              }

              message N {
                repeated E e = 1;
              }
              message Empty {}
            }
            enum E {
              A = 0;
              B = 1 [deprecated = true];
            }

            service S {
              rpc Get (M) returns (stream M);
            }

            """;
        var schema = Parse(text);
        Assert.Equal(canonical.ReplaceLineEndings("\n"), schema.CanonicalText);
        Assert.Equal(schema.CanonicalText, Parse(schema.CanonicalText).CanonicalText);
        Assert.Equal(schema.CanonicalText, Parse("\uFEFF" + text.ReplaceLineEndings("\r\n")).CanonicalText);
        Assert.Equal("a.b.M", schema.Name);
    }

    [Fact]
    public void Normalized_text_does_not_depend_on_order_and_on_how_types_are_named() => Assert.Equal(
        Parse("package p; message M { optional int32 a = 1; optional N n = 2; } message N {}").NormalizedText,
        Parse("syntax = \"proto2\"; package p; message M { optional .p.N n = 2; optional int32 a = 1; } message N {}")
            .NormalizedText);

    [Fact]
    public void Normalized_text_does_not_depend_on_option_syntax()
    {
        const string start = "syntax = \"proto2\"; package p; import \"google/protobuf/descriptor.proto\"; message O { optional int32 min = 1; optional int32 max = 2; repeated string tags = 3; } ";
        const string extend = " extend google.protobuf.FieldOptions { optional O o = 50000; }";
        var expected = Parse(
            start + "message M { optional int32 a = 1 [(p.o) = {tags: [\"x\", \"y\"], max: 2.0, min: 1}]; }" + extend);
        Assert.Contains(
            "[(p.o) = {\n    max: 2,\n    min: 1,\n    tags: [\n      \"x\",\n      \"y\"\n    ]\n  }]",
            expected.NormalizedText);
        Assert.Equal(
            expected.NormalizedText,
            Parse(
                start
                    + "message M { optional int32 a = 1 [(o).min = 1, (o).max = 2, (o).tags = \"x\", (o).tags = \"y\"]; }"
                    + extend).NormalizedText);
    }

    [Fact]
    public void A_descriptor_in_base64_is_the_same_schema()
    {
        const string text = """
            syntax = "proto3"; package a.b; import "google/protobuf/any.proto"; option java_multiple_files = true;
            message M { string some_text = 1; map<string, N> the_map = 2; oneof o { int32 i = 3; } optional google.protobuf.Any t = 5; reserved 7 to 8; reserved "x";
              message N { repeated E e = 1 [packed = false]; } } enum E { A = 0; reserved 2; }
            """;
        var schema = Parse(text);
        var serialized = schema.TextAs("serialized");
        Assert.Equal(schema.NormalizedText, Parse(serialized).NormalizedText);

        // Google's own library accepts the descriptor, with all names resolved.
        var file = FileDescriptor.BuildFromByteStrings([
            Google.Protobuf.WellKnownTypes.AnyReflection.Descriptor.SerializedData,
            Google.Protobuf.ByteString.FromBase64(serialized)])[^1];
        var message = Assert.Single(file.MessageTypes);
        Assert.True(message.FindFieldByName("the_map").IsMap);
        Assert.True(message.FindFieldByName("t").HasPresence);
        Assert.Equal("someText", message.FindFieldByName("some_text").JsonName);
    }

    [Theory]
    [InlineData("message M {", "Line 1, column 12")]
    [InlineData("message M {\n  string a = x;\n}", "Line 2, column 14: a whole number")]
    [InlineData("mesage M {}", "'mesage' begins no declaration")]
    [InlineData("message M { optional string a = 0; }", "number 0")]
    [InlineData("message M { optional string a = 1; optional string b = 1; }", "have the number 1")]
    [InlineData("message M { optional string a = 1; optional string a = 2; }", "'a' stands twice")]
    [InlineData("message M { optional N a = 1; }", "The type 'N' of 'M.a' is not defined")]
    [InlineData("message M { reserved 1 to 5; optional string a = 3; }", "the number 3, which is reserved")]
    [InlineData("syntax = \"proto4\"; message M {}", "proto4")]
    [InlineData("syntax = \"proto3\"; message M { required string a = 1; }", "required")]
    [InlineData("syntax = \"proto3\"; enum E { A = 1; }", "begin with a constant of 0")]
    [InlineData("message M { map<double, string> a = 1; }", "keys of the type 'double'")]
    [InlineData("message M { /* }", "the comment has no end")]
    [InlineData("import \"x\nmessage M {}", "the string has no end")]
    public void An_invalid_schema_is_rejected_with_the_error_location(string text, string message) =>
        Assert.Contains(message, Assert.Throws<InvalidSchemaException>(() => Parse(text)).Message);

    private static ParsedSchema Parse(string text) => ParsedSchema.Parse(SchemaFormat.Protobuf, text);
}
