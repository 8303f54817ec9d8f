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
        var word = Word();
        switch (word)
        {
            case "syntax" or "edition":
                Expect("=");
                _file.Syntax = Text();
                Expect(";");
                break;
            case "package":
                _file.Package = Name();
                Expect(";");
                break;
            case "import":
                string? kind = null;
                if (_tokens.Is("public") || _tokens.Is("weak"))
                {
                    kind = Word();
                }

                _file.Imports.Add((Text(), kind));
                Expect(";");
                break;
            case "service":
                _file.Services.Add(ReadService());
                break;
            default:
                if (!ReadMember(_file.Content, word))
                {
                    throw _tokens.Invalid($"'{word}' begins no declaration");
                }

                break;
        }

        while (Skip(";"))
        {
            // Empty statements are allowed.
        }
    }

    /// <summary>Reads a declaration that may occur both in a file and in a message. Returns false if the word does not begin one.</summary>
    private bool ReadMember(ProtoMessage owner, string word)
    {
        switch (word)
        {
            case "message":
                owner.Messages.Add(ReadMessage(new ProtoMessage(Name())));
                return true;
            case "enum":
                owner.Enums.Add(ReadEnum());
                return true;
            case "extend":
                var type = Name();
                var fields = new List<ProtoField>();
                Block(() => fields.Add(ReadField(Word())));
                owner.Extends.Add(new ProtoExtend(type, fields));
                return true;
            case "option":
                owner.Options.Add(ReadOption());
                Expect(";");
                return true;
            default:
                return false;
        }
    }

    private ProtoMessage ReadMessage(ProtoMessage message)
    {
        Block(() => ReadMessageMember(message));
        return message;
    }

    private void ReadMessageMember(ProtoMessage message)
    {
        var word = Word();
        if (ReadMember(message, word))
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
                Expect(";");
                break;
            case "extensions":
                message.Extensions.Add((ReadRanges(), ReadOptions()));
                Expect(";");
                break;
            default:
                message.Fields.Add(ReadField(word));
                break;
        }
    }

    private ProtoOneOf ReadOneOf()
    {
        var name = Name();
        var fields = new List<ProtoField>();
        var options = new List<ProtoOption>();
        Block(() =>
        {
            var word = Word();
            if (word == "option")
            {
                options.Add(ReadOption());
                Expect(";");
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
            type = Word();
        }

        string? keyType = null;
        if (type == "map" && Skip("<"))
        {
            keyType = Name();
            Expect(",");
            type = Name();
            Expect(">");
        }

        var name = Name();
        Expect("=");
        var number = Number();
        var options = ReadOptions();
        if (type == "group")
        {
            return new ProtoField(label, name, name.ToLowerInvariant(), number, options, Group: ReadMessage(new ProtoMessage(name)));
        }

        Expect(";");
        if (number is < 1 or > ProtoRange.MaxNumber)
        {
            throw _tokens.Invalid($"the field '{name}' has the number {number}, which is not between 1 and {ProtoRange.MaxNumber}");
        }

        return new ProtoField(label, type, name, number, options, keyType);
    }

    private ProtoEnum ReadEnum()
    {
        var name = Name();
        var constants = new List<ProtoConstant>();
        var reserved = new List<IReadOnlyList<ProtoRange>>();
        var options = new List<ProtoOption>();
        Block(() =>
        {
            var word = Word();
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
                Expect("=");
                constants.Add(new ProtoConstant(word, Number(), ReadOptions()));
            }

            Expect(";");
        });
        return new ProtoEnum(name, constants, reserved, options);
    }

    private ProtoService ReadService()
    {
        var name = Name();
        var rpcs = new List<ProtoRpc>();
        var options = new List<ProtoOption>();
        Block(() =>
        {
            var keyword = Word();
            if (keyword == "option")
            {
                options.Add(ReadOption());
                Expect(";");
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
        var method = Name();
        var (request, requestStreams) = ReadArgument();
        if (Word() != "returns")
        {
            throw _tokens.Invalid($"the method '{method}' does not say what it returns");
        }

        var (response, responseStreams) = ReadArgument();
        var options = new List<ProtoOption>();
        if (_tokens.Is("{"))
        {
            Block(() =>
            {
                // The keyword "option".
                Word();
                options.Add(ReadOption());
                Expect(";");
            });
            Skip(";");
        }
        else
        {
            Expect(";");
        }

        return new ProtoRpc(method, request, requestStreams, response, responseStreams, options);
    }

    private (string Type, bool Streams) ReadArgument()
    {
        Expect("(");
        var type = Name();
        var streams = type == "stream" && !_tokens.Is(")");
        if (streams)
        {
            type = Name();
        }

        Expect(")");
        return (type, streams);
    }

    private List<ProtoRange> ReadRanges()
    {
        var ranges = new List<ProtoRange>();
        do
        {
            ranges.Add(ReadRange());
        }
        while (Skip(","));
        return ranges;
    }

    private ProtoRange ReadRange()
    {
        if (_tokens.Kind == ProtoToken.Text)
        {
            return new ProtoRange(0, 0, Text());
        }

        if (_tokens.Kind == ProtoToken.Word && IsIdentifierStart(_tokens.Value[0]))
        {
            // Editions write names without quotes.
            return new ProtoRange(0, 0, Word());
        }

        var from = Number();
        if (!_tokens.Is("to"))
        {
            return new ProtoRange(from, from);
        }

        _tokens.Next();
        if (_tokens.Is("max"))
        {
            _tokens.Next();
            return new ProtoRange(from, ProtoRange.MaxNumber, IsWrittenOut: true);
        }

        return new ProtoRange(from, Number(), IsWrittenOut: true);
    }

    /// <summary>Reads the options in square brackets, if there are any.</summary>
    private List<ProtoOption> ReadOptions()
    {
        var options = new List<ProtoOption>();
        if (Skip("["))
        {
            do
            {
                options.Add(ReadOption());
            }
            while (Skip(","));
            Expect("]");
        }

        return options;
    }

    private ProtoOption ReadOption()
    {
        var name = "";
        while (!_tokens.Is("="))
        {
            if (Skip("("))
            {
                name += $"({Name()})";
                Expect(")");
            }
            else
            {
                name += Word();
            }
        }

        Expect("=");
        if (name.Length <= 0)
        {
            throw _tokens.Invalid("an option has no name");
        }

        return new ProtoOption(name, ReadValue());
    }

    private ProtoValue ReadValue()
    {
        Enter();
        ProtoValue value;
        if (_tokens.Kind == ProtoToken.Text)
        {
            value = new ProtoValue(Text: Text());
        }
        else if (_tokens.Is("{") || _tokens.Is("<"))
        {
            value = new ProtoValue(Members: ReadMembers());
        }
        else if (Skip("["))
        {
            var items = new List<ProtoValue>();
            while (!Skip("]"))
            {
                items.Add(ReadValue());
                if (!_tokens.Is("]"))
                {
                    Expect(",");
                }
            }

            value = new ProtoValue(Items: items);
        }
        else
        {
            value = new ProtoValue(Word: Word());
        }

        _depth--;
        return value;
    }

    private IReadOnlyList<(string, ProtoValue)> ReadMembers()
    {
        var end = Skip("{") ? "}" : ">";
        Skip("<");
        var members = new List<(string, ProtoValue)>();
        while (!Skip(end))
        {
            var name = ReadMemberName();
            var hasColon = Skip(":");
            // The colon is optional before a message.
            if (!hasColon && !_tokens.Is("{") && !_tokens.Is("<"))
            {
                throw _tokens.Invalid($"':' is missing behind '{name}'");
            }

            members.Add((name, ReadValue()));
            if (!Skip(","))
            {
                Skip(";");
            }
        }

        return ProtoOptions.Merge(members);
    }

    /// <summary>Reads <c>name</c>, <c>[extension]</c> or <c>[domain/type]</c>.</summary>
    private string ReadMemberName()
    {
        if (!Skip("["))
        {
            return Word();
        }

        var name = Word();
        if (Skip("/"))
        {
            name += "/" + Word();
        }

        Expect("]");
        return $"[{name}]";
    }

    private void Block(Action readMember)
    {
        Enter();
        Expect("{");
        while (!Skip("}"))
        {
            if (!Skip(";"))
            {
                readMember();
            }
        }

        _depth--;
    }

    private void Enter()
    {
        _depth++;
        if (_depth > MaxDepth)
        {
            throw _tokens.Invalid($"there are more than {MaxDepth} levels");
        }
    }

    private string Word()
    {
        var word = _tokens.Value;
        if (_tokens.Kind != ProtoToken.Word)
        {
            throw _tokens.Invalid($"a name or a number is expected instead of '{word}'");
        }

        _tokens.Next();
        return word;
    }

    private string Name()
    {
        if (_tokens.Kind != ProtoToken.Word || !IsValidName(_tokens.Value))
        {
            throw _tokens.Invalid($"a name is expected instead of '{_tokens.Value}'");
        }

        return Word();
    }

    private static bool IsValidName(string word)
    {
        var hasValidStart = IsIdentifierStart(word[0]) || word[0] == '.';
        return hasValidStart && !word.EndsWith('.') && !word.Contains("..", StringComparison.Ordinal);
    }

    private static bool IsIdentifierStart(char c) => char.IsAsciiLetter(c) || c == '_';

    private int Number()
    {
        var isParsed = TryParseMagnitude(_tokens.Value.TrimStart('-', '+'), out var magnitude);
        var number = _tokens.Value.StartsWith('-') ? -magnitude : magnitude;
        if (_tokens.Kind != ProtoToken.Word || !isParsed || number is < int.MinValue or > int.MaxValue)
        {
            throw _tokens.Invalid($"a whole number is expected instead of '{_tokens.Value}'");
        }

        _tokens.Next();
        return (int)number;
    }

    private static bool TryParseMagnitude(string digits, out long magnitude)
    {
        if (digits.StartsWith("0x", StringComparison.OrdinalIgnoreCase))
        {
            // Sixteen hexadecimal digits can set the sign bit.
            return long.TryParse(digits[2..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out magnitude)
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

    private string Text()
    {
        if (_tokens.Kind != ProtoToken.Text)
        {
            throw _tokens.Invalid($"a string is expected instead of '{_tokens.Value}'");
        }

        // Adjacent string literals are concatenated.
        var text = new System.Text.StringBuilder();
        while (_tokens.Kind == ProtoToken.Text)
        {
            text.Append(_tokens.Value);
            _tokens.Next();
        }

        return text.ToString();
    }

    private bool Skip(string symbol)
    {
        if (_tokens.Kind != ProtoToken.Symbol || _tokens.Value != symbol)
        {
            return false;
        }

        _tokens.Next();
        return true;
    }

    private void Expect(string symbol)
    {
        if (!Skip(symbol))
        {
            throw _tokens.Invalid($"'{symbol}' is expected instead of '{_tokens.Value}'");
        }
    }
}
