using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Connectors.MySql;

internal enum StatementKind
{
    Other,
    Begin,
    BeginXa,
    EndXa,
    CommitXa,
    RollbackXa,
    Commit,
    Rollback,
    Savepoint,
    RollbackToSavepoint,
    Truncate,

    /// <summary>Creates, changes, renames or drops tables.</summary>
    Definition,

    /// <summary>A data change that was logged as SQL text instead of as row events.</summary>
    Rows,
}

/// <summary>
/// An SQL statement from the binlog, parsed just enough to determine its kind and the tables it affects.
/// </summary>
internal sealed partial class Statement
{
    private readonly string _text;
    private readonly string _database;
    private readonly List<Token> _tokens;
    private List<TableName>? _allNames;

    /// <param name="database">The session's current database.</param>
    public Statement(string text, string database, bool hasBackslashEscapes = true)
    {
        _text = text;
        _database = database;
        var tokenizer = hasBackslashEscapes ? Tokens() : TokensWithoutEscapes();
        _tokens = [.. tokenizer.Matches(text).Where(match => !match.Groups["skip"].Success).Select(CreateToken)];
        if (GetWord(0) == "SET" && GetWord(1) == "STATEMENT")
        {
            _tokens.RemoveRange(0, _tokens.FindIndex(token => token.Word == "FOR") + 1);
        }

        (Kind, Tables) = Classify();
    }

    public StatementKind Kind { get; }

    /// <summary>
    /// The tables that the statement changes. The name <c>*</c> means all tables of a database. For
    /// <see cref="StatementKind.Rows"/>, the list has every identifier that could be a table name.
    /// </summary>
    public IReadOnlyList<TableName> Tables { get; }

    /// <summary>
    /// Whether the statement may rename or swap tables, so that a name refers to different rows afterwards.
    /// </summary>
    public bool RenamesTable => Kind == StatementKind.Definition && GetWord(0) != "DROP" && Tables.Count > 1;

    public bool CreatesTable =>
        Kind == StatementKind.Definition && GetWord(0) == "CREATE" && GetWord(SkipWords(1, "OR", "REPLACE")) == "TABLE";

    /// <summary>Whether this is CREATE TABLE IF NOT EXISTS. MySQL logs it even if the table already exists.</summary>
    public bool IsCreateIfNotExists => CreatesTable && GetWord(2) == "IF";

    /// <summary>Whether the statement may drop or rename a column.</summary>
    public bool ReplacesColumns => GetWord(0) == "ALTER" && HasAnyWord("DROP", "RENAME", "CHANGE");

    public bool DropsTables => Kind == StatementKind.Definition && GetWord(0) == "DROP" && GetWord(1) != "INDEX";

    /// <summary>
    /// Whether this is DDL that may remove, add or convert rows, or change their keys. Such changes produce no row
    /// events.
    /// </summary>
    public bool RewritesRows => Kind == StatementKind.Definition && GetWord(0) switch
    {
        "ALTER" => RenamesTable
            || HasWord("DROP", "PARTITION")
            || HasAnyWord("IGNORE", "MODIFY", "CHANGE", "CONVERT", "PRIMARY", "TRUNCATE", "DISCARD", "IMPORT"),
        "CREATE" => HasWord("REPLACE", "TABLE"),
        _ => DropsTables
            || RenamesTable
            || _tokens.Exists(token => token.Text.Equals("PRIMARY", StringComparison.OrdinalIgnoreCase)),
    };

    /// <summary>
    /// Whether the statement is logged instead of its rows. Row-based logging writes <c>CREATE TABLE</c> without its
    /// query.
    /// </summary>
    public bool IsLoggedInsteadOfRows => Kind == StatementKind.Rows || (CreatesTable && HasQuery);

    /// <summary>
    /// The transaction id of an XA statement. Servers log it in a canonical form, after two keywords such as XA COMMIT.
    /// </summary>
    public string Xid => _text.Split(' ', 3)[^1];

    public long Thread { get; private init; }

    /// <summary>The name of a savepoint.</summary>
    public string SavepointName => _tokens[^1].Text;

