using System.Globalization;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Server.Postgres.Writes;
using static Milena.Sql.Server.Postgres.PgStatement;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// Extends the query parser with COPY, writes, and the statements that control sessions, transactions and cursors.
/// </summary>
internal sealed partial class StatementReader : PgParser
{
    private static readonly string[] UnsupportedCommands =
    [
        "MERGE", "LISTEN", "NOTIFY", "GRANT", "REVOKE", "COMMENT", "VACUUM", "ANALYZE", "CALL", "DO", "PRINT",
    ];

    /// <summary>
    /// The keywords that identify a ksqlDB SHOW statement, as opposed to PostgreSQL's SHOW of a setting.
    /// </summary>
    private static readonly string[] KsqlListKeywords =
        ["STREAMS", "TABLES", "TOPICS", "CONNECTORS", "FUNCTIONS", "TYPES", "PROPERTIES"];

    private static readonly (string[] Words, string Name)[] SettingPhrases =
    [
        (["TIME", "ZONE"], SessionSettings.TimeZone),
        (["TRANSACTION", "ISOLATION", "LEVEL"], SessionSettings.Isolation),
        (["SESSION", "AUTHORIZATION"], "session_authorization"),
        (["XML", "OPTION"], "xmloption"),
        (["NAMES"], "client_encoding"),
        (["SCHEMA"], "search_path"),
    ];

    private StatementReader(string text)
        : base(text)
    {
    }

    /// <param name="text">One statement.</param>
    /// <exception cref="SqlException">It has a syntax error, or is not supported.</exception>
    public static PgStatement Read(string text)
    {
        var reader = new StatementReader(text);
        var statement = reader.ReadStatement();
        reader.ExpectEnd();
        return statement with { Sql = text[..Math.Min(text.Length, MaxRetainedTextLength)] };
    }

