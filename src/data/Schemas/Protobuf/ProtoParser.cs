using System.Globalization;

namespace Milena.Schemas;

/// <summary>Reads the text of <c>.proto</c> files: proto2, proto3 and editions.</summary>
internal sealed class ProtoParser
{
    /// <summary>The maximum nesting of messages and of option values, the same as in protoc.</summary>
    public const int MaxDepth = 32;

    private readonly ProtoTokens _tokens;
    private readonly ProtoFile _file = new();
    private int _depth;

    private ProtoParser(string text) => _tokens = new ProtoTokens(text);

    public static ProtoFile Parse(string text)
    {
        var parser = new ProtoParser(text);
        while (parser._tokens.Kind != ProtoToken.End)
        {
            parser.ReadDeclaration();
        }

        return parser._file;
    }

    private void ReadDeclaration()
    {
        var word = ReadWord();
        switch (word)
        {
            case "syntax" or "edition":
                ExpectSymbol("=");
                _file.Syntax = ReadString();
                ExpectSymbol(";");
                break;
            case "package":
                _file.Package = ReadName();
                ExpectSymbol(";");
                break;
            case "import":
                string? kind = null;
                if (_tokens.Is("public") || _tokens.Is("weak"))
                {
                    kind = ReadWord();
                }

                _file.Imports.Add((ReadString(), kind));
                ExpectSymbol(";");
                break;
            case "service":
                _file.Services.Add(ReadService());
                break;
            default:
                if (!TryReadNestableDeclaration(_file.Content, word))
                {
                    throw _tokens.CreateSyntaxError($"'{word}' begins no declaration");
                }

                break;
        }

        while (TrySkipSymbol(";"))
        {
            // Empty statements are allowed.
        }
    }

    /// <summary>
    /// Reads a declaration that may occur both in a file and in a message. Returns false if the word does not begin
    /// one.
    /// </summary>
    private bool TryReadNestableDeclaration(ProtoMessage owner, string word)
    {
        switch (word)
        {
            case "message":
                owner.Messages.Add(ReadMessage(new ProtoMessage(ReadName())));
                return true;
            case "enum":
                owner.Enums.Add(ReadEnum());
                return true;
            case "extend":
                var type = ReadName();
                var fields = new List<ProtoField>();
                ReadBlock(() => fields.Add(ReadField(ReadWord())));
                owner.Extends.Add(new ProtoExtend(type, fields));
                return true;
            case "option":
                owner.Options.Add(ReadOption());
                ExpectSymbol(";");
                return true;
            default:
                return false;
        }
    }

    private ProtoMessage ReadMessage(ProtoMessage message)
    {
        ReadBlock(() => ReadMessageMember(message));
        return message;
    }

    private void ReadMessageMember(ProtoMessage message)
    {
        var word = ReadWord();
        if (TryReadNestableDeclaration(message, word))
        {
            return;
        }

        switch (word)
        {
            case "oneof":
                message.OneOfs.Add(ReadOneOf());
                break;
            case "reserved":
                message.Reserved.Add(ReadRanges());
                ExpectSymbol(";");
                break;
            case "extensions":
                message.Extensions.Add((ReadRanges(), ReadOptions()));
                ExpectSymbol(";");
                break;
            default:
                message.Fields.Add(ReadField(word));
                break;
        }
    }

    private ProtoOneOf ReadOneOf()
    {
        var name = ReadName();
        var fields = new List<ProtoField>();
        var options = new List<ProtoOption>();
        ReadBlock(() =>
        {
            var word = ReadWord();
            if (word == "option")
            {
                options.Add(ReadOption());
                ExpectSymbol(";");
            }
            else
            {
                fields.Add(ReadField(word));
            }
        });
        return new ProtoOneOf(name, fields, options);
    }

    private ProtoField ReadField(string word)
    {
        string? label = null;
        var type = word;
        if (word is "required" or "optional" or "repeated")
        {
            label = word;
            type = ReadWord();
        }

        string? keyType = null;
        if (type == "map" && TrySkipSymbol("<"))
        {
            keyType = ReadName();
            ExpectSymbol(",");
            type = ReadName();
            ExpectSymbol(">");
        }

        var name = ReadName();
        ExpectSymbol("=");
        var number = ReadInteger();
        var options = ReadOptions();
        if (type == "group")
        {
            return new ProtoField(
                label, name, name.ToLowerInvariant(), number, options, Group: ReadMessage(new ProtoMessage(name)));
        }

        ExpectSymbol(";");
        if (number is < 1 or > ProtoRange.MaxNumber)
        {
            throw _tokens.CreateSyntaxError(
                $"the field '{name}' has the number {number}, which is not between 1 and {ProtoRange.MaxNumber}");
        }

        return new ProtoField(label, type, name, number, options, keyType);
    }

