namespace Milena.Host.Configuration.Hocon;

/// <summary>Parses the grammar of HOCON, except includes.</summary>
/// <remarks>Akka's parser skips what it does not expect, so a typo would silently drop the settings after it.</remarks>
internal sealed class HoconParser
{
    /// <summary>Bounds the recursion, here and in the resolver.</summary>
    public const int MaxDepth = 100;

    private const string Brackets = "{}[]";

    private readonly HoconScanner _scanner;
    private int _depth;

    /// <summary>The key path of the value being parsed. Null within an array, where fields have no path.</summary>
    private string[]? _path = [];

    private HoconParser(string text) => _scanner = new HoconScanner(text);

    /// <inheritdoc cref="HoconScanner" path="/param"/>
    /// <exception cref="HoconException">The text is not HOCON.</exception>
    public static IReadOnlyList<Assignment> Parse(string text) => new HoconParser(text).ReadFile();

    private List<Assignment> ReadFile()
    {
        _scanner.SkipLines();
        var fields = ReadFields(hasBraces: _scanner.IsAt("{"));
        _scanner.SkipLines();
        if (!_scanner.IsAtEnd)
        {
            throw CreateSyntaxError("The end of the file");
        }

        return fields;
    }

    private List<Assignment> ReadFields(bool hasBraces)
    {
        List<Assignment> fields = [];
        ReadElements(hasBraces ? "{}" : null, () => fields.AddRange(ReadField()));
        return fields;
    }

    private Part.Array ReadArray()
    {
        List<IReadOnlyList<Part>> items = [];
        ReadElements("[]", () => items.Add(ReadValue(path: null)));
        return new Part.Array(items);
    }

    /// <summary>Reads fields or items, with commas or line ends in between.</summary>
    /// <param name="brackets">The pair <c>{}</c> or <c>[]</c>; null for a file without enclosing braces.</param>
    private void ReadElements(string? brackets, Action readElement)
    {
        var start = _scanner.Position;
        _depth++;
        if (_depth > MaxDepth)
        {
            throw new HoconException(start, $"Blocks and arrays are nested more than {MaxDepth} deep.");
        }

        if (brackets is not null)
        {
            _scanner.TryTake(brackets[..1]);
        }

        _scanner.SkipLines();
        var isSeparated = true;
        while (!TryTakeEndOfElements(brackets))
        {
            if (_scanner.IsAtEnd)
            {
                throw new HoconException(start, $"This '{brackets![0]}' is not closed.");
            }

            if (_scanner.Next is '}' or ']')
            {
                throw new HoconException(_scanner.Position, $"This '{_scanner.Next}' closes nothing.");
            }

            if (!isSeparated)
            {
                throw new HoconException(
                    _scanner.Position,
                    "The value cannot go on here. Give each setting its own line, and put quotes around a value with signs such as : = @ or *.");
            }

            readElement();
            isSeparated = _scanner.SkipLines();
            isSeparated |= _scanner.TryTake(",");
            _scanner.SkipLines();
        }

        _depth--;
    }

    private bool TryTakeEndOfElements(string? brackets) =>
        brackets is null ? _scanner.IsAtEnd : _scanner.TryTake(brackets[1..]);

    /// <summary>Takes the separator between a key and its value. A block needs none.</summary>
    private bool TryTakeSeparator() => _scanner.TryTake("=") || _scanner.TryTake(":") || _scanner.IsAt("{");

    private List<Assignment> ReadField()
    {
        var start = _scanner.Position;
        var key = ReadPath();
        _scanner.SkipLines();
        var appends = _scanner.TryTake("+=");
        if (!appends && !TryTakeSeparator())
        {
            if (key[0].StartsWith("include ", StringComparison.Ordinal))
            {
                throw new HoconException(
                    start,
                    "include is not supported. Put the settings into this file, or give them in the environment.");
            }

            throw new HoconException(start, "An '=' is missing between this key and its value.");
        }

        _scanner.SkipLines();
        string[]? path = _path is null ? null : [.. _path, .. key];
        if (!appends)
        {
            return ExpandBlock(new Assignment(start, key, ReadValue(path)));
        }

        if (path is null)
        {
            throw new HoconException(start, "+= is not supported within an array.");
        }

        // In HOCON, a += b stands for a = ${?a} [b].
        var previousValue = new Part.Substitution(start, path, IsOptional: true);
        var appendedItems = new Part.Array([ReadValue(path: null)]);
        return [new Assignment(start, key, [previousValue, appendedItems])];
    }

