using Google.Protobuf;
using Google.Protobuf.Reflection;
using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>
/// Confluent's serializers register each file as a descriptor in base64, and each of its imports too.
/// </summary>
public sealed class ProtobufDescriptorTests
{
    private const string Person =
        "syntax = \"proto3\"; package p; import \"name.proto\"; message Person { p.Name name = 1; }";

    private static readonly string[] Declarations =
    [
        "package p;",
        "import public \"google/protobuf/any.proto\";",
        "option java_package = \"x\";",
        "import \"google/protobuf/descriptor.proto\"; extend google.protobuf.FieldOptions { repeated bool secret = 50000; }",
        "import \"google/protobuf/empty.proto\"; service S { rpc Go(google.protobuf.Empty) returns (stream google.protobuf.Empty); }",
        "enum E { A = 0; }",
        "message M { repeated string text = 1; oneof choice { int32 number = 2; } }",
    ];

    [Theory]
    [InlineData("")]
    [InlineData("syntax = \"proto3\";")]
    [InlineData("edition = \"2023\";")]
    public void Every_combination_of_declarations_round_trips_through_a_descriptor(string syntax)
    {
        // Each bit selects one declaration. A completely empty text is skipped.
        for (var mask = syntax.Length == 0 ? 1 : 0; mask < 1 << Declarations.Length; mask++)
        {
            var schema = Parse(syntax + string.Concat(Declarations.Where((_, index) => ((mask >> index) & 1) == 1)));
            var read = Parse(schema.TextAs("serialized"));
            Assert.Equal(schema.NormalizedText, read.NormalizedText);
            Assert.Equal(read.NormalizedText, Parse(read.CanonicalText).NormalizedText);
        }
    }

    [Fact]
    public void A_descriptor_of_an_edition_keeps_its_features()
    {
        var file = new FileDescriptorProto { Syntax = "editions", Edition = Edition._2023 };
        var field = new FieldDescriptorProto
        {
            Name = "a",
            Number = 1,
            Type = FieldDescriptorProto.Types.Type.Int32,
            Options = new() { Features = new() { FieldPresence = FeatureSet.Types.FieldPresence.Implicit } },
        };
        file.MessageType.Add(new DescriptorProto { Name = "M", Field = { field } });
        Assert.Equal(
            Parse("edition = \"2023\"; message M { int32 a = 1 [features.field_presence = IMPLICIT]; }").NormalizedText,
            Parse(Convert.ToBase64String(file.ToByteArray())).NormalizedText);
    }

    [Fact]
    public void The_descriptor_of_an_empty_file_is_a_schema() =>
        Assert.Empty(
            Parse(Convert.ToBase64String(new FileDescriptorProto { Name = "a.proto" }.ToByteArray())).CanonicalText);

    [Theory]
    [InlineData("nonsense")]
    [InlineData("CgF4")]
    public void Base64_that_is_not_a_descriptor_is_rejected(string text) =>
        Assert.Throws<InvalidSchemaException>(() => Parse(text));

    [Fact]
    public void A_reference_may_be_named_after_its_message()
    {
        static ParsedSchema ParseWithReference(string name, string message) =>
            Parse(Person, new ReferencedSchema(name, $"package p; message {message}", []));
        const string text = "Name { optional string text = 1; }";
        Assert.Empty(ParseWithReference("p.Name", text).FindProblemsReading(ParseWithReference("name.proto", text)));
        Assert.NotEmpty(
            ParseWithReference("p.Name", "Name { optional int32 text = 1; }")
                .FindProblemsReading(ParseWithReference("name.proto", text)));
        Assert.Contains(
            "p.Name", Assert.Throws<InvalidSchemaException>(() => ParseWithReference("p.Other", "Other {}")).Message);
    }

    private static ParsedSchema Parse(string text, params ReferencedSchema[] references) =>
        ParsedSchema.Parse(SchemaFormat.Protobuf, text, references);
}
