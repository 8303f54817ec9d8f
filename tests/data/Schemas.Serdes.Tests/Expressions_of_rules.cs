using System.Text.Json;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes.Tests;

/// <summary>The two languages of rules, each with the traits that rules are written with.</summary>
[Trait("Set", "Full")]
public sealed class Expressions_of_rules
{
    private const string Message = """{"name":"Zoë 🌍","age":30,"score":1.5,"note":null,"tags":["a","b"],"address":{"city":"Rome"}}""";

    [Theory]
    [InlineData("message.age >= 18 && message.name.startsWith('Z')", "true")]
    [InlineData("has(message.note) && !has(message.email) && message.note == null", "true")]
    [InlineData("message.email == 'a' || message.age == 30.0", "true")]
    [InlineData("message.tags.exists(tag, tag == 'b') && 'c' in message.tags", "false")]
    [InlineData("message.tags.map(tag, tag + message.address.city)", """["aRome","bRome"]""")]
    [InlineData("{'city': message.address['city'], 'n': size(message.name), 'next': message.age % 7 - -1}", """{"city":"Rome","n":5,"next":3}""")]
    [InlineData("message.name.substring(0, 3).upperAscii().replace('O', '0')", "\"Z0ë\"")]
    [InlineData(@"'123-45'.matches(r'\d{3}-\d{2}') && !'x123-45'.matches('[0-9-]+')", "true")]
    [InlineData("timestamp('2026-01-01T00:00:00Z') + duration('36h') < now ? 'past' : 'future'", "\"past\"")]
    [InlineData("'a@example.org'.isEmail() && '::1'.isIpv6() && !'a b'.isHostname()", "true")]
    [InlineData("string(duration('1m') + duration('0.57s'))", "\"60.57s\"")]
    [InlineData("message.age / 0 > 1", "divides by zero")]
    [InlineData("message.age * 1.5", "'*' takes no int and double")]
    [InlineData("message.age ==", "'the end' is not expected at character 15")]
    public void Cel(string expression, string expected)
    {
        RuleBudget.Begin();
        try
        {
            Assert.Equal(expected, JsonataValues.TextOf(CelParser.Parse(expression).Evaluate(new CelScope("now", DateTimeOffset.MaxValue, new CelScope("message", Read(), null)))) is var text && expected[0] == '"' ? $"\"{text}\"" : text);
        }
        catch (CelException e)
        {
            Assert.Contains(expected, e.Message, StringComparison.Ordinal);
        }
    }

    /// <summary>Each function with a text that it takes, and those that only look like one.</summary>
    [Theory]
    [InlineData("isEmail", "o'neil+a@mail.example.org", "joe smith@example.org", "joe@example", "a@b..c", "joe@example.org ", "@example.org")]
    [InlineData("isHostname", "a-1.example.org", "a_b.example.org", "-a.org", "10.0.0.300")]
    [InlineData("isIpv4", "10.0.0.1", "1.2.3", "0x7f.1", "::1", "010.0.0.1")]
    [InlineData("isIpv6", "2001:db8::1", "[::1]", "10.0.0.1", "::1%eth0")]
    [InlineData("isUri", "https://example.org/a%20b?c=1#d", "/x", "https://example.org/a b", "example.org")]
    [InlineData("isUriRef", "../x?y=1", "/x y", "%zz")]
    [InlineData("isUuid", "00112233-4455-6677-8899-aabbccddeeff", "{00112233-4455-6677-8899-aabbccddeeff}", "00112233445566778899aabbccddeeff")]
    public void Formats_in_Cel(string function, string taken, params string[] refused)
    {
        RuleBudget.Begin();
        Assert.True(Is(taken));
        Assert.All(refused, text => Assert.False(Is(text), text));

        bool Is(string text) => CelParser.Parse($"text.{function}()").Evaluate(new CelScope("text", text, null)) is true;
    }

