using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Patterns;

namespace Milena.Sql.Postgres.Regexes;

/// <param name="CompileAtom">Compiles a character or constraint, which must match at the search's start.</param>
internal sealed record PatternTree(PatternNode Root, int GroupCount, Func<string, RegularExpression> CompileAtom);

/// <summary>Reads the structure of a valid regular expression. Its atoms stay text, for .NET's engine.</summary>
internal sealed partial class PatternParser(string pattern)
{
    /// <summary>Parsing and matching use stack space for each level.</summary>
    private const int MaxDepth = 100;

    private readonly Dictionary<string, CharacterNode> _characters = [];
    private int _position;
    private int _groupCount;
    private bool _hasChoices;
    private bool _isUnsupported;

    /// <returns>
    /// Null if .NET's match stands: the pattern repeats only single characters, all greedily. Also null for
    /// back-references, and for syntax that only Java has.
    /// </returns>
    public PatternTree? Parse(Func<string, RegularExpression> compileAtom)
    {
        var root = ParseAlternation(depth: 0);
        return _hasChoices && !_isUnsupported ? new PatternTree(root, _groupCount, compileAtom) : null;
    }

    [GeneratedRegex(@"\G(?:[$^]|\\[AZmMyY])")]
    private static partial Regex Constraint();

    [GeneratedRegex(@"\G\(\?<?[=!]")]
    private static partial Regex LookAroundStart();

    [GeneratedRegex(@"\G\((?:\?:|(?!\?))")]
    private static partial Regex GroupStart();

    [GeneratedRegex(@"\G(?:[*+?]|\{(?<min>[0-9]+)(?<max>,[0-9]*)?\})(?<lazy>\?)?")]
    private static partial Regex Quantifier();

    [GeneratedRegex(
        """
        \G(?: \\(?: x\{\w+\} | x.. | u.... | c. | [^0-9] )
            | \[ (?>\^?) (?>\]?) (?> \[:\w+:\] | \\. | [^\]] )* \]
            | [\uD800-\uDBFF][\uDC00-\uDFFF]
            | \{(?![0-9])
            | [^\\\[({*+?] )
        """,
        RegexOptions.Singleline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Character();

    private static RepeatNode CreateRepeat(PatternNode atom, Match quantifier)
    {
        var preference = quantifier.Groups["lazy"].Success ? Preference.Shortest : Preference.Longest;
        var min = quantifier.Groups["min"].Value;
        return (quantifier.Value[0], quantifier.Groups["max"].Value) switch
        {
            ('*', _) => new RepeatNode(atom, min: 0, max: null, preference),
            ('+', _) => new RepeatNode(atom, min: 1, max: null, preference),
            ('?', _) => new RepeatNode(atom, min: 0, max: 1, preference),
            (_, "") => new RepeatNode(atom, ParseCount(min), ParseCount(min), atom.Preference),
            (_, ",") => new RepeatNode(atom, ParseCount(min), max: null, preference),
            (_, var max) => new RepeatNode(atom, ParseCount(min), ParseCount(max[1..]), preference),
        };
    }

    private static int ParseCount(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);

    private PatternNode ParseAlternation(int depth)
    {
        List<PatternNode> branches = [ParseSequence(depth)];
        while (_position < pattern.Length && pattern[_position] == '|')
        {
            _position++;
            _hasChoices = true;
            branches.Add(ParseSequence(depth));
        }

        return branches is [var only] ? only : new AlternationNode(branches);
    }

    private PatternNode ParseSequence(int depth)
    {
        var items = new List<PatternNode>();
        while (_position < pattern.Length && pattern[_position] is not ('|' or ')'))
        {
            var item = ParseAtom(depth);
            if (TryRead(Quantifier()) is { } quantifier)
            {
                _hasChoices |= item is not CharacterNode || quantifier.Groups["lazy"].Success;
                item = CreateRepeat(item, quantifier);
            }

            items.Add(item);
        }

        return SequenceNode.Of(items);
    }

    private PatternNode ParseAtom(int depth)
    {
        if (TryRead(Constraint()) is { } constraint)
        {
            return new ConstraintNode(constraint.Value);
        }

        if (TryRead(Character()) is { Value: var atom })
        {
            _characters.TryAdd(atom, new CharacterNode(atom));
            return _characters[atom];
        }

        if (depth < MaxDepth && TryRead(LookAroundStart()) is { } lookAround)
        {
            // Parentheses in a look-around capture nothing.
            var groupCount = _groupCount;
            ParseGroupContent(depth);
            _groupCount = groupCount;
            return new ConstraintNode(pattern[lookAround.Index.._position]);
        }

        if (depth < MaxDepth && TryRead(GroupStart()) is { } start)
        {
            return start.Value == "(" ? ParseCapturingGroup(depth) : ParseGroupContent(depth);
        }

        _isUnsupported = true;
        _position = pattern.Length;
        return new SequenceNode([]);
    }

    private GroupNode ParseCapturingGroup(int depth)
    {
        _groupCount++;
        var number = _groupCount;
        return new GroupNode(number, ParseGroupContent(depth));
    }

    /// <summary>Reads up to and including the closing parenthesis.</summary>
    private PatternNode ParseGroupContent(int depth)
    {
        var content = ParseAlternation(depth + 1);
        _position = Math.Min(_position + 1, pattern.Length);
        return content;
    }

    private Match? TryRead(Regex token)
    {
        var match = token.Match(pattern, _position);
        _position += match.Length;
        return match.Success ? match : null;
    }
}
