using System.Globalization;
using System.Text;

namespace Milena.Schemas;

internal enum ProtoToken
{
    End,

    /// <summary>Names with their dots, and numbers.</summary>
    Word,
    Text,
    Symbol,
}

/// <summary>Splits the text of a <c>.proto</c> file into tokens, and drops comments.</summary>
internal sealed class ProtoTokens
{
    private readonly string _text;
    private int _at;
    private int _start;

    public ProtoTokens(string text)
    {
        _text = text;
        Next();
    }

    public ProtoToken Kind { get; private set; }

    /// <summary>The word, the characters of the string, or the symbol.</summary>
    public string Value { get; private set; } = "";

    public bool Is(string value) => Kind is ProtoToken.Word or ProtoToken.Symbol && Value == value;

    public void Next()
    {
        SkipBlanks();
        _start = _at;
        if (_at == _text.Length)
        {
            Kind = ProtoToken.End;
            Value = "the end of the text";
        }
        else if (_text[_at] is '"' or '\'')
        {
            (Kind, Value) = (ProtoToken.Text, ReadString());
        }
        else if (IsPartOfWord(_text[_at]) || (_text[_at] is '-' or '+' && _at + 1 < _text.Length && IsPartOfWord(_text[_at + 1])))
        {
            do
            {
                _at++;
            }
            while (_at < _text.Length
                && (IsPartOfWord(_text[_at]) || (_text[_at] is '-' or '+' && _text[_at - 1] is 'e' or 'E' && char.IsAsciiDigit(_text[_start]))));
            (Kind, Value) = (ProtoToken.Word, _text[_start.._at]);
        }
        else
        {
            (Kind, Value) = (ProtoToken.Symbol, _text[_at++].ToString());
        }
    }

    public InvalidSchemaException Invalid(string reason)
    {
        var before = _text.AsSpan(0, _start);
        return new InvalidSchemaException($"Line {before.Count('\n') + 1}, column {_start - before.LastIndexOf('\n')}: {reason}.");
    }

    private static bool IsPartOfWord(char c) => char.IsAsciiLetterOrDigit(c) || c is '_' or '.';

    private void SkipBlanks()
    {
        while (_at < _text.Length)
        {
            if (char.IsWhiteSpace(_text[_at]))
            {
                _at++;
            }
            else if (_text.AsSpan(_at).StartsWith("//"))
            {
                var end = _text.IndexOf('\n', _at);
                _at = end < 0 ? _text.Length : end;
            }
            else if (_text.AsSpan(_at).StartsWith("/*"))
            {
                var end = _text.IndexOf("*/", _at + 2, StringComparison.Ordinal);
                _start = _at;
                if (end < 0)
                {
                    throw Invalid("the comment has no end");
                }

                _at = end + 2;
            }
            else
            {
                return;
            }
        }
    }

    private string ReadString()
    {
        var quote = _text[_at++];
        var value = new StringBuilder();
        while (_at < _text.Length && _text[_at] != quote && _text[_at] != '\n')
        {
            if (_text[_at] != '\\' || _at + 1 == _text.Length)
            {
                value.Append(_text[_at++]);
                continue;
            }

            _at++;
            var escape = _text[_at++];
            _ = escape switch
            {
                'a' => value.Append('\a'),
                'b' => value.Append('\b'),
                'f' => value.Append('\f'),
                'n' => value.Append('\n'),
                'r' => value.Append('\r'),
                't' => value.Append('\t'),
                'v' => value.Append('\v'),
                'x' or 'X' => value.Append((char)ReadDigits(16, 2)),
                >= '0' and <= '7' => value.Append((char)((_at--, ReadDigits(8, 3)).Item2 & 0xFF)),
                _ => value.Append(escape),
            };
        }

        if (_at == _text.Length || _text[_at] != quote)
        {
            throw Invalid("the string has no end on its line");
        }

        _at++;
        return value.ToString();
    }

    private int ReadDigits(int radix, int max)
    {
        var from = _at;
        while (_at < _text.Length && _at - from < max && (radix == 16 ? char.IsAsciiHexDigit(_text[_at]) : _text[_at] is >= '0' and <= '7'))
        {
            _at++;
        }

        if (_at == from)
        {
            throw Invalid("an escape has no digits");
        }

        return _text[from.._at].Aggregate(
            0, (number, digit) => (number * radix) + int.Parse(digit.ToString(), NumberStyles.HexNumber, CultureInfo.InvariantCulture));
    }
}
