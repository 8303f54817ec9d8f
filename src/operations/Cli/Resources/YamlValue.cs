using System.Globalization;
using Milena.Platform;
using Milena.Platform.Text;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Milena.Cli.Resources;

/// <summary>
/// An error at a line of a resource file. The message never quotes a setting's value, which may be a secret.
/// </summary>
internal sealed class FileMistake(long line, string message) : Exception(message)
{
    public int Line { get; } = (int)line;
}

/// <summary>
/// A node of a YAML or JSON document, with its line number. Scalars keep their original text; no type is inferred.
/// </summary>
/// <remarks>The accessors throw a <see cref="FileMistake"/> if the node is not of the requested kind.</remarks>
internal sealed class YamlValue
{
    private const int MaxDepth = 32;
    private const string MergeKey = "<<";

    private readonly string _fileText;
    private Scalar? _scalar;
    private List<YamlValue>? _items;
    private List<(string Key, YamlValue Value)>? _entries;

    private YamlValue(string file, string name, long line)
    {
        _fileText = file;
        Name = name;
        Line = (int)line;
    }

    /// <summary>The key under which this node appears in the enclosing map.</summary>
    public string Name { get; private set; }

    /// <summary>The line of its key, or its own line if it has no key.</summary>
    public int Line { get; private set; }

    public bool IsMap => _entries is not null;

    /// <summary>The line on which a scalar's text begins.</summary>
    public int TextLine =>
        (int)_scalar!.Start.Line + (_scalar.Style is ScalarStyle.Literal or ScalarStyle.Folded ? 1 : 0);

    public string Text
    {
        get
        {
            if (IsBlank)
            {
                throw CreateError($"'{Name}' has no value. For an empty one, write ''.");
            }

            if (_scalar?.Value is { } text)
            {
                return text;
            }

            var actualKind = IsMap ? "map." : "list. Write a setting's list as a,b.";
            throw CreateError($"'{Name}' takes one value, not a {actualKind} Put a value with [ or {{ in quotes.");
        }
    }

    /// <summary>
    /// The text with at least one line break wherever the file has one. In contrast, <see cref="Text"/> follows YAML,
    /// which folds lines into one unless the scalar is a literal block (<c>|</c>).
    /// </summary>
    public string UnfoldedText
    {
        get
        {
            if (_scalar is null or { Style: ScalarStyle.Literal } || _scalar.Start.Line == _scalar.End.Line)
            {
                return Text;
            }

            // YAML preserves a line break that is followed by an empty line, so double each line break and parse again.
            var sourceText = _fileText[(int)_scalar.Start.Index..(int)_scalar.End.Index];
            var parser = new Parser(new StringReader($"- {sourceText.ReplaceLineEndings("\n\n  ")}"));
            while (parser.MoveNext() && parser.Current is not Scalar)
            {
            }

            return ((Scalar)parser.Current!).Value;
        }
    }

    /// <summary>The items of a list, or a single value.</summary>
    public IReadOnlyList<YamlValue> Items
    {
        get
        {
            if (_items is not null)
            {
                return _items;
            }

            if (IsMap || IsBlank)
            {
                throw CreateError($"'{Name}' takes a list. For none, write [].");
            }

            return [this];
        }
    }

    public IReadOnlyList<(string Key, YamlValue Value)> Entries =>
        _entries ?? throw CreateError($"'{Name}' takes lines of 'name: value'. For none, write {{}}.");