    private PgStatement ReadStatement()
    {
        if (!HasEmitClause(Tokens.Count - 1) && TryReadModification() is { } modification)
        {
            return modification;
        }

        if (IsQuery || Current.Is("("))
        {
            return ReadQuery(Tokens.Count - 1);
        }

        if (ViewCommands.Read(Text, Tokens) is { } viewStatement)
        {
            TokenIndex = Tokens.Count - 1;
            return viewStatement;
        }

        if (Current.Kind != TokenKind.Word)
        {
            throw Wrong();
        }

        if (UnsupportedCommands.Contains(Current.Text))
        {
            throw CreateUnsupportedError(Current.Text);
        }

        if (Current.Is("SHOW") && Peek(1).Is("QUERIES"))
        {
            TokenIndex += 2;
            SkipOptional("EXTENDED");
            return Read("SELECT * FROM pg_catalog.milena_queries ORDER BY name, query_id");
        }

        var isKsqlShow = Current.Is("SHOW") && Array.Exists(KsqlListKeywords, list => Peek(1).Is(list));
        if (Current.Is("DESCRIBE") || Current.Is("LIST") || isKsqlShow)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                "this statement of ksqlDB needs 'milena sql'. Here, information_schema.tables and information_schema.columns describe streams, "
                    + @"tables and topics; psql has \d, \d NAME and \dv topics.*");
        }

        return ReadCommand();
    }

    private PgStatement ReadCommand()
    {
        var word = Take().Text;
        switch (word)
        {
            case "CREATE" or "DROP" or "ALTER" or "TERMINATE" or "PAUSE" or "RESUME":
            case "INSERT" when HasEmitClause(Tokens.Count - 1):
                return ReadKsqlDefinition(word);
            case "TRUNCATE":
                return ReadTruncate();
            case "COPY":
                return ReadCopy();
            case "SET" when !Peek().Is(".") && TryTake("CONSTRAINTS"):
                return ReadSetConstraints();
            case "SET":
                return ReadSet();
            case "LOCK":
                return ReadLock();
            case "RESET" when TryTake("ALL"):
                return new ResetAll();
            case "RESET":
                return new SetValues([(ReadSettingName(), null)], IsLocal: false, "RESET");
            case "SHOW":
                return new Show(TryTake("ALL") ? null : ReadSettingName());
            case "DISCARD" when TryTake("ALL"):
                return new DiscardAll();
            case "DISCARD":
                return new Nothing($"DISCARD {ExpectOneOf("PLANS", "SEQUENCES", "TEMP", "TEMPORARY")}");
            case "UNLISTEN":
                if (!TryTake("*"))
                {
                    ParseName();
                }

                return new Nothing(word);
            case "BEGIN" or "START":
                SkipOptional("TRANSACTION", "WORK");
                var tag = word == "BEGIN" ? word : "START TRANSACTION";
                return new Begin(new SetValues(ReadTransactionModes(""), IsLocal: true, tag));
            case "COMMIT" or "END" or "ROLLBACK" or "ABORT":
                SkipOptional("TRANSACTION", "WORK");
                if (word == "ROLLBACK" && TryTake("TO"))
                {
                    return new RollbackTo(ReadNameAfter("SAVEPOINT"));
                }

                return ReadFinish(commits: word is "COMMIT" or "END");
            case "SAVEPOINT":
                return new Savepoint(ParseName());
            case "RELEASE":
                return new Release(ReadNameAfter("SAVEPOINT"));
            case "DECLARE":
                return ReadDeclare();
            case "FETCH" or "MOVE":
                return ReadFetch(skips: word == "MOVE");
            case "CLOSE":
                return new Close(TryTake("ALL") ? null : ParseName());
            case "PREPARE" when Current.Is("TRANSACTION") && Peek().Kind == TokenKind.Text:
                throw CreateUnsupportedError("a two-phase commit");
            case "PREPARE":
                return ReadPrepare();
            case "EXECUTE":
                return new Execute(ParseName(), ReadListInParentheses(ParseExpression));
            case "DEALLOCATE":
                SkipOptional("PREPARE");
                return new Deallocate(TryTake("ALL") ? null : ParseName());
            default:
                TokenIndex--;
                throw Wrong();
        }
    }

    private Define ReadKsqlDefinition(string command)
    {
        TokenIndex = Tokens.Count - 1;
        if (command == "INSERT")
        {
            return new Define(Text, "INSERT 0 0");
        }

        // The longest prefix that ends in the object kind is CREATE OR REPLACE SOURCE STREAM.
        const int MaxLeadingWords = 5;
        var kind = Tokens.Take(MaxLeadingWords)
            .FirstOrDefault(token => token.Is("STREAM") || token.Is("TABLE") || token.Is("TYPE"));
        return new Define(Text, $"{command} {kind.Text}".TrimEnd());
    }

    private Prepare ReadPrepare()
    {
        var name = ParseName();
        var types = ReadListInParentheses(ParseTypeName);
        Expect("AS");
        var statement = TryReadModification() ?? ReadQuery(Tokens.Count - 1);
        return new Prepare(name, types, statement, Text.Length);
    }

    /// <param name="end">The index of the first token after the query.</param>
    private PgStatement ReadQuery(int end)
    {
        if (!HasEmitClause(end))
        {
            return new Pull(ParseSelectStatement());
        }

        var start = Current.Start;
        TokenIndex = end;
        return new Push(GetTextFrom(start));
    }

    private bool HasEmitClause(int end) =>
        Enumerable.Range(TokenIndex, end - TokenIndex)
            .Any(at => Tokens[at].Is("EMIT") && (Tokens[at + 1].Is("CHANGES") || Tokens[at + 1].Is("FINAL")));

    private PgStatement ReadCopy()
    {
        if (TryTake("("))
        {
            var query = ReadQuery(FindEndOfCopyQuery());
            Expect(")");
            return ReadCopyTo(query);
        }

        var source = ReadRelationName();
        var columns = ReadListInParentheses(ParseName);
        if (!TryTake("FROM"))
        {
            return ReadCopyTo(CreateCopyQuery(source, columns));
        }

        if (!TryTake("STDIN"))
        {
            throw CreateError(SqlError.FeatureNotSupported, @"COPY reads no file or program of the server; use \copy");
        }

        return new CopyFrom(source, columns, ReadCopyOptions(isInput: true));
    }

    private Copy ReadCopyTo(PgStatement query)
    {
        if (!TryTake("TO", "STDOUT"))
        {
            throw Current.Is("TO") ? CreateUnsupportedError("COPY to a file or program of the server") : Wrong();
        }

        return new Copy(query, new CopyFormat(ReadCopyOptions(isInput: false)));
    }

    private CopyOptions ReadCopyOptions(bool isInput)
    {
        SkipOptional("WITH");
        var options = ReadListInParentheses(() => (Name: ParseLabel(), Values: ReadCopyOptionValues()));
        while (Current.Kind == TokenKind.Word)
        {
            if (Current.Is("WHERE"))
            {
                throw CreateUnsupportedError("COPY with WHERE");
            }

            options.Add(ReadLegacyCopyOption());
        }

        if (options.CountBy(option => option.Name).Any(occurrences => occurrences.Value > 1))
        {
            throw CreateError(SqlError.SyntaxError, "conflicting or redundant options");
        }

        var valuesByName = options.ToDictionary(option => option.Name, option => (IReadOnlyList<string>)option.Values);
        return new CopyOptions(valuesByName, isInput);
    }

    private static Pull CreateCopyQuery(SourceReference source, List<string> columns)
    {
        var items = columns.Count == 0 ? "*" : string.Join(", ", columns.Select(PgNames.QuoteIfNeeded));
        var schema = source.Schema is null ? "" : PgNames.QuoteIfNeeded(source.Schema) + ".";
        return new Pull(ParseSelect($"SELECT {items} FROM {schema}{PgNames.QuoteIfNeeded(source.Name)}"));
    }

    /// <returns>The index of the closing parenthesis, or of the end token if it is missing.</returns>
    private int FindEndOfCopyQuery()
    {
        var end = TokenIndex;
        var depth = 1;
        while (Tokens[end].Kind != TokenKind.End)
        {
            if (Tokens[end].Is("("))
            {
                depth++;
            }
            else if (Tokens[end].Is(")"))
            {
                depth--;
            }

            if (depth == 0)
            {
                break;
            }

            end++;
        }

        return end;
    }

    private List<string> ReadCopyOptionValues()
    {
        if (Current.Is(",") || Current.Is(")"))
        {
            return ["on"];
        }

        if (TryTake("*"))
        {
            return ["*"];
        }

        return Current.Is("(") ? ReadListInParentheses(ParseName) : [ReadPlainValue()];
    }

    /// <summary>Reads the older syntax without parentheses, which psql's \copy and many programs write.</summary>
    private (string Name, List<string> Values) ReadLegacyCopyOption()
    {
        if (TryTake("FORCE", "QUOTE"))
        {
            return ("force_quote", TryTake("*") ? ["*"] : ReadSeparated(ParseName));
        }

        if (TryTake("FORCE"))
        {
            var name = TryTake("NOT") ? "force_not_null" : "force_null";
            Expect("NULL");
            return (name, TryTake("*") ? ["*"] : ReadSeparated(ParseName));
        }

        if (Current.Is("CSV") || Current.Is("BINARY"))
        {
            return ("format", [ParseLabel()]);
        }

        if (Current.Is("HEADER") || Current.Is("FREEZE"))
        {
            return (ParseLabel(), ["on"]);
        }

        return (ParseLabel(), [ReadValueAfter("AS")]);
    }

    private SetValues ReadSet()
    {
        if (TryTake("SESSION", "CHARACTERISTICS", "AS", "TRANSACTION"))
        {
            return new SetValues(ReadTransactionModes(SessionSettings.DefaultPrefix), IsLocal: false);
        }

        var isLocal = TryTake("LOCAL");
        if (!Peek().Is("AUTHORIZATION"))
        {
            TryTake("SESSION");
        }

        if (TryTake("TRANSACTION"))
        {
            if (Current.Is("SNAPSHOT"))
            {
                throw CreateUnsupportedError("a snapshot");
            }

            return new SetValues(ReadTransactionModes(""), IsLocal: true);
        }

        // Forms such as SET TIME ZONE 'UTC' need no TO or = before the value.
        var isPhrase = Array.Exists(["TIME", "NAMES", "SCHEMA", "SESSION", "ROLE", "XML"], Current.Is);
        var name = ReadSettingName();
        if (name == SessionSettings.TimeZone && Current.Is("INTERVAL"))
        {
            return new SetValues([(name, ReadZoneOffset())], isLocal);
        }

        if (!TryTake("TO") && !TryTake("=") && !isPhrase)
        {
            throw Wrong();
        }

        var isDefault = TryTake("DEFAULT") || (name == SessionSettings.TimeZone && TryTake("LOCAL"));
        if (isDefault)
        {
            return new SetValues([(name, null)], isLocal);
        }

        var values = ReadSeparated(ReadPlainValue)
            .Select(value => name == "search_path" ? PgNames.QuoteIfNeeded(value) : value);
        return new SetValues([(name, string.Join(", ", values))], isLocal);
    }

    /// <summary>
    /// Reads a setting's name: a plain or dotted name, a keyword phrase such as TIME ZONE, or a string literal as in
    /// ksqlDB.
    /// </summary>
    private string ReadSettingName()
    {
        foreach (var (words, name) in SettingPhrases)
        {
            if (TryTake(words))
            {
                return name;
            }
        }

        return Current.Kind == TokenKind.Text ? Take().Text : string.Join('.', ReadSeparated(ParseLabel, "."));
    }

    private List<(string, string?)> ReadTransactionModes(string prefix)
    {
        var modes = new List<(string, string?)>();
        while (Current.Kind == TokenKind.Word)
        {
            var (name, value) = ReadTransactionMode();
            modes.Add((prefix + name, value));
            SkipOptional(",");
        }

        return modes;
    }

    private (string Name, string Value) ReadTransactionMode()
    {
        if (TryTake("ISOLATION", "LEVEL"))
        {
            return (SessionSettings.Isolation, ReadIsolationLevel().ToLowerInvariant());
        }

        if (TryTake("READ"))
        {
            var isReadOnly = ExpectOneOf("ONLY", "WRITE") == "ONLY";
            return (SessionSettings.ReadOnly, isReadOnly ? "on" : "off");
        }

        if (TryTake("NOT", "DEFERRABLE"))
        {
            return ("transaction_deferrable", "off");
        }

        if (TryTake("DEFERRABLE"))
        {
            return ("transaction_deferrable", "on");
        }

        throw Wrong();
    }

    private string ReadIsolationLevel()
    {
        if (TryTake("READ"))
        {
            return $"READ {ExpectOneOf("COMMITTED", "UNCOMMITTED")}";
        }

        return TryTake("REPEATABLE", "READ") ? "REPEATABLE READ" : ExpectOneOf("SERIALIZABLE");
    }

    private Declare ReadDeclare()
    {
        var name = ParseName();
        var isBinary = false;
        while (!TryTake("CURSOR"))
        {
            if (Current.Is("SCROLL"))
            {
                throw CreateUnsupportedError("SCROLL");
            }

            if (!TryTake("NO", "SCROLL"))
            {
                var option = ExpectOneOf("BINARY", "INSENSITIVE", "ASENSITIVE");
                isBinary |= option == "BINARY";
            }
        }

        var isHeld = !TryTake("WITHOUT", "HOLD") && TryTake("WITH", "HOLD");
        Expect("FOR");
        return new Declare(name, ReadQuery(Tokens.Count - 1), isBinary, isHeld);
    }

    private Fetch ReadFetch(bool skips)
    {
        SkipOptional("FORWARD", "NEXT");
        if (Array.Exists(["BACKWARD", "PRIOR", "FIRST", "LAST", "ABSOLUTE", "RELATIVE", "-"], Current.Is)
            && Peek().Kind != TokenKind.End)
        {
            throw CreateError(States.WrongState, "a cursor cannot go back; declare it again to read earlier rows");
        }

        var count = ReadFetchCount(skips);
        SkipOptional("FROM", "IN");
        var name = ParseName();
        var timeout = default(TimeSpan?);
        if (TryTake("WITH", "(", "TIMEOUT"))
        {
            timeout = SessionSettings.ParseDuration("timeout", ReadValueAfter("="));
            Expect(")");
        }

        return new Fetch(name, count, skips, timeout);
    }

    /// <returns>Null for ALL.</returns>
    private long? ReadFetchCount(bool skips)
    {
        if (TryTake("ALL"))
        {
            return null;
        }

        if (Current.Kind != TokenKind.Integer)
        {
            return 1;
        }

        // FETCH 0 would return the current row again, whereas MOVE 0 does nothing.
        var isNumber = long.TryParse(Take().Text, CultureInfo.InvariantCulture, out var count);
        var isForward = count > 0 || skips;
        if (!isNumber || !isForward)
        {
            throw CreateError(States.WrongState, "a cursor cannot go back; declare it again to read earlier rows");
        }

        return count;
    }

    private SourceReference ReadRelationName() => ReadSeparated(ParseLabel, ".") switch
    {
        [var name] => new SourceReference(name, null),
        [var schema, var name] => new SourceReference(name, null) { Schema = schema },
        [_, var schema, var name] => new SourceReference(name, null) { Schema = schema },
        _ => throw Wrong(),
    };

    /// <summary>Reads a string literal, a signed number or a bare word.</summary>
    private string ReadPlainValue()
    {
        if (TryTake("-"))
        {
            return "-" + Take().Text;
        }

        if (TryTake("+") || Current.Kind is TokenKind.Text or TokenKind.Integer or TokenKind.Decimal)
        {
            return Take().Text;
        }

        return ParseLabel();
    }

    private string ReadValueAfter(string optional)
    {
        SkipOptional(optional);
        return ReadPlainValue();
    }

    private string ReadNameAfter(string optional)
    {
        // If the optional keyword is the last token, it is the name itself, as in RELEASE savepoint.
        if (Peek().Kind != TokenKind.End)
        {
            TryTake(optional);
        }

        return ParseName();
    }

    /// <returns>Empty if no parenthesis follows.</returns>
    private List<T> ReadListInParentheses<T>(Func<T> read)
    {
        if (!TryTake("("))
        {
            return [];
        }

        var items = ReadSeparated(read);
        Expect(")");
        return items;
    }

    private string ExpectOneOf(params string[] words)
    {
        if (!Array.Exists(words, Current.Is))
        {
            throw Wrong();
        }

        return Take().Text;
    }

    /// <summary>Takes one of these words, if it comes next.</summary>
    private void SkipOptional(params string[] words)
    {
        if (Array.Exists(words, Current.Is))
        {
            TokenIndex++;
        }
    }
}
