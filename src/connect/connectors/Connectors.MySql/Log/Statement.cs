using System.Text;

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
internal sealed class Statement
{
    private static readonly TableName AllTables = new("*", "*");

    /// <summary>The first words of logged statements that change no table's definition or rows.</summary>
    private static readonly HashSet<string> HarmlessVerbs =
        ["ANALYZE", "FLUSH", "GRANT", "INSTALL", "OPTIMIZE", "RELEASE", "REPAIR", "REVOKE", "UNINSTALL", "XA"];

    /// <summary>The words after CREATE, ALTER, DROP or RENAME with which the same holds.</summary>
    private static readonly HashSet<string> HarmlessObjects =
    [
        "AGGREGATE", "ALGORITHM", "DATABASE", "DEFINER", "EVENT", "FULLTEXT", "FUNCTION", "INDEX", "INSTANCE", "JSON",
        "LIBRARY", "LOGFILE", "PACKAGE", "PROCEDURE", "RESOURCE", "ROLE", "SCHEMA", "SEQUENCE", "SERVER", "SPATIAL",
        "SQL", "TABLESPACE", "TEMPORARY", "TRIGGER", "UNDO", "USER", "VECTOR", "VIEW",
    ];

    private readonly string _text;
    private readonly string _database;
    private readonly List<Token> _tokens;
    private List<TableName>? _allNames;

    /// <param name="database">The session's current database.</param>
    public Statement(string text, string database, bool hasBackslashEscapes = true)
    {
        _text = text;
        _database = database;
        _tokens = Tokenizer.SplitStatement(text, hasBackslashEscapes);
        (Kind, Tables) = Classify();
        if (!Tables.Contains(AllTables))
        {
            return;
        }

        if (Kind == StatementKind.Rows)
        {
            Tables = AllNames;
        }
        else
        {
            Kind = StatementKind.Definition;
            Tables = [AllTables];
            IsUnknown = true;
        }
    }

    /// <summary>Whether the statement is not understood. It then counts as DDL that changes every table.</summary>
    public bool IsUnknown { get; }

    public StatementKind Kind { get; }

    /// <summary>
    /// The tables that the statement changes. The name <c>*</c> means all tables of a database. For
    /// <see cref="StatementKind.Rows"/>, the list has every identifier that could be a table name.
    /// </summary>
    public IReadOnlyList<TableName> Tables { get; }

    /// <summary>
    /// Whether the statement may rename or swap tables, so that a name refers to different rows afterwards.
    /// </summary>
    public bool RenamesTable => IsUnknown
        ? FindNamesAfter("RENAME").Any() || HasWord("EXCHANGE")
        : Kind == StatementKind.Definition && GetWord(0) != "DROP" && Tables.Count > 1;

    public bool CreatesTable =>
        !IsUnknown && GetWord(0) == "CREATE" && GetWord(SkipWords(1, "OR", "REPLACE")) == "TABLE";

    /// <summary>Whether this is CREATE TABLE IF NOT EXISTS. MySQL logs it even if the table already exists.</summary>
    public bool IsCreateIfNotExists => CreatesTable && GetWord(2) == "IF";

    /// <summary>Whether the statement may drop or rename a column.</summary>
    public bool ReplacesColumns => IsUnknown || (GetWord(0) == "ALTER" && HasAnyWord("DROP", "RENAME", "CHANGE"));

    public bool DropsTables => Kind == StatementKind.Definition && GetWord(0) == "DROP" && GetWord(1) != "INDEX";

