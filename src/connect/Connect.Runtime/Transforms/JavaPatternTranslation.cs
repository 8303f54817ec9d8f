using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Turns a pattern in Java's syntax into one of .NET.</summary>
/// <remarks>
/// The differences are named groups, which Java numbers like all others; possessive quantifiers (<c>.*+</c>); quotes (<c>\Q…\E</c>); and POSIX
/// classes (<c>\p{Alpha}</c>). Nested character classes are refused.
/// </remarks>
internal sealed class JavaPatternTranslation
{
    private static readonly Dictionary<string, string> Posix = new()
    {
        ["Lower"] = "a-z",
        ["Upper"] = "A-Z",
        ["Alpha"] = "a-zA-Z",
        ["Digit"] = "0-9",
        ["Alnum"] = "a-zA-Z0-9",
        ["XDigit"] = "0-9a-fA-F",
        ["Punct"] = @"!-/:-@\[-`{-~",
        ["Space"] = @"\s",
        ["Blank"] = @" \t",
        ["ASCII"] = @"\x00-\x7F",
        ["Graph"] = "!-~",
        ["Print"] = " -~",
    };

    private readonly StringBuilder _to = new();
    private readonly Stack<int> _groups = [];
    private readonly List<string> _names = [""];
    private readonly string _from;
    private int _at;

    /// <summary>Where in the result the last piece begins, which a quantifier would repeat.</summary>
    private int _piece;

    /// <exception cref="ArgumentException">The pattern uses a feature that .NET lacks.</exception>
    public JavaPatternTranslation(string pattern)
    {
        _from = pattern;
        while (_at < pattern.Length)
        {
            Next();
        }

        Result = _to.ToString();
    }

    public string Result { get; }

    /// <summary>The group names by group number; empty for unnamed groups and for the whole match.</summary>
    public List<string> GroupNames => _names;

    private void Next()
    {
        var letter = _from[_at++];
        switch (letter)
        {
            case '\\':
                _piece = _to.Length;
                ReadEscape(isInClass: false);
                break;
            case '[':
                _piece = _to.Length;
                ReadClass();
                break;
            case '(':
                _groups.Push(_to.Length);
                ReadGroup();
                break;
            case ')':
                _piece = _groups.TryPop(out var start) ? start : _to.Length;
                _to.Append(')');
                break;
            case '*' or '+' or '?':
                Repeat(letter.ToString());
                break;
            case '{' when _from.IndexOf('}', _at) is var end and >= 0:
                var count = _from[(_at - 1)..(end + 1)];
                _at = end + 1;
                Repeat(count);
                break;
            default:
                _piece = _to.Length;
                _to.Append(letter);
                break;
        }
    }

    /// <summary>A plus after a quantifier makes it possessive, which is translated to an atomic group.</summary>
    private void Repeat(string quantifier)
    {
        if (_at < _from.Length && _from[_at] == '+')
        {
            _at++;
            _to.Insert(_piece, "(?>").Append(quantifier).Append(')');
        }
        else
        {
            _to.Append(quantifier);
            if (_at < _from.Length && _from[_at] == '?')
            {
                _at++;
                _to.Append('?');
            }
        }
    }

    private void ReadGroup()
    {
        _to.Append('(');
        if (_at >= _from.Length || _from[_at] != '?')
        {
            _names.Add("");
        }
        else if (_at + 2 < _from.Length && _from[_at + 1] == '<' && _from[_at + 2] is not ('=' or '!'))
        {
            _at += 2;
            _names.Add(ReadUntil('>'));
        }
        else
        {
            // The question mark is no quantifier here.
            _to.Append(_from[_at++]);
        }
    }

    private void ReadClass()
    {
        _to.Append('[');
        for (var start = _at; _at < _from.Length;)
        {
            var letter = _from[_at++];
            if (letter == '\\')
            {
                ReadEscape(isInClass: true);
                continue;
            }

            if (letter == '[' || (letter == '&' && _at < _from.Length && _from[_at] == '&'))
            {
                throw new ArgumentException($"Character classes within others are not supported: {_from}");
            }

            _to.Append(letter);
            if (letter == ']' && _at - 1 > start && !(_at - 2 == start && _from[start] == '^'))
            {
                return;
            }
        }
    }

    private void ReadEscape(bool isInClass)
    {
        var letter = _at < _from.Length ? _from[_at++] : throw new ArgumentException($"A backslash at the end: {_from}");
        switch (letter)
        {
            case 'Q':
                var end = _from.IndexOf(@"\E", _at, StringComparison.Ordinal);
                foreach (var quoted in _from[_at..(end < 0 ? _from.Length : end)])
                {
                    _piece = _to.Length;
                    _to.Append(isInClass ? $@"\u{(int)quoted:x4}" : Regex.Escape(quoted.ToString()));
                }

                _at = end < 0 ? _from.Length : end + 2;
                break;
            case 'k' when _at < _from.Length && _from[_at] == '<':
                _at++;
                var name = ReadUntil('>');
                _to.Append(
                    CultureInfo.InvariantCulture,
                    $@"(?:\{(_names.IndexOf(name) is var group and > 0
                        ? group
                        : throw new ArgumentException($"There is no group <{name}> before: {_from}"))})");
                break;
            case 'p' or 'P' when _at < _from.Length && _from[_at] == '{':
                _at++;
                ReadCategory(isNegated: letter == 'P', isInClass);
                break;
            default:
                _to.Append('\\').Append(letter);
                break;
        }
    }

    private void ReadCategory(bool isNegated, bool isInClass)
    {
        var name = ReadUntil('}');
        if (!Posix.TryGetValue(name, out var letters))
        {
            _to.Append(isNegated ? @"\P{" : @"\p{").Append(name).Append('}');
        }
        else if (!isInClass)
        {
            _to.Append(isNegated ? "[^" : "[").Append(letters).Append(']');
        }
        else
        {
            _to.Append(isNegated ? throw new ArgumentException($@"\P{{{name}}} within a character class is not supported: {_from}") : letters);
        }
    }

    private string ReadUntil(char last)
    {
        var end = _from.IndexOf(last, _at);
        var text = end < 0 ? throw new ArgumentException($"A name has no '{last}' at its end: {_from}") : _from[_at..end];
        _at = end + 1;
        return text;
    }
}