    /// <summary>Reads the statement of a query event.</summary>
    public static Statement Read(LogEvent logEvent)
    {
        const long NoBackslashEscapes = 1 << 20;
        const int LoadHeaderBytes = 13;

        var reader = new ByteReader(logEvent.Body);
        var thread = reader.ReadLittleEndian(4);
        reader.ReadBytes(4); // The duration.
        var nameLength = reader.ReadByte();
        reader.ReadBytes(2); // The error code.
        var variablesLength = reader.ReadLittleEndian(2);
        if (logEvent.Type == EventType.ExecuteLoad)
        {
            reader.ReadBytes(LoadHeaderBytes);
        }

        var mode = ReadSqlMode(reader.ReadBytes(variablesLength).Span);
        var database = reader.ReadString(nameLength + 1)[..^1];
        var text = logEvent.Type == EventType.CompressedQuery ? LogEvent.Inflate(reader.Remaining) : reader.Remaining;
        return new Statement(Encoding.UTF8.GetString(text.Span), database, (mode & NoBackslashEscapes) == 0)
        {
            Thread = thread,
        };
    }

    /// <summary>
    /// Whether the statement may affect the table. The comparison ignores case, as some servers do. A name that is not
    /// valid UTF-8 is assumed to match any non-ASCII name.
    /// </summary>
    public bool Touches(TableName table) =>
        Tables.Any(
            name => CanMatchName(name.Database, table.Database)
                && (name.Name == "*" || CanMatchName(name.Name, table.Name)));

    /// <summary>Whether any identifier in the statement may refer to the given table or routine.</summary>
    public bool Mentions(TableName name) =>
        AllNames.Exists(
            written => CanMatchName(written.Database, name.Database) && CanMatchName(written.Name, name.Name));

    private bool HasQuery => HasWord("SELECT") || HasWord("VALUES", "(") || HasWord("VALUES", "ROW");

    private List<TableName> AllNames => _allNames ??= FindAllNames();

    private List<TableName> FindAllNames()
    {
        var nameStarts = Enumerable.Range(1, Math.Max(_tokens.Count - 1, 0)).Where(i => GetWord(i - 1) != ".");
        return [.. nameStarts.Select(ReadTableName).Distinct()];
    }

    private static Token CreateToken(Match match)
    {
        var text = match.Value;
        var isQuoted = text[0] is '`' or '"' && text.Length > 1;
        if (!isQuoted)
        {
            return new Token(text, text.ToUpperInvariant());
        }

        var quote = text[..1];
        return new Token(text[1..^1].Replace(quote + quote, quote, StringComparison.Ordinal), Word: "");
    }

    /// <summary>Each session variable follows its code. Servers write the flags first, and then the SQL mode.</summary>
    private static long ReadSqlMode(ReadOnlySpan<byte> variables)
    {
        const byte FlagsCode = 0;
        const byte SqlModeCode = 1;

        if (variables.Length > sizeof(int) && variables[0] == FlagsCode)
        {
            variables = variables[(1 + sizeof(int))..];
        }

        var hasSqlMode = variables.Length > sizeof(long) && variables[0] == SqlModeCode;
        return hasSqlMode ? BitConverter.ToInt64(variables[1..]) : 0;
    }

    private static bool CanMatchName(string written, string name) =>
        written.Equals(name, StringComparison.OrdinalIgnoreCase)
        || (written.Contains('\uFFFD', StringComparison.Ordinal) && !Ascii.IsValid(name));