    /// <summary>The scalar parsed as a positive integer, such as a partition count.</summary>
    public int Count
    {
        get
        {
            if (!int.TryParse(Text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number <= 0)
            {
                throw CreateError($"'{Name}' is a whole number from 1 on.");
            }

            return number;
        }
    }

    private bool IsBlank => _scalar is { Style: ScalarStyle.Plain, Value: "" };

    public static YamlValue Parse(byte[] file)
    {
        var text = TextFile.Decode(file);
        var parser = new Parser(new StringReader(text));
        var lines = text.Split('\n');
        try
        {
            parser.Consume<StreamStart>();
            if (!parser.TryConsume<DocumentStart>(out _))
            {
                throw new FileMistake(1, "The file is empty.");
            }

            var root = ReadValue(parser, text, "the file", [], 0);
            parser.Consume<DocumentEnd>();
            // Templates often end with a trailing document separator (---), so allow empty documents.
            while (parser.TryConsume<DocumentStart>(out var next))
            {
                if (!ReadValue(parser, text, "the file", [], 0).IsBlank)
                {
                    throw new FileMistake(next.Start.Line, "A second document begins here. A file has one.");
                }

                parser.Consume<DocumentEnd>();
            }

            return root;
        }
        catch (YamlException e)
        {
            throw ExplainSyntaxError(e, lines);
        }
        catch (InvalidOperationException)
        {
            // The parser throws this when it reaches the end of the file within brackets.
            var lastLine = GetLineNumber(parser.Current?.End ?? Mark.Empty, lines);
            throw new FileMistake(lastLine, "This is not valid YAML: a bracket or a quote is not closed.");
        }
    }

    public FileMistake CreateError(string message) => new(Line, message);

    /// <summary>
    /// Returns the map's entries, and rejects any key not in <paramref name="known"/>. A blank node counts as an empty
    /// map.
    /// </summary>
    public Dictionary<string, YamlValue> Fields(params IReadOnlyList<string> known)
    {
        var fields = (IsBlank ? [] : Entries).ToDictionary(entry => entry.Key, entry => entry.Value);
        if (fields.Values.FirstOrDefault(value => !known.Contains(value.Name)) is { } unknown)
        {
            throw unknown.CreateError(
                $"The key '{unknown.Name}' is unknown here. There are: {string.Join(", ", known)}.{Spelling.Suggest(unknown.Name, known)}");
        }

        return fields;
    }

    /// <summary>Returns the element of <paramref name="choices"/> that equals the scalar, ignoring case.</summary>
    public string OneOf(params IReadOnlyList<string> choices) =>
        choices.FirstOrDefault(choice => choice.Equals(Text, StringComparison.OrdinalIgnoreCase))
            ?? throw CreateError($"'{Name}' is one of {string.Join(", ", choices)}, not '{Text}'.");

    private static FileMistake ExplainSyntaxError(YamlException error, string[] lines)
    {
        var startLine = GetLineNumber(error.Start, lines);
        if (error.Message.Contains(" tab ", StringComparison.Ordinal))
        {
            // The parser reports a tab at the first line of the enclosing map, so search for the actual line.
            var tabIndex = Array.FindIndex(lines, startLine - 1, line => line.TrimStart(' ').StartsWith('\t'));
            if (tabIndex >= 0)
            {
                return new FileMistake(tabIndex + 1, "This line is indented with a tab. YAML takes only spaces.");
            }
        }

        // Text copied from a web page may contain no-break spaces. The parser treats them as letters and fails only
        // on a later line.
        var spaceIndex = Array.FindIndex(lines, 0, GetLineNumber(error.End, lines), HasMisplacedNoBreakSpace);
        if (spaceIndex >= 0)
        {
            return new FileMistake(
                spaceIndex + 1, "This line has a no-break space (U+00A0) where YAML needs a plain one.");
        }

        return new FileMistake(startLine, $"This is not valid YAML: {error.Message}");
    }

    private static bool HasMisplacedNoBreakSpace(string line) =>
        line.TrimStart(' ').StartsWith('\u00A0') || line.Contains(":\u00A0", StringComparison.Ordinal);

    private static int GetLineNumber(Mark position, string[] lines) => (int)Math.Clamp(position.Line, 1, lines.Length);

    private static YamlValue ReadValue(
        IParser parser, string file, string name, Dictionary<AnchorName, YamlValue> anchors, int depth)
    {
        if (parser.TryConsume<AnchorAlias>(out var alias))
        {
            var copy = (YamlValue?)anchors.GetValueOrDefault(alias.Value)?.MemberwiseClone()
                ?? throw new FileMistake(
                    alias.Start.Line,
                    "A value that begins with * names an anchor, and there is none. Put it in quotes.");
            copy.Name = name;
            return copy;
        }

        var start = parser.Consume<NodeEvent>();
        var value = new YamlValue(file, name, start.Start.Line) { _scalar = start as Scalar };
        if (depth > MaxDepth)
        {
            throw value.CreateError($"The file has more than {MaxDepth} levels.");
        }

        if (!start.Tag.IsEmpty)
        {
            throw value.CreateError("A value that begins with ! is a tag in YAML. Put it in quotes.");
        }

        if (start is Scalar && !start.Anchor.IsEmpty)
        {
            // Allowing anchors on scalars would silently drop the first word of a value such as '&a b'.
            throw value.CreateError(
                "A value that begins with & is an anchor in YAML, and only maps and lists may have one. Put it in quotes.");
        }

        if (start is SequenceStart)
        {
            value._items = [];
            while (!parser.TryConsume<SequenceEnd>(out _))
            {
                value._items.Add(ReadValue(parser, file, name, anchors, depth + 1));
            }
        }
        else if (start is MappingStart)
        {
            value._entries = ReadEntries(parser, file, anchors, depth + 1);
        }

        if (!start.Anchor.IsEmpty)
        {
            anchors[start.Anchor] = value;
        }

        return value;
    }

    private static List<(string Key, YamlValue Value)> ReadEntries(
        IParser parser, string file, Dictionary<AnchorName, YamlValue> anchors, int depth)
    {
        var ownEntries = new OrderedDictionary<string, YamlValue>();
        var mergedEntries = new List<(string Key, YamlValue Value)>();
        while (!parser.TryConsume<MappingEnd>(out _))
        {
            var key = ReadValue(parser, file, "a key", anchors, depth);
            var value = ReadValue(parser, file, key.Text, anchors, depth);
            value.Line = key.Line;
            if (key._scalar is { Style: ScalarStyle.Plain, Value: MergeKey })
            {
                mergedEntries.AddRange((value._items ?? [value]).SelectMany(yamlValue => yamlValue.Entries));
            }
            else if (!ownEntries.TryAdd(key.Text, value))
            {
                throw key.CreateError($"The key '{key.Text}' already stands in line {ownEntries[key.Text].Line}.");
            }
        }

        return
        [
            .. ownEntries.Select(entry => (entry.Key, entry.Value))
                .Concat(mergedEntries)
                .DistinctBy(entry => entry.Key),
        ];
    }
}
