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
    private int _position;
    private int _tokenStart;

    public ProtoTokens(string text)
    {
        _text = text;
        MoveNext();
    }

    public ProtoToken Kind { get; private set; }

    /// <summary>The word, the characters of the string, or the symbol.</summary>
    public string Value { get; private set; } = "";

    public bool Is(string value) => Kind is ProtoToken.Word or ProtoToken.Symbol && Value == value;

    public void MoveNext()
    {
        SkipWhitespaceAndComments();
        _tokenStart = _position;
        if (_position == _text.Length)
        {
            Kind = ProtoToken.End;
            Value = "the end of the text";
        }
        else if (_text[_position] is '"' or '\'')
        {
            Value = ReadString();
            Kind = ProtoToken.Text;
        }
        else if (IsPartOfWord(_text[_position]) || IsAtLeadingSign())
        {
            Value = ReadWord();
            Kind = ProtoToken.Word;
        }
        else
        {
            Value = _text[_position].ToString();
            Kind = ProtoToken.Symbol;
            _position++;
        }
    }

    public InvalidSchemaException CreateSyntaxError(string reason)
    {
        var before = _text.AsSpan(0, _tokenStart);
        var line = before.Count('\n') + 1;
        var column = _tokenStart - before.LastIndexOf('\n');
        return new InvalidSchemaException($"Line {line}, column {column}: {reason}.");
    }

    private static bool IsPartOfWord(char c) => char.IsAsciiLetterOrDigit(c) || c is '_' or '.';

    private bool IsAtLeadingSign() =>
        _text[_position] is '-' or '+' && _position + 1 < _text.Length && IsPartOfWord(_text[_position + 1]);

    private bool IsAtExponentSign() =>
        _text[_position] is '-' or '+' && _text[_position - 1] is 'e' or 'E' && char.IsAsciiDigit(_text[_tokenStart]);

    private string ReadWord()
    {
        _position++;
        while (_position < _text.Length && (IsPartOfWord(_text[_position]) || IsAtExponentSign()))
        {
            _position++;
        }

        return _text[_tokenStart.._position];
    }

    private void SkipWhitespaceAndComments()
    {
        while (_position < _text.Length)
        {
            if (char.IsWhiteSpace(_text[_position]))
            {
                _position++;
            }
            else if (_text.AsSpan(_position).StartsWith("//"))
            {
                var end = _text.IndexOf('\n', _position);
                _position = end < 0 ? _text.Length : end;
            }
            else if (_text.AsSpan(_position).StartsWith("/*"))
            {
                var end = _text.IndexOf("*/", _position + 2, StringComparison.Ordinal);
                _tokenStart = _position;
                if (end < 0)
                {
                    throw CreateSyntaxError("the comment has no end");
                }

                _position = end + 2;
            }
            else
            {
                return;
            }
        }
    }

    private string ReadString()
    {
        var quote = _text[_position++];
        var value = new StringBuilder();
        while (_position < _text.Length && _text[_position] != quote && _text[_position] != '\n')
        {
            if (_text[_position] != '\\' || _position + 1 == _text.Length)
            {
                value.Append(_text[_position++]);
                continue;
            }

            _position++;
            value.Append(ReadEscape());
        }

        if (_position == _text.Length || _text[_position] != quote)
        {
            throw CreateSyntaxError("the string has no end on its line");
        }

        _position++;
        return value.ToString();
    }

    /// <summary>Reads what follows a backslash.</summary>
    private char ReadEscape()
    {
        if (IsDigit(_text[_position], radix: 8))
        {
            return (char)(ReadDigits(radix: 8, maxDigits: 3) & 0xFF);
        }

        var escape = _text[_position++];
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
        var start = _position;
        while (_position < _text.Length && _position - start < maxDigits && IsDigit(_text[_position], radix))
        {
            _position++;
        }

        if (_position == start)
        {
            throw CreateSyntaxError("an escape has no digits");
        }

        return Convert.ToInt32(_text[start.._position], radix);
    }

    private static bool IsDigit(char c, int radix) => radix == 16 ? char.IsAsciiHexDigit(c) : c is >= '0' and <= '7';
}
