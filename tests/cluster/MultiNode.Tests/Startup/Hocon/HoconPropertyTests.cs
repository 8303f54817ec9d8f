using System.Text.Json;
using FsCheck;
using Milena.Host.Configuration.Hocon;
using static Milena.Foundation.Tests.Fuzz.PropertyCheck;

namespace Milena.MultiNode.Tests.Startup.Hocon;

public sealed class HoconPropertyTests
{
    private static readonly string[] Pieces =
    [
        "a", "b", "a = 1\n", "b { a = x }\n", "a = ${b}\n", "b += 2\n", "${?a}", "${", ".", "=", ":", "{", "}", "[",
        "]", ",", "\"", "\"\"\"", "\\", "\\u00", "#", "//", " ", "\n", "null", "include ",
    ];

    [Fact]
    public void Any_text_gives_values_that_round_trip_or_an_error_with_a_place() => ForAllTexts(Pieces, text =>
    {
        string rendered;
        try
        {
            rendered = HoconFile.Render(Parse(text).Root);
        }
        catch (FormatException e)
        {
            Assert.Matches(@"^line \d+, column \d+: ", e.Message);
            return;
        }

        Assert.Equal(rendered, HoconFile.Render(Parse(rendered).Root));
    });

    [Fact]
    public void A_key_and_a_value_in_JSON_are_read_unchanged() =>
        ForAll<(NonEmptyString Key, NonNull<string> Value)>(field =>
        {
            var values = new Dictionary<string, string> { [field.Key.Get] = field.Value.Get };
            var (key, value) = Assert.Single(Parse(JsonSerializer.Serialize(values)).Root.Fields);

            Assert.Equal((field.Key.Get, field.Value.Get), (key, Assert.IsType<Value.Scalar>(value).Text));
        });

    private static HoconFile Parse(string text) => new(text, findVariable: _ => null);
}
