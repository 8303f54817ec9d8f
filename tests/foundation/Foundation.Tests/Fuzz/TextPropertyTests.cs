using System.Text;
using System.Text.Unicode;
using FsCheck;
using Milena.Platform.Text;
using Milena.Wire;
using static Milena.Foundation.Tests.Fuzz.PropertyCheck;

namespace Milena.Foundation.Tests.Fuzz;

/// <summary>Properties of the decoding of files, and of Java's properties format.</summary>
public sealed class TextPropertyTests
{
    [Fact]
    public void Bytes_become_the_same_text_or_an_error_with_the_first_invalid_line() => ForAll<byte[]>(bytes =>
    {
        byte[] file = [(byte)'a', .. bytes.Where(value => value != 0)];
        var lines = Encoding.Latin1.GetString(file).Split('\n');
        var invalid = Array.FindIndex(lines, line => !Utf8.IsValid(Encoding.Latin1.GetBytes(line)));
        if (invalid < 0)
        {
            Assert.Equal(file, Encoding.UTF8.GetBytes(TextFile.Decode(file)));
        }
        else
        {
            Assert.Equal(invalid + 1, Assert.Throws<EncodingException>(() => TextFile.Decode(file)).Line);
        }
    });

    [Fact]
    public void Escaped_properties_are_read_back() => ForAll<(NonNull<string> Key, NonNull<string> Value)[]>(pairs =>
    {
        var text = string.Concat(pairs.Select(pair => $"{Escape(pair.Key.Get)}=\\\n  {Escape(pair.Value.Get)}\r\n"));

        Assert.Equal(
            pairs.Select(pair => KeyValuePair.Create(pair.Key.Get, pair.Value.Get)), JavaProperties.Parse(text));
    });

    [Fact]
    public void Any_text_gives_properties_or_an_error_with_a_line() =>
        ForAllTexts(["a", "u", "00e9", "\\", "=", ":", " ", "\t", "#", "!", "\n", "\r", "é"], text =>
        {
            if (Record.Exception(() => JavaProperties.Parse(text).ToList()) is { } error)
            {
                Assert.Matches(@"^Line \d+: ", Assert.IsType<FormatException>(error).Message);
            }
        });

    private static string Escape(string text) => string.Concat(text.Select(character => character switch
    {
        _ when char.IsAsciiLetterOrDigit(character) => $"{character}",
        >= ' ' and <= '~' => $"\\{character}",
        _ => $"\\u{(int)character:x4}",
    }));
}
