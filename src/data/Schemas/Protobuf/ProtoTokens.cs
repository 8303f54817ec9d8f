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
            Value = ReadString();
            Kind = ProtoToken.Text;
        }
        else if (IsPartOfWord(_text[_at]) || IsAtLeadingSign())
        {
            Value = ReadWord();
            Kind = ProtoToken.Word;
        }
        else
        {
            Value = _text[_at].ToString();
            Kind = ProtoToken.Symbol;
            _at++;
        }
    }

    public InvalidSchemaException Invalid(string reason)
    {
        var before = _text.AsSpan(0, _start);
        var line = before.Count('\n') + 1;
        var column = _start - before.LastIndexOf('\n');
        return new InvalidSchemaException($"Line {line}, column {column}: {reason}.");
    }

    private static bool IsPartOfWord(char c) => char.IsAsciiLetterOrDigit(c) || c is '_' or '.';

    private bool IsAtLeadingSign() => _text[_at] is '-' or '+' && _at + 1 < _text.Length && IsPartOfWord(_text[_at + 1]);

    private bool IsAtExponentSign() =>
        _text[_at] is '-' or '+' && _text[_at - 1] is 'e' or 'E' && char.IsAsciiDigit(_text[_start]);

    private string ReadWord()
    {
        _at++;
        while (_at < _text.Length && (IsPartOfWord(_text[_at]) || IsAtExponentSign()))
        {
            _at++;
        }

        return _text[_start.._at];
    }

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
            value.Append(ReadEscape());
        }

        if (_at == _text.Length || _text[_at] != quote)
        {
            throw Invalid("the string has no end on its line");
        }

        _at++;
        return value.ToString();
    }

    /// <summary>Reads what follows a backslash.</summary>
    private char ReadEscape()
    {
        if (IsDigit(_text[_at], radix: 8))
        {
            return (char)(ReadDigits(radix: 8, maxDigits: 3) & 0xFF);
        }

        var escape = _text[_at++];
        return escape switch
        {
            'a' => '\a',
            'b' => '\b',
            'f' => '\f',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\v',
            'x' or 'X' => (char)ReadDigits(radix: 16, maxDigits: 2),
            _ => escape,
        };
    }

    private int ReadDigits(int radix, int maxDigits)
    {
        var start = _at;
        while (_at < _text.Length && _at - start < maxDigits && IsDigit(_text[_at], radix))
        {
            _at++;
        }

        if (_at == start)
        {
            throw Invalid("an escape has no digits");
        }

        return Convert.ToInt32(_text[start.._at], radix);
    }

    private static bool IsDigit(char c, int radix) => radix == 16 ? char.IsAsciiHexDigit(c) : c is >= '0' and <= '7';
}