    /// <summary>
    /// Whether this is DDL that may remove, add or convert rows, or change their keys. Such changes produce no row
    /// events.
    /// </summary>
    public bool RewritesRows => Kind == StatementKind.Definition && GetWord(0) switch
    {
        _ when IsUnknown => true,
        "ALTER" => RenamesTable
            || HasWord("DROP", "PARTITION")
            || HasAnyWord("IGNORE", "MODIFY", "CHANGE", "CONVERT", "PRIMARY", "TRUNCATE", "DISCARD", "IMPORT"),
        "CREATE" => HasWord("OR", "REPLACE"),
        _ => DropsTables
            || RenamesTable
            || _tokens.Exists(token => token.Text.Equals("PRIMARY", StringComparison.OrdinalIgnoreCase)),
    };

    /// <summary>Whether the statement is known to take all rows of a table or partition away from its name.</summary>
    public bool RemovesRows => !IsUnknown && GetWord(0) switch
    {
        "TRUNCATE" or "RENAME" => true,
        "ALTER" => RenamesTable || HasWord("DROP", "PARTITION") || HasWord("TRUNCATE", "PARTITION"),
        _ => DropsTables,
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
        IsUnknown
        || Tables.Any(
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
        return [.. nameStarts.Select(ReadTableName).Except([AllTables])];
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
            ("CREATE", "INDEX") when GetWord(1) == "OR" => (StatementKind.Definition, [.. FindNamesAfter("ON")]),
            // A unique index may become the key, and an index on an expression adds a hidden column.
            ("CREATE", "INDEX")
                when GetWord(objectTypeIndex - 1) == "UNIQUE" || HasWord("(", "(") || HasWord(",", "(") =>
                (StatementKind.Definition, [.. FindNamesAfter("ON")]),
            ("DROP", "DATABASE" or "SCHEMA") => (StatementKind.Definition, [CreateTableName(FindName(nameIndex), "*")]),
            ("CREATE", "DATABASE" or "SCHEMA") when GetWord(1) == "OR" =>
                (StatementKind.Definition, [CreateTableName(FindName(nameIndex), "*")]),
            _ when IsHarmless(GetWord(objectTypeIndex)) => (StatementKind.Other, []),
            _ => (StatementKind.Definition, [AllTables]),
        };
    }

    private bool IsHarmless(string objectType) => GetWord(0) switch
    {
        "CREATE" or "ALTER" or "DROP" or "RENAME" => HarmlessObjects.Contains(objectType),
        "SET" => objectType != "STATEMENT",
        var verb => HarmlessVerbs.Contains(verb) || _tokens.Count == 0,
    };

    private Token GetToken(int index) => index < _tokens.Count ? _tokens[index] : new Token(Text: "", Word: "");

    private string GetWord(int index) => GetToken(index).Word;

    private bool HasWord(string word, string? next = null) =>
        Enumerable.Range(0, _tokens.Count).Any(i => GetWord(i) == word && (next is null || GetWord(i + 1) == next));

    private bool HasAnyWord(params string[] words) => _tokens.Exists(token => words.Contains(token.Word));

    private string? FindName(int index) => GetToken(index) is { CanBeName: true } token ? token.Text : null;

    private int SkipWords(int index, params string[] words) =>
        words.Contains(GetWord(index)) ? SkipWords(index + 1, words) : index;

    /// <returns><see cref="AllTables"/> if no name starts at the index.</returns>
    private TableName ReadTableName(int index)
    {
        if (GetToken(index).IsLeadingDot)
        {
            return CreateTableName(_database, FindName(index + 1));
        }

        var isQualified = GetWord(index + 1) == ".";
        return isQualified
            ? CreateTableName(FindName(index), FindName(index + 2))
            : CreateTableName(_database, FindName(index));
    }

    private static TableName CreateTableName(string? database, string? table) =>
        database is null || table is null ? AllTables : new TableName(database, table);

    private IEnumerable<TableName> FindNamesAfter(string word, params string[] skipped) =>
        Enumerable.Range(0, _tokens.Count)
            .Where(i => GetWord(i) == word && GetWord(i + 1) is not ("COLUMN" or "INDEX" or "KEY"))
            .Select(i => ReadTableName(SkipWords(i + 1, skipped)));
}
