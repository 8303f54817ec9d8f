using System.Text.RegularExpressions;

namespace Milena.Operations.Resources;

/// <summary>Identifies what a SQL statement defines. Uses only tokens, not a parser, to work with any server.</summary>
internal sealed partial class SqlDefinition
{
    public const string Type = "type";
    public const string View = "materialized view";
    public const string Insert = "query into";
    public const string Alter = "alter";
    public const string Set = "set";
    public const string Unset = "unset";

    private readonly List<string> _words;

    /// <summary>Where the words after <c>CREATE [OR REPLACE]</c> begin in the text.</summary>
    private readonly int _afterCreate;

    private readonly Range? _ifNotExists;

    public SqlDefinition(string text)
    {
        Text = text;
        var tokens = Word()
            .Matches(text)
            .Where(match => !match.Groups["comment"].Success && match.Value != ";")
            .ToList();
        _words = tokens.ConvertAll(match => NormalizeWord(match.Value));
        if (_words is ["CREATE", "OR", "REPLACE", ..])
        {
            RemoveWords(1, 2);
        }

        var kindIndex = _words is ["CREATE", "SOURCE" or "MATERIALIZED", ..] ? 2 : 1;
        if (_words.Skip(kindIndex + 1).Take(3).SequenceEqual(["IF", "NOT", "EXISTS"]))
        {
            _ifNotExists = tokens[kindIndex + 1].Index..(tokens[kindIndex + 3].Index + tokens[kindIndex + 3].Length);
            RemoveWords(kindIndex + 1, 3);
        }

        var namesDialect = _words.TakeWhile(word => word != "AS").Zip(_words.Skip(1)).Contains(("DIALECT", "="));
        if (_words is ["CREATE", "MATERIALIZED", ..] || namesDialect)
        {
            // In PostgreSQL's dialect, "orders" and public.orders both mean ORDERS.
            for (var index = 0; index < _words.Count; index++)
            {
                var isQuoted = tokens[index].Value[0] == '"';
                if (isQuoted && !_words[index].Any(char.IsUpper))
                {
                    _words[index] = _words[index].ToUpperInvariant();
                }
            }
        }

        for (var at = _words.Count - 2; at > 0; at--)
        {
            if (_words[at] == "PUBLIC" && _words[at + 1] == "."
                && _words[at - 1] is "VIEW" or "TABLE" or "FROM" or "JOIN")
            {
                RemoveWords(at, 2);
            }
        }

        _afterCreate = tokens.ElementAtOrDefault(1)?.Index ?? 0;
        (Kind, Name) = _words switch
        {
            ["CREATE", "STREAM" or "TABLE" or "TYPE", var name, _, ..] => (_words[1].ToLowerInvariant(), name),
            ["CREATE", "SOURCE", "STREAM" or "TABLE", var name, _, ..] => (_words[2].ToLowerInvariant(), name),
            ["CREATE", "MATERIALIZED", "VIEW", var name, _, ..] => (View, name),
            ["ALTER", "STREAM" or "TABLE", var name, _, ..] => (Alter, name),
            ["INSERT", "INTO", var name, "SELECT" or "WITH", ..] => (Insert, name),
            ["SET", ['\'', _, ..] name, "=", ['\'', _, ..]] => (Set, Unquote(name)),
            ["UNSET", ['\'', _, ..] name] => (Unset, Unquote(name)),
            _ => ("", ""),
        };

        void RemoveWords(int at, int count)
        {
            _words.RemoveRange(at, count);
            tokens.RemoveRange(at, count);
        }
    }

    public string Text { get; }

    /// <summary>
    /// <c>stream</c>, <c>table</c> or one of the constants; empty for a statement that defines nothing.
    /// </summary>
    public string Kind { get; }

    /// <summary>The name of the defined object, normalized the way the server stores it.</summary>
    public string Name { get; }

    public bool IsSource => Kind is "stream" or "table" or View;

    /// <summary>Whether it is PostgreSQL's CREATE TABLE, which has columns and names no topic.</summary>
    public bool IsPostgresTable
    {
        get
        {
            var options = _words.Zip(_words.Skip(1), _words.Skip(2))
                .Where(words => words is { First: "WITH", Second: "(" })
                .Select(words => words.Third);
            return _words is ["CREATE", "TABLE", _, "(", ..]
                && !Mentions("SELECT")
                && !Mentions("KAFKA_TOPIC")
                && options.All(option => option is "PARTITIONS" or "REPLICAS");
        }
    }

    /// <summary>The value assigned by a <c>SET</c> statement.</summary>
    public string Value => Unquote(_words[^1]);

    /// <summary>The streams and tables that the statement selects from.</summary>
    public IEnumerable<string> InputSources
    {
        get
        {
            // For each open parenthesis, whether FROM is the current clause, in which a comma precedes a source.
            var isInFrom = new Stack<bool>([false]);
            foreach (var (word, next) in _words.Zip(_words.Skip(1)))
            {
                if (word == "(")
                {
                    isInFrom.Push(false);
                }
                else if (word == ")" && isInFrom.Count > 1)
                {
                    isInFrom.Pop();
                }
                else if (word is "FROM" or "SELECT" or "WHERE" or "GROUP" or "PARTITION" or "WINDOW" or "ORDER")
                {
                    isInFrom.Pop();
                    isInFrom.Push(word == "FROM");
                }

                var continuesFromList = word == "," && isInFrom.Peek();
                if (word is "FROM" or "JOIN" || continuesFromList)
                {
                    yield return next;
                }
            }
        }
    }

    public bool UsesRegistry =>
        _words.Exists(word => word.ToUpperInvariant() is "'AVRO'" or "'PROTOBUF'" or "'JSON_SR'");

    /// <summary>The statement as <c>CREATE OR REPLACE</c>.</summary>
    public string CreateOrReplaceText
    {
        get
        {
            if (_ifNotExists is { } skipped)
            {
                return $"CREATE OR REPLACE {Text[_afterCreate..skipped.Start]}{Text[skipped.End..]}";
            }

            return $"CREATE OR REPLACE {Text[_afterCreate..]}";
        }
    }

    public bool Mentions(string name) => _words.Contains(name);

    /// <summary>
    /// Compares two statements. Ignores comments, whitespace, case, type aliases, <c>OR REPLACE</c> and
    /// <c>IF NOT EXISTS</c>.
    /// </summary>
    public bool IsSameAs(SqlDefinition other) =>
        _words.Select(NormalizeTypeName).SequenceEqual(other._words.Select(NormalizeTypeName));

    /// <summary>Keeps string literals, unquotes quoted identifiers, and converts other words to upper case.</summary>
    private static string NormalizeWord(string token) => token[0] switch
    {
        '\'' => token,
        '`' or '"' when token.Length > 1 =>
            token[1..^1].Replace(new string(token[0], 2), token[..1], StringComparison.Ordinal),
        _ => token.ToUpperInvariant(),
    };

    private static string NormalizeTypeName(string word) => word switch
    {
        "VARCHAR" => "STRING",
        "INT" => "INTEGER",
        _ => word,
    };

    private static string Unquote(string text) => text[1..^1].Replace("''", "'", StringComparison.Ordinal);

    /// <summary>Matches one token: a comment, a string literal, a quoted identifier, a word or a symbol.</summary>
    [GeneratedRegex("""(?<comment>--.*|/\*[\s\S]*?\*/)|('[^']*')+|(`[^`]*`)+|("[^"]*")+|[\w@$]+|\S""")]
    private static partial Regex Word();
}