    /// <summary>Gives each field of a block its own assignment, so that the fields can refer to each other.</summary>
    private static List<Assignment> ExpandBlock(Assignment field)
    {
        var parts = field.Parts.Where(part => part is not Part.Blanks).ToList();
        if (!parts.Exists(part => part is Part.Object) || parts.Exists(part => part is Part.Literal or Part.Array))
        {
            return [field];
        }

        List<Assignment> assignments = [];
        foreach (var part in parts)
        {
            var empty = new Part.Object([]);
            if (part is Part.Object block)
            {
                assignments.Add(field with { Parts = [empty] });
                assignments.AddRange(
                    block.Fields.Select(inner => inner with { Path = [.. field.Path, .. inner.Path] }));
            }
            else
            {
                assignments.Add(field with { Parts = [part, empty] });
            }
        }

        return assignments;
    }

    private string[] ReadPath()
    {
        var start = _scanner.Position;
        // A null entry is a path segment with no text yet. It differs from an empty segment, which is legal in quotes.
        List<string?> names = [null];
        var blanks = "";
        while (_scanner.TakeLiteral() is { } literal)
        {
            var text = blanks + literal.Text;
            var pieces = literal.IsQuoted ? [text] : text.Split('.');
            foreach (var (index, piece) in pieces.Index())
            {
                if (index > 0)
                {
                    names.Add(null);
                }

                if (literal.IsQuoted || piece.Length > 0)
                {
                    names[^1] += piece;
                }
            }

            blanks = _scanner.TakeBlanks();
        }

        if (_scanner.Position == start)
        {
            throw CreateSyntaxError("A key");
        }

        if (names.Contains(null))
        {
            throw new HoconException(start, "This key has a dot too many.");
        }

        if (_path is not null && names.Count + _path.Length > MaxDepth)
        {
            throw new HoconException(start, $"This key has more than {MaxDepth} levels.");
        }

        return [.. names.OfType<string>()];
    }

    private List<Part> ReadValue(string[]? path)
    {
        var outerPath = _path;
        _path = path;
        var firstPart = ReadPart() ?? throw CreateSyntaxError("A value");
        List<Part> parts = [firstPart];
        while (true)
        {
            var blanks = _scanner.TakeBlanks();
            if (ReadPart() is not { } part)
            {
                _path = outerPath;
                return parts;
            }

            parts.AddRange(new Part.Blanks(blanks), part);
        }
    }

    private Part? ReadPart() => _scanner.Next switch
    {
        '{' => new Part.Object(ReadFields(hasBraces: true)),
        '[' => ReadArray(),
        '$' when _scanner.IsAt("${") => ReadSubstitution(),
        _ => _scanner.TakeLiteral(),
    };

    private Part.Substitution ReadSubstitution()
    {
        var start = _scanner.Position;
        _scanner.TryTake("${");
        var isOptional = _scanner.TryTake("?");
        _scanner.TakeBlanks();
        var path = ReadPath();
        if (!_scanner.TryTake("}"))
        {
            throw new HoconException(
                start,
                "This substitution is not closed. A reference to a provider needs quotes: \"${file:PATH:KEY}\".");
        }

        return new Part.Substitution(start, path, isOptional);
    }

    private HoconException CreateSyntaxError(string expected)
    {
        if (Brackets.Contains(_scanner.Next))
        {
            return new HoconException(_scanner.Position, $"{expected} is expected here, not '{_scanner.Next}'.");
        }

        return new HoconException(_scanner.Position, $"{expected} is expected here.");
    }
}
