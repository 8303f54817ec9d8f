using Akka.Configuration;
using Akka.Configuration.Hocon;
using Milena.Host.Configuration.Hocon;
using Milena.Support;

namespace Milena.MultiNode.Tests.Startup.Hocon;

public sealed class HoconFileTests
{
    private static readonly int Seeds = TestProfile.IsNightly ? 10_000 : 200;

    [Theory]
    [InlineData("a {\n  b = 1\n}\n}\nc = secret", "line 4, column 1: This '}' closes nothing.")]
    [InlineData("a {\n  b = 1\nc {\n  d = secret\n}", "line 1, column 3: This '{' is not closed.")]
    [InlineData("a = [1, 2\nb = secret", "line 2, column 3: The value cannot go on here.")]
    [InlineData("a = \"secret\n\"b\" = 1", "line 1, column 5: This quote is not closed on its line.")]
    [InlineData("a = \"\"\"secret\nb = 1", "line 1, column 5: These triple quotes are not closed.")]
    [InlineData("# a\r\"a\" \"secret\"\rb = 1", "line 2, column 1: An '=' is missing")]
    [InlineData("a = 1\r\nb secret", "line 2, column 1: An '=' is missing")]
    [InlineData("a { b = }", "line 1, column 9: A value is expected here, not '}'.")]
    [InlineData("a =\nb = secret", "line 2, column 3: The value cannot go on here.")]
    [InlineData("a =\nb { c = secret }", "line 1, column 1: The value of this key mixes")]
    [InlineData("a = secret:9092", "line 1, column 11: The value cannot go on here.")]
    [InlineData("a = \"C:\\secret\"", "line 1, column 8: This backslash begins no escape.")]
    [InlineData("a..b = secret", "line 1, column 1: This key has a dot too many.")]
    [InlineData("a = 1,, b = secret", "line 1, column 7: A key is expected here.")]
    [InlineData("{ a = 1 } b = secret", "line 1, column 11: The end of the file is expected here.")]
    [InlineData("a = ${secret}", "line 1, column 5: Neither this file nor the environment")]
    [InlineData("a = ${b}\nb = ${a}", "line 2, column 5: Neither this file nor the environment")]
    [InlineData("a { b = ${a} }", "line 1, column 9: This substitution refers to a block that needs its value.")]
    [InlineData("a = ${file:/secret:key}", "line 1, column 5: This substitution is not closed.")]
    [InlineData("a = 1\ninclude \"secret.conf\"", "line 2, column 1: include is not supported.")]
    [InlineData("include required(file(\"secret.conf\"))", "line 1, column 1: include is not supported.")]
    [InlineData(
        "a = [{ b = secret }]", "line 1, column 1: Blocks, arrays and null are not supported within this array.")]
    public void A_syntax_error_reports_its_position_without_revealing_a_value(string text, string message)
    {
        var error = Assert.Throws<FormatException>(() => Read(text));

        Assert.StartsWith(message, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("# one\ra {\r  b = 1\r}\r\uFEFFc = 2", "a.b=1 c=2")]
    [InlineData("""{ "a": { "b": [1, true], "c": "\u00e9" } }""", "a.b=1,true a.c=é")]
    [InlineData("a = ${b.c}/x\nb { c = 1 }\nb.c = ${b.c}2", "a=12/x b.c=12")]
    [InlineData("a = 1, a = ${?UNSET}, b = 1, b = ${?RACK}, c = ${?UNSET}", "a=1 b=north")]
    [InlineData("a += 1\na += 2\nb = ${a} [3]", "a=1,2 b=1,2,3")]
    [InlineData("a = null\na { b += 1, b += 2 }", "a.b=1,2")]
    [InlineData("a { x = 1 }\nb = ${a} { y = ${b.x} }", "a.x=1 b.x=1 b.y=1")]
    [InlineData("a { x = 1 }\na = null\na { y = 2, z = null, n = \"null\" }", "a.y=2 a.n=null")]
    [InlineData("a = \"${file:/etc/key}\", b = 1, b = 1", "a=${file:/etc/key} b=1")]
    public void All_HOCON_syntax_except_include_is_supported(string text, string settings)
    {
        var file = new HoconFile(text, name => name == "RACK" ? "north" : null);

        Assert.Equal(
            settings, string.Join(' ', file.Flatten(file.Root).Select(setting => $"{setting.Key}={setting.Value}")));
        Assert.Empty(file.Warnings);
    }

    [Theory]
    [InlineData("a { b = 1 }\na { b = 2 }", "a.b", "line 1: This setting has no effect, because line 2 sets it too.")]
    [InlineData("\"a.b\" = 1\na.b = 2", "a.b", "line 1: This setting has no effect, because line 2 sets it too.")]
    [InlineData(
        "a = 1\na.b = 2", "a.b", "line 1: This setting has no effect, because of line 2: a key cannot have both")]
    [InlineData("a.b = 1\na = 2", "a", "line 1: This setting has no effect, because of line 2: a key cannot have both")]
    [InlineData(
        "a.b = 1\na = ${TWO}", "a", "line 1: This setting has no effect, because of line 2: a key cannot have both")]
    [InlineData(
        "a = 1\na.b = ${?TWO}", "a.b", "line 1: This setting has no effect, because of line 2: a key cannot have both")]
    public void A_value_overridden_by_a_later_line_causes_a_warning(string text, string key, string warning)
    {
        var file = new HoconFile(text, name => name == "TWO" ? "2" : null);

        Assert.Equal([new(key, "2")], file.Flatten(file.Root));
        Assert.StartsWith(warning, Assert.Single(file.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Deep_nesting_is_rejected_without_a_stack_overflow()
    {
        Assert.Throws<FormatException>(() => Read($"a = {new string('[', 100_000)}"));
        Assert.Throws<FormatException>(() => Read($"{string.Join('.', Enumerable.Repeat('a', 100_000))} = 1"));
        Assert.Throws<FormatException>(
            () => Read(string.Concat(Enumerable.Range(0, 1000).Select(n => $"k{n} = ${{?k{n + 1}}}\n"))));
    }

    /// <remarks>Released versions parse files with Akka's parser, which still parses the <c>akka</c> block.</remarks>
    [Fact]
    public void A_valid_file_gives_the_same_settings_as_Akkas_parser()
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var (text, settings) = new RandomHocon(seed).GenerateValidFile();
            var expected = settings.Select(setting => KeyValuePair.Create(setting.Key, setting.Value)).ToList();

            Assert.Equal(expected, Read(text));
            Assert.Equal(expected, ReadWithAkka(text));
            Assert.Equal(expected, ReadWithAkka(HoconFile.Render(new HoconFile(text, _ => null).Root)));
        }
    }

    [Fact]
    public void A_typo_never_silently_drops_settings_on_other_lines()
    {
        var accepted = 0;
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new RandomHocon(seed);
            var (text, settings) = random.GenerateValidFile();
            foreach (var (changed, typoPosition) in Enumerable.Range(0, 30).Select(_ => random.AddTypo(text)))
            {
                List<KeyValuePair<string, string>> read = [];
                if (Record.Exception(() => read = Read(changed)) is { } error)
                {
                    Assert.Matches(@"^line \d+, column \d+: ", Assert.IsType<FormatException>(error).Message);
                    continue;
                }

                // Look for each setting outside the line with the typo. A typo in a block's name renames all of its
                // keys, so match only on the last numbered part of the key, such as "k7".
                var lost = settings.Where(
                    setting => typoPosition < text.LastIndexOf('\n', setting.Start)
                        || typoPosition > text.IndexOf('\n', setting.End))
                    .Where(
                        setting => !read.Exists(
                            found => found.Value == setting.Value && found.Key.EndsWith(GetKeySuffix(setting.Key))));
                var isWarned = new HoconFile(changed, _ => null).Warnings.Count > 0;
                Assert.True(isWarned || !lost.Any(), $"Seed {seed} loses {string.Join(", ", lost)}:\n{changed}");
                accepted++;
            }
        }

        Assert.InRange(accepted, Seeds * 5, Seeds * 25);

        static string GetKeySuffix(string key) => key[key.Replace("sub-key", "sub-???").LastIndexOf('k')..];
    }

    private static List<KeyValuePair<string, string>> Read(string text)
    {
        var file = new HoconFile(text, _ => null);
        return [.. file.Flatten(file.Root)];
    }

    private static IEnumerable<KeyValuePair<string, string>> ReadWithAkka(string text) =>
        FlattenAkkaValue(ConfigurationFactory.ParseString(text).Root, "");

    private static IEnumerable<KeyValuePair<string, string>> FlattenAkkaValue(HoconValue value, string key)
    {
        if (value.IsObject())
        {
            return value.GetObject().Items.SelectMany(item => FlattenAkkaValue(item.Value, $"{key}.{item.Key}"));
        }

        var text = value.IsArray() ? string.Join(',', value.GetStringList()) : value.GetString() ?? "";
        return [new(key[1..], text)];
    }
}