    [Theory]
    [InlineData("$merge([$sift($, function($v, $k) {$k in ['age', 'note']}), {'title': $.'name'}])", """{"age":30,"note":null,"title":"Zoë \uD83C\uDF0D"}""")]
    [InlineData("$ ~> |$|{'age': age + 1}, ['name', 'note', 'tags', 'address']|", """{"age":31,"score":1.5}""")]
    [InlineData("{'first': tags[0], 'last': tags[-1], 'both': $join(tags, '-'), 'none': missing.field}", """{"first":"a","last":"b","both":"a-b"}""")]
    [InlineData("$count($distinct([1..1000000]))", "1000000")]
    [InlineData("$not(missing) and $not(note)", "true")]
    [InlineData("$split('a1b2c', /([0-9])/)", """["a","b","c"]""")]
    [InlineData("($f := function($n) { $n <= 1 ? 1 : $n * $f($n - 1) }; [1..4].$f($))", "[1,2,6,24]")]
    [InlineData("($f := function($n) { $f($n) }; $f(1))", "levels deep")]
    [InlineData("$string($reduce([1..99999], function($all, $one) {{'all': $all}}))", "levels deep")]
    [InlineData("$reduce([1..300000], function($all, $one) {[[$all]]}).name", "levels deep")]
    [InlineData("$boolean($reduce([1..300000], function($all, $one) {[[$all]]}))", "levels deep")]
    [InlineData("$reduce([1..300000], function($all, $one) {$all ~> $trim}, $trim)('a')", "levels deep")]
    [InlineData("$string($ ~> |$|{'self': $}|) ~> $length() > 200", "true")]
    [InlineData("name + 1", "'+' takes numbers")]
    public void Jsonata(string expression, string expected)
    {
        RuleBudget.Begin();
        try
        {
            Assert.Equal(expected, JsonataValues.TextOf(JsonataEvaluator.Evaluate(JsonataParser.Parse(expression), Read())));
        }
        catch (JsonataException e)
        {
            Assert.Contains(expected, e.Message, StringComparison.Ordinal);
        }
    }

    /// <summary>Each would take the memory or the time of the whole process.</summary>
    [Theory]
    [InlineData("", "['a']", ".map(a, a + a)")]
    [InlineData("", "[[1]]", ".map(a, a + a)")]
    [InlineData("", "'a'", ".replace('a', 'aaaaaaaaaa')")]
    [InlineData("", "[1]", ".map(a, {'l': a, 'r': a})")]
    [InlineData("[1, 2].all(a, ", "true", ")")]
    public void Cel_that_asks_for_too_much(string before, string inner, string behind)
    {
        RuleBudget.Begin();
        var expression = CelParser.Parse($"{string.Concat(Enumerable.Repeat(before, 60))}{inner}{string.Concat(Enumerable.Repeat(behind, 60))}");
        Assert.Throws<FormatException>(() => JsonataValues.TextOf(expression.Evaluate(null)));
    }

    [Theory]
    [InlineData("$reduce([1..60], function($all, $one) {$all & $all}, 'a')")]
    [InlineData("$reduce([1..60], function($all, $one) {$append($all, $all)}, [1, 2])")]
    [InlineData("$reduce([1..60], function($all, $one) {{'l': $all, 'r': $all}}, 1).**")]
    [InlineData("[1..1000000].[1..1000000]")]
    [InlineData("[1..1000000].$pad('', 1000000)")]
    public void Jsonata_that_asks_for_too_much(string expression)
    {
        RuleBudget.Begin();
        var problem = Assert.ThrowsAny<Exception>(() => JsonataEvaluator.Evaluate(JsonataParser.Parse(expression), Read()));
        Assert.Contains("too much data", problem.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_item_of_a_long_list_may_ask_for_its_size()
    {
        RuleBudget.Begin();
        var scope = new CelScope("items", Enumerable.Range(0, 100_000).Select(i => (object?)(long)i).ToList(), null);
        Assert.True(CelParser.Parse("items.all(item, item < items.size())").Evaluate(scope) is true);
    }

    [Fact]
    public void Null_in_a_record_is_a_field_that_is_not_set()
    {
        RuleBudget.Begin();
        var scope = new CelScope("message", new ValueMap("Order") { ["note"] = null, ["id"] = 0L }, null);
        Assert.True(CelParser.Parse("has(message.id) && !has(message.note) && message.note == null").Evaluate(scope) is true);
    }

    private static object? Read()
    {
        using var document = JsonDocument.Parse(Message);
        return PlainJson.Read(document.RootElement);
    }
}