    private ProtoEnum ReadEnum()
    {
        var name = ReadName();
        var constants = new List<ProtoConstant>();
        var reserved = new List<IReadOnlyList<ProtoRange>>();
        var options = new List<ProtoOption>();
        ReadBlock(() =>
        {
            var word = ReadWord();
            // A keyword that is followed by "=" is the name of a constant.
            if (word == "option" && !_tokens.Is("="))
            {
                options.Add(ReadOption());
            }
            else if (word == "reserved" && !_tokens.Is("="))
            {
                reserved.Add(ReadRanges());
            }
            else
            {
                ExpectSymbol("=");
                constants.Add(new ProtoConstant(word, ReadInteger(), ReadOptions()));
            }

            ExpectSymbol(";");
        });
        return new ProtoEnum(name, constants, reserved, options);
    }

    private ProtoService ReadService()
    {
        var name = ReadName();
        var rpcs = new List<ProtoRpc>();
        var options = new List<ProtoOption>();
        ReadBlock(() =>
        {
            var keyword = ReadWord();
            if (keyword == "option")
            {
                options.Add(ReadOption());
                ExpectSymbol(";");
            }
            else
            {
                rpcs.Add(ReadRpc());
            }
        });
        return new ProtoService(name, rpcs, options);
    }

    private ProtoRpc ReadRpc()
    {
        var method = ReadName();
        var (request, requestStreams) = ReadArgument();
        if (ReadWord() != "returns")
        {
            throw _tokens.CreateSyntaxError($"the method '{method}' does not say what it returns");
        }

        var (response, responseStreams) = ReadArgument();
        var options = new List<ProtoOption>();
        if (_tokens.Is("{"))
        {
            ReadBlock(() =>
            {
                // The keyword "option".
                ReadWord();
                options.Add(ReadOption());
                ExpectSymbol(";");
            });
            TrySkipSymbol(";");
        }
        else
        {
            ExpectSymbol(";");
        }

        return new ProtoRpc(method, request, requestStreams, response, responseStreams, options);
    }

    private (string Type, bool Streams) ReadArgument()
    {
        ExpectSymbol("(");
        var type = ReadName();
        var streams = type == "stream" && !_tokens.Is(")");
        if (streams)
        {
            type = ReadName();
        }

        ExpectSymbol(")");
        return (type, streams);
    }

    private List<ProtoRange> ReadRanges()
    {
        var ranges = new List<ProtoRange>();
        do
        {
            ranges.Add(ReadRange());
        }
        while (TrySkipSymbol(","));
        return ranges;
    }

    private ProtoRange ReadRange()
    {
        if (_tokens.Kind == ProtoToken.Text)
        {
            return new ProtoRange(0, 0, ReadString());
        }

        if (_tokens.Kind == ProtoToken.Word && IsIdentifierStart(_tokens.Value[0]))
        {
            // Editions write names without quotes.
            return new ProtoRange(0, 0, ReadWord());
        }

        var from = ReadInteger();
        if (!_tokens.Is("to"))
        {
            return new ProtoRange(from, from);
        }

        _tokens.MoveNext();
        if (_tokens.Is("max"))
        {
            _tokens.MoveNext();
            return new ProtoRange(from, ProtoRange.MaxNumber, IsWrittenOut: true);
        }

        return new ProtoRange(from, ReadInteger(), IsWrittenOut: true);
    }

    /// <summary>Reads the options in square brackets, if there are any.</summary>
    private List<ProtoOption> ReadOptions()
    {
        var options = new List<ProtoOption>();
        if (TrySkipSymbol("["))
        {
            do
            {
                options.Add(ReadOption());
            }
            while (TrySkipSymbol(","));
            ExpectSymbol("]");
        }

        return options;
    }

    private ProtoOption ReadOption()
    {
        var name = "";
        while (!_tokens.Is("="))
        {
            if (TrySkipSymbol("("))
            {
                name += $"({ReadName()})";
                ExpectSymbol(")");
            }
            else
            {
                name += ReadWord();
            }
        }

        ExpectSymbol("=");
        if (name.Length <= 0)
        {
            throw _tokens.CreateSyntaxError("an option has no name");
        }

        return new ProtoOption(name, ReadValue());
    }

    private ProtoValue ReadValue()
    {
        EnterNestingLevel();
        ProtoValue value;
        if (_tokens.Kind == ProtoToken.Text)
        {
            value = new ProtoValue(Text: ReadString());
        }
        else if (_tokens.Is("{") || _tokens.Is("<"))
        {
            value = new ProtoValue(Members: ReadMembers());
        }
        else if (TrySkipSymbol("["))
        {
            var items = new List<ProtoValue>();
            while (!TrySkipSymbol("]"))
            {
                items.Add(ReadValue());
                if (!_tokens.Is("]"))
                {
                    ExpectSymbol(",");
                }
            }

            value = new ProtoValue(Items: items);
        }
        else
        {
            value = new ProtoValue(Word: ReadWord());
        }

        _depth--;
        return value;
    }

