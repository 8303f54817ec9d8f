using System.Text.Json;
using Milena.Schemas.Rules;
using Milena.Schemas.Serdes;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>Tests CEL and JSONata, the expression languages of schema rules.</summary>
[Trait("Set", "Full")]
public sealed class RuleExpressionTests
{
    private const string Message =
        """{"name":"Zoë 🌍","age":30,"score":1.5,"note":null,"tags":["a","b"],"address":{"city":"Rome"}}""";

    [Theory]
    [InlineData("message.age >= 18 && message.name.startsWith('Z')", "true")]
    [InlineData("has(message.note) && !has(message.email) && message.note == null", "true")]
    [InlineData("message.email == 'a' || message.age == 30.0", "true")]
    [InlineData("message.tags.exists(tag, tag == 'b') && 'c' in message.tags", "false")]
    [InlineData("message.tags.map(tag, tag + message.address.city)", """["aRome","bRome"]""")]
    [InlineData(
        "{'city': message.address['city'], 'n': size(message.name), 'next': message.age % 7 - -1}",
        """{"city":"Rome","n":5,"next":3}""")]
    [InlineData("message.name.substring(0, 3).upperAscii().replace('O', '0')", "\"Z0ë\"")]
    [InlineData(@"'123-45'.matches(r'\d{3}-\d{2}') && !'x123-45'.matches('^[0-9-]+$')", "true")]
    [InlineData("'my card is 4111111111111111.'.matches('[0-9]{16}')", "true")]
    [InlineData(
        @"['٤١'.matches(r'\d'), 'a\n'.matches('a$'), '号41'.matches(r'\b41\b'), '🌍'.matches('^.$')]",
        "[false,false,true,true]")]
    [InlineData("'a1'.matches('^[[:alpha:]](?P<digit>[[:digit:]])$')", "true")]
    [InlineData("'a'.matches('a)(')", "has a ) without a (")]
    [InlineData("{'e-mail': 1}.`e-mail` == 1 && !has(message.`first name`)", "true")]
    [InlineData(
        "[9223372036854775807 < 9223372036854775808.0, 9223372036854775806 < 9223372036854775807]", "[false,true]")]
    [InlineData(@"'\uFF21' < '🌍'", "true")]
    [InlineData("duration('2000000h') + duration('2000000h')", "too large")]
    [InlineData("duration('3000000h')", "at most 292 years")]
    [InlineData("type(now) == google.protobuf.Timestamp && type(duration('0')) == google.protobuf.Duration", "true")]
    [InlineData(
        "'%s: %d%% %.2f %e %X %s'.format([message.name, 7, 0.125, 1500, 255, {'b': [null], 'a': 1.5}])",
        "\"Zoë 🌍: 7% 0.12 1.500000e+03 FF {a: 1.5, b: [null]}\"")]
    [InlineData(
        @"[message.name.reverse(), 'ab'.replace('', '-'), strings.quote('a\n')]", """["🌍 ëoZ","-a-b-","\"a\\n\""]""")]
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
            var scope = new CelScope("now", DateTimeOffset.MaxValue, new CelScope("message", ParseMessage(), null));
            var text = JsonataText.Of(CelParser.Parse(expression).Evaluate(scope));
            Assert.Equal(expected, expected[0] == '"' ? $"\"{text}\"" : text);
        }
        catch (CelException e)
        {
            Assert.Contains(expected, e.Message, StringComparison.Ordinal);
        }
    }

    /// <summary>Each case gives a function, one string that it accepts, and similar strings that it rejects.</summary>
    [Theory]
    [InlineData(
        "isEmail", "o'neil+a@mail.example.org", "joe smith@example.org", "joe@example", "a@b..c", "joe@example.org ",
        "@example.org")]
    [InlineData("isHostname", "a-1.example.org", "a_b.example.org", "-a.org", "10.0.0.300")]
    [InlineData("isIpv4", "10.0.0.1", "1.2.3", "0x7f.1", "::1", "010.0.0.1")]
    [InlineData("isIpv6", "2001:db8::1", "[::1]", "10.0.0.1", "::1%eth0")]
    [InlineData("isUri", "https://example.org/a%20b?c=1#d", "/x", "https://example.org/a b", "example.org")]
    [InlineData("isUriRef", "../x?y=1", "/x y", "%zz")]
    [InlineData(
        "isUuid",
        "00112233-4455-6677-8899-aabbccddeeff",
        "{00112233-4455-6677-8899-aabbccddeeff}",
        "00112233445566778899aabbccddeeff")]
    public void Cel_format_functions_accept_only_valid_strings(string function, string taken, params string[] rejected)
    {
        RuleBudget.Begin();
        Assert.True(IsValid(taken));
        Assert.All(rejected, text => Assert.False(IsValid(text), text));

        bool IsValid(string text) =>
            CelParser.Parse($"text.{function}()").Evaluate(new CelScope("text", text, null)) is true;
    }

    [Theory]
    [InlineData(
        "$merge([$sift($, function($v, $k) {$k in ['age', 'note']}), {'title': $.'name'}])",
        """{"age":30,"note":null,"title":"Zoë 🌍"}""")]
    [InlineData("$ ~> |$|{'age': age + 1}, ['name', 'note', 'tags', 'address']|", """{"age":31,"score":1.5}""")]
    [InlineData(
        "{'first': tags[0], 'last': tags[-1], 'both': $join(tags, '-'), 'none': missing.field}",
        """{"first":"a","last":"b","both":"a-b"}""")]
    [InlineData("$count($distinct([1..300000]))", "300000")]
    [InlineData("{'a': $not(missing), 'b': $not(note), 'c': $contains(name, missing)}", """{"b":true}""")]
    [InlineData("$assert(missing > 1, 'too small')", "too small")]
    [InlineData(
        "[0.000002, 0.0000002, 3e20, -3.5e21, 0.1 + 0.2, 1234.5]",
        "[0.000002,2e-7,300000000000000000000,-3.5e+21,0.3,1234.5]")]
    [InlineData(
        "$string({'a': [1, {}], 'b': '\\u0001\"'}, true)",
        "{\n  \"a\": [\n    1,\n    {}\n  ],\n  \"b\": \"\\u0001\\\"\"\n}")]
    [InlineData("age.function($a, $b)<n-n:n>{$a - $b}(1)", "29")]
    [InlineData("function($all)<a<n>>{$count($all)}(tags)", "A function does not take ([\"a\",\"b\"])")]
    [InlineData("$substring(name, '1')", "'$substring' does not take")]
    [InlineData("$map([1, 2], $string)", """["1","2"]""")]
    [InlineData(
        "[$encodeUrl('/a b?ë=(1)'), $encodeUrlComponent('/(ë)'), $decodeUrl('%2f%20%C3%AB')]",
        """["/a%20b?%C3%AB=(1)","%2F(%C3%AB)","%2f ë"]""")]
    [InlineData("$decodeUrlComponent('%C3')", "has no value here")]
    [InlineData(
        "[$number('0xfF'), $formatBase(-35, 36), $round(1.25e-20, 21), $round(2.675, 2), $toMillis('1971')]",
        """[255,"-z",1.2e-20,2.68,31536000000]""")]
    [InlineData("$toMillis('03/04/2025')", "'$toMillis' does not take")]
    [InlineData(
        @"[$contains('٤', /\d/), $contains('a\n', /a$/), $contains('é1', /\b1/), $contains('A', /a/i)]",
        "[false,false,true,true]")]
    [InlineData(
        "$replace('abcdefghij', /(a)(b)(c)(d)(e)(f)(g)(h)(i)(j)/, '$10$11') & $replace('x', /.*/, 'y')", "ja1y")]
    [InlineData("/[0-9]/('a1b2').next().start", "3")]
    [InlineData(
        "$split('a-b', function($s) {{'match': '-', 'start': 1, 'end': 2, 'next': function() {missing}}})",
        """["a","b"]""")]
    [InlineData("($sum := function($n, $all) { $n = 0 ? $all : $sum($n - 1, $all + $n) }; $sum(5000, 0))", "12502500")]
    [InlineData("{'rows': [[1, 2], [3]]}.rows[1]", "[3]")]
    [InlineData("address.1", "cannot be a step")]
    [InlineData("$split('a1b2c', /([0-9])/)", """["a","b","c"]""")]
    [InlineData("($f := function($n) { $n <= 1 ? 1 : $n * $f($n - 1) }; [1..4].$f($))", "[1,2,6,24]")]
    [InlineData("($f := function($n) { 1 + $f($n) }; $f(1))", "levels deep")]
    [InlineData("$string($reduce([1..99999], function($all, $one) {{'all': $all}}))", "levels deep")]
    [InlineData("$reduce([1..300000], function($all, $one) {[[$all]]}).name", "levels deep")]
    [InlineData("$boolean($reduce([1..300000], function($all, $one) {[[$all]]}))", "levels deep")]
    [InlineData("$reduce([1..300000], function($all, $one) {$all ~> $trim}, $trim)('a')", "levels deep")]
    [InlineData("$string($ ~> |$|{'self': $}|) ~> $length() > 150", "true")]
    [InlineData("name + 1", "'+' takes numbers")]
    [InlineData("$sum([{'a': 1, 'n': 1}, {'n': 10}, {'a': 2, 'n': 100}]^(>a)[-1].n)", "10")]
    public void Jsonata(string expression, string expected)
    {
        RuleBudget.Begin();
        try
        {
            Assert.Equal(
                expected, JsonataText.Of(JsonataEvaluator.Evaluate(JsonataParser.Parse(expression), ParseMessage())));
        }
        catch (JsonataException e)
        {
            Assert.Contains(expected, e.Message, StringComparison.Ordinal);
        }
    }

    /// <summary>Each expression grows exponentially, and would exhaust memory or CPU time without the budget.</summary>
    [Theory]
    [InlineData("", "['a']", ".map(a, a + a)")]
    [InlineData("", "[[1]]", ".map(a, a + a)")]
    [InlineData("", "'a'", ".replace('a', 'aaaaaaaaaa')")]
    [InlineData("", "[1]", ".map(a, {'l': a, 'r': a})")]
    [InlineData("[1, 2].all(a, ", "true", ")")]
    public void Cel_evaluation_stops_when_the_budget_is_exhausted(string before, string inner, string behind)
    {
        BeginSmallBudget();
        var expression = CelParser.Parse(
            $"{string.Concat(Enumerable.Repeat(before, 60))}{inner}{string.Concat(Enumerable.Repeat(behind, 60))}");
        Assert.Throws<FormatException>(() => JsonataText.Of(expression.Evaluate(null)));
    }

    [Theory]
    [InlineData("$reduce([1..60], function($all, $one) {$all & $all}, 'a')")]
    [InlineData("$reduce([1..60], function($all, $one) {$append($all, $all)}, [1, 2])")]
    [InlineData("$reduce([1..60], function($all, $one) {{'l': $all, 'r': $all}}, 1).**")]
    [InlineData("[1..100000].[1..100000]")]
    [InlineData("[1..100000].$pad('', 1000000)")]
    public void Jsonata_evaluation_stops_when_the_budget_is_exhausted(string expression)
    {
        BeginSmallBudget();
        var problem = Assert.ThrowsAny<Exception>(
            () => JsonataEvaluator.Evaluate(JsonataParser.Parse(expression), ParseMessage()));
        Assert.Contains("too much data", problem.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_range_may_end_at_the_largest_integer()
    {
        RuleBudget.Begin();
        var expression = JsonataParser.Parse("$count([9223372036854775806..9223372036854775807])");
        Assert.True(JsonataEvaluator.Evaluate(expression, ParseMessage()) is 2L);
    }

    [Fact]
    public void Calling_size_for_each_item_of_a_long_list_stays_within_the_budget()
    {
        RuleBudget.Begin();
        var scope = new CelScope("items", Enumerable.Range(0, 100_000).Select(i => (object?)(long)i).ToList(), null);
        Assert.True(CelParser.Parse("items.all(item, item < items.size())").Evaluate(scope) is true);
    }

    [Fact]
    public void Has_returns_false_for_a_null_record_field()
    {
        RuleBudget.Begin();
        var scope = new CelScope("message", new ValueMap("Order") { ["note"] = null, ["id"] = 0L }, null);
        Assert.True(
            CelParser.Parse("has(message.id) && !has(message.note) && message.note == null").Evaluate(scope) is true);
    }

    /// <summary>
    /// Leaves only a small budget, because the full one takes seconds to use up. The tests lose nothing by that: work
    /// that is not charged would run forever with any budget.
    /// </summary>
    private static void BeginSmallBudget()
    {
        RuleBudget.Begin();
        RuleBudget.Spend(RuleBudget.MaxUnits - 1_000_000);
    }

    private static object? ParseMessage()
    {
        using var document = JsonDocument.Parse(Message);
        return RuleJsonCodec.Read(document.RootElement);
    }
}