    private (StatementKind, IReadOnlyList<TableName>) Classify()
    {
        var objectTypeIndex = SkipWords(1, "OR", "REPLACE", "ONLINE", "IGNORE", "UNIQUE");
        var nameIndex = SkipWords(objectTypeIndex + 1, "IF", "NOT", "EXISTS");
        return (GetWord(0), GetWord(objectTypeIndex)) switch
        {
            ("BEGIN", _) => (StatementKind.Begin, []),
            ("XA", "START") => (StatementKind.BeginXa, []),
            ("XA", "END") => (StatementKind.EndXa, []),
            ("XA", "COMMIT") => (StatementKind.CommitXa, []),
            ("XA", "ROLLBACK") => (StatementKind.RollbackXa, []),
            ("COMMIT", _) => (StatementKind.Commit, []),
            ("ROLLBACK", "TO") => (StatementKind.RollbackToSavepoint, []),
            ("ROLLBACK", _) => (StatementKind.Rollback, []),
            ("SAVEPOINT", _) => (StatementKind.Savepoint, []),
            ("TRUNCATE", _) => (StatementKind.Truncate, [ReadTableName(SkipWords(1, "TABLE"))]),
            ("INSERT" or "REPLACE", _) => (StatementKind.Rows,
                [ReadTableName(SkipWords(1, "LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "IGNORE", "INTO"))]),
            ("UPDATE" or "DELETE" or "LOAD" or "WITH" or "SELECT", _) => (StatementKind.Rows, AllNames),
            ("ANALYZE", not ("TABLE" or "TABLES" or "LOCAL" or "NO_WRITE_TO_BINLOG")) => (StatementKind.Rows, AllNames),
            // ALTER TABLE [database.]name ENABLE KEYS or DISABLE KEYS does not change the definition.
            ("ALTER", "TABLE") when GetWord(_tokens.Count - 1) == "KEYS" && _tokens.Count <= nameIndex + 5 =>
                (StatementKind.Other, []),
            // A second TABLE names the other side of an exchange or conversion of a partition.
            ("ALTER", "TABLE") =>
                (StatementKind.Definition,
                    [
                        ReadTableName(nameIndex),
                        .. FindNamesAfter("RENAME", "TO", "AS", "="),
                        .. FindNamesAfter("TABLE").Skip(1),
                    ]),
            ("CREATE", "TABLE") => (StatementKind.Definition, [ReadTableName(nameIndex)]),
            ("DROP" or "RENAME", "TABLE" or "TABLES") =>
                (StatementKind.Definition, [ReadTableName(nameIndex), .. FindNamesAfter(","), .. FindNamesAfter("TO")]),
            ("DROP", "INDEX") => (StatementKind.Definition, [.. FindNamesAfter("ON")]),
            // A unique index may become the key, and an index on an expression adds a hidden column.
            ("CREATE", "INDEX")
                when GetWord(objectTypeIndex - 1) == "UNIQUE" || HasWord("(", "(") || HasWord(",", "(") =>
                (StatementKind.Definition, [.. FindNamesAfter("ON")]),
            ("DROP", "DATABASE" or "SCHEMA") => (StatementKind.Definition, [new TableName(GetText(nameIndex), "*")]),
            _ => (StatementKind.Other, []),
        };
    }

    private string GetWord(int index) => index < _tokens.Count ? _tokens[index].Word : "";

    private bool HasWord(string word, string? next = null) =>
        Enumerable.Range(0, _tokens.Count).Any(i => GetWord(i) == word && (next is null || GetWord(i + 1) == next));

    private bool HasAnyWord(params string[] words) => _tokens.Exists(token => words.Contains(token.Word));

    private string GetText(int index) => index < _tokens.Count ? _tokens[index].Text : "";

    private int SkipWords(int index, params string[] words) =>
        words.Contains(GetWord(index)) ? SkipWords(index + 1, words) : index;

    private TableName ReadTableName(int index)
    {
        var isQualified = GetWord(index + 1) == ".";
        return isQualified
            ? new TableName(GetText(index), GetText(index + 2))
            : new TableName(_database, GetText(index));
    }

    private IEnumerable<TableName> FindNamesAfter(string word, params string[] skipped) =>
        Enumerable.Range(0, _tokens.Count)
            .Where(i => GetWord(i) == word && GetWord(i + 1) is not ("COLUMN" or "INDEX" or "KEY"))
            .Select(i => ReadTableName(SkipWords(i + 1, skipped)));

    /// <summary>
    /// Comments and strings are skipped. The server executes the content of <c>/*! */</c>, so only its delimiters are
    /// skipped.
    /// </summary>
    private const string Common =
        @"(?<skip>/\*M?!\d*|\*/|/\*.*?\*/|(?:\#|--\s)[^\n]*)|`(?:[^`]|``)*`|[\w$\u0080-\uFFFF]+";

    [GeneratedRegex(Common + """|(?<skip>'(?>[^'\\]+|\\.)*')|"(?>[^"\\]+|\\.|"")*"|\S""", RegexOptions.Singleline)]
    private static partial Regex Tokens();

    [GeneratedRegex(Common + """|(?<skip>'[^']*')|"(?>[^"]+|"")*"|\S""", RegexOptions.Singleline)]
    private static partial Regex TokensWithoutEscapes();

    /// <param name="Word">The text in upper case, for matching keywords. Empty for a quoted identifier.</param>
    private readonly record struct Token(string Text, string Word);
}
