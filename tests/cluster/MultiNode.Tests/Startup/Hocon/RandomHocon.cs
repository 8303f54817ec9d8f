using System.Text;

namespace Milena.MultiNode.Tests.Startup.Hocon;

/// <summary>Generates HOCON files, and typos in them.</summary>
internal sealed class RandomHocon(int seed)
{
    private static readonly string[] TypoTexts =
        ["{", "}", "[", "]", "\"", "\"\"\"", "=", ":", ",", ".", "$", "\\", "#", "/", " ", "\n", "\r", "x"];

    private readonly Random _random = new(seed);

    /// <summary>Generates a valid file without duplicate keys.</summary>
    /// <returns>Each setting with the index at which it begins and ends.</returns>
    public (string Text, List<(string Key, string Value, int Start, int End)> Settings) GenerateValidFile()
    {
        var text = new StringBuilder();
        List<(string, string, int, int)> settings = [];
        var count = 0;
        AppendBlock("", 0);
        return (text.ToString(), settings);

        void AppendBlock(string prefix, int depth)
        {
            for (var left = _random.Next(1, 5); left > 0; left--)
            {
                var number = count++;
                var start = text.Length;
                var key = Pick($"k{number}", $"k{number}.sub-key");
                text.Append(Pick(key, $"\"{key}\""));
                if (depth < 3 && _random.Next(3) == 0)
                {
                    text.Append(Pick(" {\n", " = {\n", "\n{ // why\n"));
                    AppendBlock($"{prefix}{key}.", depth + 1);
                    text.Append("}\n");
                    continue;
                }

                var (written, value) = Pick(
                    ($"{number}", $"{number}"),
                    ($"v{number}+1 MiB", $"v{number}+1 MiB"),
                    ($"\" h:{number} \"", $"h:{number}"),
                    ("\"\"", ""),
                    ($"\"\\\"{{#{number}\\\\\\u00e9\"", $"\"{{#{number}\\é"),
                    ($"[a, \"b{number}\"\n c]", $"a,b{number},c"),
                    ("[]", ""),
                    ($"\"\"\"C:\\new \"{number}\"\n}}\"\"\"", $"C:\\new \"{number}\"\n}}"),
                    ($"\"a\" b{number}", $"a b{number}"));
                text.Append(Pick(" = ", "=", ": ")).Append(written);
                settings.Add((prefix + key, value, start, text.Length));
                text.Append(Pick("\n", ",\n", " # it's \"so }\n", "\n\n\t", "\n// a { b\n"));
            }
        }
    }

    /// <summary>A file with few keys, which replace, extend and refer to each other. It may be invalid.</summary>
    /// <remarks>
    /// A key refers only to itself or to keys later in the alphabet, because HOCON leaves other cycles undefined.
    /// Typesafe Config loses the earlier value of a self-extending key if the key's block has replaced another value.
    /// To avoid that case, blocks have lowercase names, other values have uppercase names, and a file either extends
    /// values or substitutes blocks, but not both.
    /// </remarks>
    /// <param name="root">The first letter of the block's path; null for the whole file.</param>
    public string GenerateInterdependentKeys(char? root = null, int depth = 0) =>
        string.Concat(Enumerable.Range(0, _random.Next(1, 5)).Select(_ =>
        {
            var isBlock = depth < 2 && _random.Next(3) == 0;
            var extends = seed % 2 == 0;
            var path = isBlock ? Pick("a", "b", "c", "a.b") : Pick("A", "B", "a.A", "b.A");
            var first = root ?? path[0];
            var other = (char)_random.Next(Math.Max(first + 1, 'a'), 'e');
            string value;
            if (isBlock)
            {
                var substitution = extends ? "" : Pick("", $"${{?{other}}} ");
                value = $"{substitution}{{ {GenerateInterdependentKeys(first, depth + 1)} }}";
            }
            else
            {
                value = _random.Next(4) switch
                {
                    0 => Pick("${P}", "${?P}", "${?P}", "${?P} x", "${?P} [3]", "[${?P}]").Replace("P", $"{other}.A"),
                    1 when extends && depth == 0 => $"${{?{path}}}{Pick("x", "[4]")}",
                    _ => Pick("1", "x y", "null", "\"null\"", "[1, 2]", "[1] [2]", "\"\"\"q\"\"\"\""),
                };
            }

            var appends = extends && value[0] is not ('$' or '{') && _random.Next(4) == 0;
            return $"{path} {(appends ? "+=" : Pick("=", ":"))} {value}{Pick("\n", ",")}";
        }));

    /// <summary>Removes, adds or replaces one character.</summary>
    public (string Text, int Position) AddTypo(string text)
    {
        var at = _random.Next(text.Length);
        return (Pick(
            text.Remove(at, 1), text.Insert(at, Pick(TypoTexts)), text.Remove(at, 1).Insert(at, Pick(TypoTexts))),
            at);
    }

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