    private IReadOnlyList<(string, ProtoValue)> ReadMembers()
    {
        var end = TrySkipSymbol("{") ? "}" : ">";
        TrySkipSymbol("<");
        var members = new List<(string, ProtoValue)>();
        while (!TrySkipSymbol(end))
        {
            var name = ReadMemberName();
            var hasColon = TrySkipSymbol(":");
            // The colon is optional before a message.
            if (!hasColon && !_tokens.Is("{") && !_tokens.Is("<"))
            {
                throw _tokens.CreateSyntaxError($"':' is missing behind '{name}'");
            }

            members.Add((name, ReadValue()));
            if (!TrySkipSymbol(","))
            {
                TrySkipSymbol(";");
            }
        }

        return ProtoOptions.MergeRepeatedMembers(members);
    }

    /// <summary>Reads <c>name</c>, <c>[extension]</c> or <c>[domain/type]</c>.</summary>
    private string ReadMemberName()
    {
        if (!TrySkipSymbol("["))
        {
            return ReadWord();
        }

        var name = ReadWord();
        if (TrySkipSymbol("/"))
        {
            name += "/" + ReadWord();
        }

        ExpectSymbol("]");
        return $"[{name}]";
    }

    private void ReadBlock(Action readMember)
    {
        EnterNestingLevel();
        ExpectSymbol("{");
        while (!TrySkipSymbol("}"))
        {
            if (!TrySkipSymbol(";"))
            {
                readMember();
            }
        }

        _depth--;
    }

    private void EnterNestingLevel()
    {
        _depth++;
        if (_depth > MaxDepth)
        {
            throw _tokens.CreateSyntaxError($"there are more than {MaxDepth} levels");
        }
    }

    private string ReadWord()
    {
        var word = _tokens.Value;
        if (_tokens.Kind != ProtoToken.Word)
        {
            throw _tokens.CreateSyntaxError($"a name or a number is expected instead of '{word}'");
        }

        _tokens.MoveNext();
        return word;
    }

    private string ReadName()
    {
        if (_tokens.Kind != ProtoToken.Word || !IsValidName(_tokens.Value))
        {
            throw _tokens.CreateSyntaxError($"a name is expected instead of '{_tokens.Value}'");
        }

        return ReadWord();
    }

    private static bool IsValidName(string word)
    {
        var hasValidStart = IsIdentifierStart(word[0]) || word[0] == '.';
        return hasValidStart && !word.EndsWith('.') && !word.Contains("..", StringComparison.Ordinal);
    }

    private static bool IsIdentifierStart(char c) => char.IsAsciiLetter(c) || c == '_';

    private int ReadInteger()
    {
        var isParsed = TryParseMagnitude(_tokens.Value.TrimStart('-', '+'), out var magnitude);
        var number = _tokens.Value.StartsWith('-') ? -magnitude : magnitude;
        if (_tokens.Kind != ProtoToken.Word || !isParsed || number is < int.MinValue or > int.MaxValue)
        {
            throw _tokens.CreateSyntaxError($"a whole number is expected instead of '{_tokens.Value}'");
        }

        _tokens.MoveNext();
        return (int)number;
    }

    private static bool TryParseMagnitude(string digits, out long magnitude)
    {
        if (digits.StartsWith("0x", StringComparison.OrdinalIgnoreCase))
        {
            // Sixteen hexadecimal digits can set the sign bit.
            return long.TryParse(
                digits[2..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out magnitude)
                && magnitude >= 0;
        }

        if (!long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out magnitude))
        {
            return false;
        }

        // As in C, a leading zero means octal.
        if (digits is ['0', _, ..] && !digits.AsSpan().ContainsAnyExceptInRange('0', '7'))
        {
            magnitude = Convert.ToInt64(digits.TrimStart('0').PadLeft(1, '0'), fromBase: 8);
        }

        return true;
    }

    private string ReadString()
    {
        if (_tokens.Kind != ProtoToken.Text)
        {
            throw _tokens.CreateSyntaxError($"a string is expected instead of '{_tokens.Value}'");
        }

        // Adjacent string literals are concatenated.
        var text = new System.Text.StringBuilder();
        while (_tokens.Kind == ProtoToken.Text)
        {
            text.Append(_tokens.Value);
            _tokens.MoveNext();
        }

        return text.ToString();
    }

    private bool TrySkipSymbol(string symbol)
    {
        if (_tokens.Kind != ProtoToken.Symbol || _tokens.Value != symbol)
        {
            return false;
        }

        _tokens.MoveNext();
        return true;
    }

    private void ExpectSymbol(string symbol)
    {
        if (!TrySkipSymbol(symbol))
        {
            throw _tokens.CreateSyntaxError($"'{symbol}' is expected instead of '{_tokens.Value}'");
        }
    }
}
