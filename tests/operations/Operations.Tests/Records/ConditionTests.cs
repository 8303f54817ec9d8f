using Milena.Operations.Records;

namespace Milena.Operations.Tests.Records;

public sealed class ConditionTests
{
    private static readonly ShownRecord Order = new(
        "orders",
        3,
        42,
        new DateTimeOffset(2026, 5, 1, 12, 0, 0, TimeSpan.Zero),
        new ShownPart(PartFormat.Text, "1007", 4),
        new ShownPart(
            PartFormat.Json,
            """{"total":120.5,"Customer":{"country":"CH","name":"O'Hara"},"items":[{"sku":"W-1"},{"sku":"W-2"}],"note":null,"offset":7,"id":9007199254740993,"paid":true,"at":"2026-05-01T10:00:00+02:00"}""",
            100),
        [new ShownHeader("source", "webshop")],
        104);

    [Theory]
    [InlineData("total > 100")]
    [InlineData("total = 120.50 and paid = true")]
    [InlineData("value.total <= 120.5")]
    [InlineData("customer.country = 'CH'")]
    [InlineData("customer.name = 'O''Hara'")]
    [InlineData("items[1].sku = 'W-2'")]
    [InlineData("items contains 'w-1'")]
    [InlineData("not total < 100")]
    [InlineData("total < 100 or (partition = 3 and offset >= 42)")]
    [InlineData("value.offset = 7")]
    [InlineData("key = 1007")]
    [InlineData("KEY contains '00'")]
    [InlineData("headers.source != 'app'")]
    [InlineData("headers.other is null and note IS NULL and total is not null")]
    [InlineData("timestamp > '2026-05-01' and timestamp < '2026-05-01T12:00:01Z'")]
    [InlineData("at = '2026-05-01T08:00:00Z'")]
    [InlineData("id != 9007199254740992")]
    [InlineData("`Customer`.\"country\" <> 'DE'")]
    [InlineData("WHERE customer->country IN ('LI', 'CH') AND total NOT BETWEEN 1 AND 100")]
    [InlineData("total * 2 - 1 >= 240 and (total + 1) / 2 < 61")]
    [InlineData("customer.name like 'O%a' and customer.name not like 'o%' and headers.source like 'web_hop'")]
    [InlineData("lcase(customer.country) || '-' || partition = 'ch-3'")]
    [InlineData("array_length(items) = 2 and substring(key, 2, 2) = '00' and coalesce(note, 'none') = 'none'")]
    [InlineData("total < id and 100 < total")]
    [InlineData("rowtime between '2026-05-01' and '2026-05-02' and rowtime < now() - 3600000")]
    [InlineData("timestamp = 1777636800000")]
    [InlineData("total not in (1, 2) and not (total / 0 > 1)")]
    public void Holds(string condition) => Assert.True(RecordCondition.Parse(condition).Holds(Order));

    [Theory]
    [InlineData("123456789012345678901234567890123456.78", "value > 123456789012345678901234567890123456.77")]
    [InlineData("123456789012345678901234567890123456.78", "value + 0.01 = 123456789012345678901234567890123456.79")]
    [InlineData("0.10000000000000000000000000000000000001", "value != 0.1 and value * 10 > 1 and ceil(value) = 1")]
    [InlineData(
        "-2.5",
        "round(value) = -3 and floor(value) = -3 and ceil(value) = -2 and abs(value) = 25e-1 and value % 2 = -.5")]
    [InlineData("1E+3", "value / 8 || '' = '125' and value / 3 > 333.33333333333333333333333333333333")]
    [InlineData("1e999999", "value > 1 and value * 2 is null")]
    public void Numbers_keep_all_their_digits(string value, string condition) =>
        Assert.True(
            RecordCondition.Parse(condition)
                .Holds(Order with { Value = new ShownPart(PartFormat.Text, value, value.Length) }));

    [Theory]
    [InlineData("total > 200")]
    [InlineData("missing = 1")]
    [InlineData("missing != 1")]
    [InlineData("customer.country > 5")]
    [InlineData("items[2].sku = 'W-2'")]
    [InlineData("total.more = 1")]
    [InlineData("key.field = 1")]
    [InlineData("missing not like 'a%'")]
    [InlineData("missing not in (1)")]
    [InlineData("missing not between 1 and 2")]
    [InlineData("total / 0 = total / 0")]
    public void Does_not_hold(string condition) => Assert.False(RecordCondition.Parse(condition).Holds(Order));

    [Theory]
    [InlineData("", "name of a field")]
    [InlineData("total >", "a number, a text in quotes, or the name of a field")]
    [InlineData("total > 1 total", "'and', 'or' or the end")]
    [InlineData("total ~ 1", "At character 7")]
    [InlineData("(total > 1", "')'")]
    [InlineData("name = 'a", "no closing '")]
    [InlineData("items[x] = 1", "index")]
    [InlineData("total is 5", "'null'")]
    [InlineData("some text", "a comparison")]
    [InlineData("total and paid = true", "a comparison")]
    [InlineData("total not 5", "like, in, between or contains")]
    [InlineData("total in 5", "'('")]
    [InlineData("soundex(key) = 'a'", "no function soundex")]
    [InlineData("lower(key, 5) = 'a'", "LOWER has 1 argument, and not 2")]
    public void Syntax_errors_report_what_was_expected_and_where(string condition, string problem) =>
        Assert.Contains(
            problem,
            Assert.Throws<FormatException>(() => RecordCondition.Parse(condition)).Message,
            StringComparison.Ordinal);

    [Fact]
    public void Parentheses_cannot_exhaust_the_stack() =>
        Assert.Throws<FormatException>(() => RecordCondition.Parse($"{new string('(', 9000)}a = 1"));
}
