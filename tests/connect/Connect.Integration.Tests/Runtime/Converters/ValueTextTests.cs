using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

/// <summary>Tests how header values are formatted as text, and how types are inferred from text.</summary>
public sealed class ValueTextTests
{
    public static TheoryData<string, Schema?, object?> Texts => new()
    {
        { "", Schema.String, "" },
        { "hello, world", Schema.String, "hello, world" },
        { "null", null, null },
        { "true", Schema.Boolean, true },
        { "true}", Schema.String, "true}" },
        { "1", Schema.Int8, (sbyte)1 },
        { "-129", Schema.Int16, (short)-129 },
        { "5.0", Schema.Int8, (sbyte)5 },
        { "70000", Schema.Int32, 70000 },
        { "5000000000", Schema.Int64, 5000000000 },
        { "9223372036854775808", LogicalTypes.DecimalSchema(0), BigDecimal.Parse("9223372036854775808") },
        { "1.5", Schema.Float32, 1.5f },
        { "1.5E100", Schema.Float64, 1.5E100 },
        { "1.2.3", Schema.String, "1.2.3" },
        { "3:foo", Schema.String, "3:foo" },
        { "2026-01-31", LogicalTypes.DateSchema, new DateOnly(2026, 1, 31) },
        { "2026-01-32", Schema.String, "2026-01-32" },
        { "12:34:56.789Z", LogicalTypes.TimeSchema, new TimeOnly(12, 34, 56, 789) },
        {
            "2026-01-31T12:34:56.789Z",
            LogicalTypes.TimestampSchema,
            new DateTime(2026, 1, 31, 12, 34, 56, 789, DateTimeKind.Utc)
        },
        { "[1, 300, 2.5]", Schema.OfArray(Schema.Float32), new List<object?> { 1f, 300f, 2.5f } },
        { "[1, null]", Schema.OfArray(Schema.Int8.Optional()), new List<object?> { (sbyte)1, null } },
        { "[1, \"a\"]", new Schema(SchemaType.Array), new List<object?> { (sbyte)1, "a" } },
        { "[]", new Schema(SchemaType.Array), new List<object?>() },
        { "[hello]", Schema.String, "[hello]" },
        { "[1] and more", Schema.String, "[1] and more" },
        { """{"a":1,"b":{"c":[12:34:56.789Z]}}""", new Schema(SchemaType.Map) { KeySchema = Schema.String }, null },
        {
            """{"a\"":true}""",
            Schema.OfMap(Schema.String, Schema.Boolean),
            new Dictionary<object, object?> { ["a\""] = true }
        },
    };

    [Theory]
    [MemberData(nameof(Texts))]
    public void The_schema_is_inferred_from_the_text(string text, Schema? schema, object? value)
    {
        var read = ValueText.Read(text);

        Assert.Equal(schema, read.Schema);
        Assert.True(
            value is null ? schema is null == read.Value is null : DataValues.AreEqual(value, read.Value),
            $"{text} was read as {read.Value}");
    }

    [Fact]
    public void Values_round_trip_through_text()
    {
        object?[] values =
        [
            "plain",
            true,
            (sbyte)3,
            1.25f,
            new DateOnly(2026, 1, 31),
            new DateTime(2026, 1, 31, 0, 0, 0, DateTimeKind.Utc),
            new List<object?> { "quoted \" and \\", "b" },
            new Dictionary<object, object?> { ["a"] = new List<object?> { (short)300 }, ["b"] = null },
        ];

        Assert.All(
            values,
            value => Assert.True(
                DataValues.AreEqual(value, ValueText.Read(ValueText.Write(value)).Value), $"{ValueText.Write(value)}"));
    }

    [Fact]
    public void Extremely_nested_or_long_input_is_read_as_a_string()
    {
        var deep = new string('[', 1_000_000);
        var wide = new string('9', 1_000_000);

        Assert.Equal(deep, ValueText.Read(deep).Value);
        Assert.Equal(wide, ValueText.Read(wide).Value);
    }
}
