using Milena.Protocol.Generator;

namespace Milena.Foundation.Tests.Protocol;

/// <summary>
/// The spec files also serve as the protocol's reference documentation, so every field needs a comment.
/// </summary>
public sealed class CommentTests
{
    public static TheoryData<string> Files => [.. Specs.Files];

    [Theory]
    [MemberData(nameof(Files))]
    public void Every_field_has_a_comment(string file) => Assert.All(
        Specs.Read(file).SelectMany(EnumerateFields),
        field => Assert.True(field.Comment.Length > 0, $"{file}({field.Line}): {field.Name} has no comment"));

    [Theory]
    [MemberData(nameof(Files))]
    public void The_comment_of_a_nullable_field_mentions_null(string file) => Assert.All(
        Specs.Read(file).SelectMany(EnumerateFields).Where(field => !field.Nullable.IsNone),
        field =>
            Assert.True(
                field.Comment.Contains("null", StringComparison.Ordinal),
                $"{file}({field.Line}): {field.Name} does not say what null means"));

    private static IEnumerable<FieldSpec> EnumerateFields(MessageSpec message) =>
        message.Fields.Concat(message.CommonStructs).SelectMany(EnumerateFields);

    private static IEnumerable<FieldSpec> EnumerateFields(FieldSpec field) =>
        field.Fields.SelectMany(EnumerateFields).Prepend(field);
}
