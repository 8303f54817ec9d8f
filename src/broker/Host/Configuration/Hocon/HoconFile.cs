using Milena.Platform.Text;

namespace Milena.Host.Configuration.Hocon;

/// <summary>The values of a HOCON file, with their positions in the text.</summary>
internal sealed class HoconFile
{
    private readonly string _text;
    private readonly List<string> _warnings = [];

    /// <param name="findVariable">Looks up an environment variable for a substitution.</param>
    /// <exception cref="FormatException">The text is not valid. The message begins with line and column.</exception>
    public HoconFile(string text, Func<string, string?> findVariable)
    {
        _text = text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        try
        {
            Root = new HoconResolver(HoconParser.Parse(_text), findVariable, WarnOfReplacedValue).Resolve();
        }
        catch (HoconException e)
        {
            throw ErrorAt(e.Position, e.Message);
        }
    }

    public Value.Object Root { get; }

    /// <summary>A warning for each value that a later line replaces, starting with the value's line number.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>Writes a value in the plainest syntax, which Akka's parser reads correctly.</summary>
    public static string Render(Value value) => value switch
    {
        Value.Object block =>
            $"{{\n{string.Concat(block.Fields.Select(field => $"{Quote(field.Key)} = {Render(field.Value)}\n"))}}}",
        Value.Array array => $"[{string.Join(",", array.Items.Select(Render))}]",
        Value.Scalar { Text: { } text } => Quote(text),
        _ => "null",
    };

    public FormatException ErrorAt(int position, string message)
    {
        var place = TextPlace.Of(_text, position);
        return new FormatException($"line {place.Line}, column {place.Column}: {message}");
    }

    /// <summary>
    /// Flattens a block into settings. Keys are joined with dots, and array items with commas. Null values are skipped.
    /// </summary>
    /// <exception cref="FormatException">An array contains a block, another array or null.</exception>
    public IEnumerable<KeyValuePair<string, string>> Flatten(Value.Object block)
    {
        var leaves = new OrderedDictionary<string, Value>();
        CollectLeaves(block, "");
        return [.. leaves.Select(leaf => KeyValuePair.Create(leaf.Key, FormatSettingValue(leaf.Value)))];

        void CollectLeaves(Value.Object parent, string prefix)
        {
            foreach (var (name, value) in parent.Fields.Where(field => field.Value is not Value.Scalar { Text: null }))
            {
                if (value is Value.Object inner)
                {
                    CollectLeaves(inner, $"{prefix}{name}.");
                    continue;
                }

                // HOCON treats "a.b" (quoted) and a.b as different keys, but both flatten to the same setting.
                if (leaves.TryGetValue(prefix + name, out var other))
                {
                    WarnOfReplacedValue(other, value);
                }

                leaves[prefix + name] = value;
            }
        }
    }

    private static string Quote(string text) =>
        $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    /// <summary>Formats a scalar or an array as a setting's value. Whitespace is trimmed, as in Kafka.</summary>
    private string FormatSettingValue(Value value)
    {
        var items = value is Value.Array array ? array.Items : [value];
        var texts = new List<string>();
        foreach (var item in items)
        {
            if (item is not Value.Scalar { Text: { } text })
            {
                throw ErrorAt(value.Position, "Blocks, arrays and null are not supported within this array.");
            }

            texts.Add(text.Trim());
        }

        return string.Join(',', texts);
    }

    private void WarnOfReplacedValue(Value earlier, Value later)
    {
        var wasEmpty = earlier is Value.Scalar { Text: null } or Value.Object { Fields.Count: 0 };
        var isCleared = later is Value.Scalar { Text: null };
        if (wasEmpty || isCleared || Render(earlier) == Render(later))
        {
            return;
        }

        var earlierLine = TextPlace.Of(_text, earlier.Position).Line;
        var laterLine = TextPlace.Of(_text, later.Position).Line;
        var mixesBlockAndValue = (earlier is Value.Object) != (later is Value.Object);
        if (mixesBlockAndValue)
        {
            _warnings.Add($"line {earlierLine}: This setting has no effect, because of line {laterLine}: "
                + "a key cannot have both a value and keys below it. Quote each whole key.");
        }
        else
        {
            _warnings.Add($"line {earlierLine}: This setting has no effect, because line {laterLine} sets it too.");
        }
    }
}
