using System.Globalization;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;
using static Milena.Sql.Server.Postgres.PgStatement;

namespace Milena.Sql.Server.Postgres;

/// <summary>Reads the statements around queries: those of sessions, transactions and cursors, COPY and INSERT.</summary>
internal sealed partial class StatementReader : PgParser
{
    private static readonly string[] Unsupported =
    [
        "UPDATE", "DELETE", "MERGE", "TRUNCATE", "LISTEN", "NOTIFY", "GRANT", "REVOKE", "COMMENT", "VACUUM", "ANALYZE", "CALL",
        "DO", "PRINT",
    ];

    /// <summary>What ksqlDB's dialect has after SHOW, where PostgreSQL's has a setting.</summary>
    private static readonly string[] Lists = ["STREAMS", "TABLES", "TOPICS", "QUERIES", "CONNECTORS", "FUNCTIONS", "TYPES", "PROPERTIES"];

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
        return statement with { Sql = text[..Math.Min(text.Length, MaxShownLength)] };
    }

    private PgStatement ReadStatement()
    {
        if (IsQuery || Current.Is("("))
        {
            return ReadQuery(Tokens.Count - 1);
        }

        if (ViewCommands.Read(Text, Tokens) is { } viewStatement)
        {
            At = Tokens.Count - 1;
            return viewStatement;
        }

        if (Current.Kind != TokenKind.Word)
        {
            throw Wrong();
        }

        if (Unsupported.Contains(Current.Text))
        {
            throw Missing(Current.Text);
        }

        var isKsqlShow = Current.Is("SHOW") && Array.Exists(Lists, list => Peek(1).Is(list));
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
            case "INSERT" when Emits(Tokens.Count - 1):
                return ReadKsqlDefinition(word);
            case "INSERT":
                return ReadInsert();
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
                return new SetValues([(SettingName(), null)], IsLocal: false, "RESET");
            case "SHOW":
                return new Show(TryTake("ALL") ? null : SettingName());
            case "DISCARD" when TryTake("ALL"):
                return new DiscardAll();
            case "DISCARD":
                return new Nothing($"DISCARD {OneOf("PLANS", "SEQUENCES", "TEMP", "TEMPORARY")}");
            case "UNLISTEN":
                if (!TryTake("*"))
                {
                    Name();
                }

                return new Nothing(word);
            case "BEGIN" or "START":
                Skip("TRANSACTION", "WORK");
                var tag = word == "BEGIN" ? word : "START TRANSACTION";
                return new Begin(new SetValues(Modes(""), IsLocal: true, tag));
            case "COMMIT" or "END" or "ROLLBACK" or "ABORT":
                Skip("TRANSACTION", "WORK");
                if (word == "ROLLBACK" && TryTake("TO"))
                {
                    return new RollbackTo(NameAfter("SAVEPOINT"));
                }

                return ReadFinish(commits: word is "COMMIT" or "END");
            case "SAVEPOINT":
                return new Savepoint(Name());
            case "RELEASE":
                return new Release(NameAfter("SAVEPOINT"));
            case "DECLARE":
                return ReadDeclare();
            case "FETCH" or "MOVE":
                return ReadFetch(skips: word == "MOVE");
            case "CLOSE":
                return new Close(TryTake("ALL") ? null : Name());
            case "PREPARE" when Current.Is("TRANSACTION") && Peek().Kind == TokenKind.Text:
                throw Missing("a two-phase commit");
            case "PREPARE":
                return ReadPrepare();
            case "EXECUTE":
                return new Execute(Name(), ListInParentheses(Expression));
            case "DEALLOCATE":
                Skip("PREPARE");
                return new Deallocate(TryTake("ALL") ? null : Name());
            default:
                At--;
                throw Wrong();
        }
    }

    private Define ReadKsqlDefinition(string command)
    {
        At = Tokens.Count - 1;
        if (command == "INSERT")
        {
            return new Define(Text, "INSERT 0 0");
        }

        // The longest start is CREATE OR REPLACE SOURCE STREAM.
        const int MaxLeadingWords = 5;
        var kind = Tokens.Take(MaxLeadingWords)
            .FirstOrDefault(token => token.Is("STREAM") || token.Is("TABLE") || token.Is("TYPE"));
        return new Define(Text, $"{command} {kind.Text}".TrimEnd());
    }

    private Prepare ReadPrepare()
    {
        var name = Name();
        var types = ListInParentheses(Type);
        Expect("AS");
        var statement = TryTake("INSERT") ? ReadInsert() : ReadQuery(Tokens.Count - 1);
        return new Prepare(name, types, statement, Text.Length);
    }

    /// <param name="end">The index of the token behind the query.</param>
    private PgStatement ReadQuery(int end)
    {
        if (!Emits(end))
        {
            return new Pull(Selection());
        }

        var start = Current.Start;
        At = end;
        return new Push(TextFrom(start));
    }

    private bool Emits(int end) =>
        Enumerable.Range(At, end - At).Any(at => Tokens[at].Is("EMIT") && (Tokens[at + 1].Is("CHANGES") || Tokens[at + 1].Is("FINAL")));

    private PgStatement ReadInsert()
    {
        Expect("INTO");
        var target = RelationName();
        var columns = IsQuery ? [] : ListInParentheses(Name);
        Insert insert;
        if (TryTake("VALUES"))
        {
            insert = new Insert(target, columns, List(ReadInsertRow), Query: null);
        }
        else
        {
            insert = new Insert(target, columns, Rows: [], Selection());
        }

        if (Current.Is("ON"))
        {
            throw Missing("ON CONFLICT");
        }

        if (!TryTake("RETURNING"))
        {
            return insert;
        }

        if (insert.Query is not null)
        {
            throw Missing("RETURNING after INSERT … SELECT");
        }

        return new Returning(insert, List(Item));
    }

    private List<Expression> ReadInsertRow()
    {
        if (!Current.Is("("))
        {
            throw Wrong();
        }

        // The default of every column is null.
        return ListInParentheses(() => TryTake("DEFAULT") ? new Literal(null) : Expression());
    }

    private Copy ReadCopy()
    {
        var query = ReadCopySource();
        if (Current.Is("FROM"))
        {
            throw Missing("COPY FROM");
        }

        if (!TryTake("TO", "STDOUT"))
        {
            throw Current.Is("TO") ? Missing("COPY to a file or program of the server") : Wrong();
        }

        Skip("WITH");
        var options = ListInParentheses(() => (Name: Label(), Values: ReadCopyOptionValues()));
        while (Current.Kind == TokenKind.Word)
        {
            options.Add(ReadLegacyCopyOption());
        }

        if (options.CountBy(option => option.Name).Any(occurrences => occurrences.Value > 1))
        {
            throw Rejected(SqlError.SyntaxError, "conflicting or redundant options");
        }

        var valuesByName = options.ToDictionary(option => option.Name, option => (IReadOnlyList<string>)option.Values);
        return new Copy(query, new CopyFormat(valuesByName));
    }

    private PgStatement ReadCopySource()
    {
        if (TryTake("("))
        {
            var query = ReadQuery(FindEndOfCopyQuery());
            Expect(")");
            return query;
        }

        var source = RelationName();
        var columns = ListInParentheses(Name);
        var items = columns.Count == 0 ? "*" : string.Join(", ", columns.Select(PgNames.Quoted));
        var schema = source.Schema is null ? "" : PgNames.Quoted(source.Schema) + ".";
        return new Pull(ParseSelect($"SELECT {items} FROM {schema}{PgNames.Quoted(source.Name)}"));
    }

    /// <returns>The index of the closing parenthesis, or of the end token if it is missing.</returns>
    private int FindEndOfCopyQuery()
    {
        var end = At;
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

        return Current.Is("(") ? ListInParentheses(Name) : [PlainValue()];
    }

    /// <summary>Reads the older syntax without parentheses, which psql's \copy and many programs write.</summary>
    private (string Name, List<string> Values) ReadLegacyCopyOption()
    {
        if (TryTake("FORCE", "QUOTE"))
        {
            return ("force_quote", TryTake("*") ? ["*"] : List(Name));
        }

        if (Current.Is("CSV") || Current.Is("BINARY"))
        {
            return ("format", [Label()]);
        }

        if (TryTake("HEADER"))
        {
            return ("header", ["on"]);
        }

        return (Label(), [ValueAfter("AS")]);
    }

    private SetValues ReadSet()
    {
        if (TryTake("SESSION", "CHARACTERISTICS", "AS", "TRANSACTION"))
        {
            return new SetValues(Modes(SessionSettings.DefaultPrefix), IsLocal: false);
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
                throw Missing("a snapshot");
            }

            return new SetValues(Modes(""), IsLocal: true);
        }

        var isPhrase = Array.Exists(["TIME", "NAMES", "SCHEMA", "SESSION", "ROLE", "XML"], Current.Is);
        var name = SettingName();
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

        var values = List(PlainValue).Select(value => name == "search_path" ? PgNames.Quoted(value) : value);
        return new SetValues([(name, string.Join(", ", values))], isLocal);
    }

    /// <summary>A name with or without dots, a phrase that stands for one, or a name in quotes as in ksqlDB.</summary>
    private string SettingName()
    {
        foreach (var (words, name) in SettingPhrases)
        {
            if (TryTake(words))
            {
                return name;
            }
        }

        return Current.Kind == TokenKind.Text ? Take().Text : string.Join('.', List(Label, "."));
    }

    private List<(string, string?)> Modes(string prefix)
    {
        var modes = new List<(string, string?)>();
        while (Current.Kind == TokenKind.Word)
        {
            var (name, value) = ReadTransactionMode();
            modes.Add((prefix + name, value));
            Skip(",");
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
            var isReadOnly = OneOf("ONLY", "WRITE") == "ONLY";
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
            return $"READ {OneOf("COMMITTED", "UNCOMMITTED")}";
        }

        return TryTake("REPEATABLE", "READ") ? "REPEATABLE READ" : OneOf("SERIALIZABLE");
    }

    private Declare ReadDeclare()
    {
        var name = Name();
        var isBinary = false;
        while (!TryTake("CURSOR"))
        {
            if (Current.Is("SCROLL"))
            {
                throw Missing("SCROLL");
            }

            if (!TryTake("NO", "SCROLL"))
            {
                var option = OneOf("BINARY", "INSENSITIVE", "ASENSITIVE");
                isBinary |= option == "BINARY";
            }
        }

        var isHeld = !TryTake("WITHOUT", "HOLD") && TryTake("WITH", "HOLD");
        Expect("FOR");
        return new Declare(name, ReadQuery(Tokens.Count - 1), isBinary, isHeld);
    }

    private Fetch ReadFetch(bool skips)
    {
        Skip("FORWARD", "NEXT");
        if (Array.Exists(["BACKWARD", "PRIOR", "FIRST", "LAST", "ABSOLUTE", "RELATIVE", "-"], Current.Is) && Peek().Kind != TokenKind.End)
        {
            throw Rejected(States.WrongState, "a cursor cannot go back; declare it again to read earlier rows");
        }

        var count = ReadFetchCount(skips);
        Skip("FROM", "IN");
        var name = Name();
        var timeout = default(TimeSpan?);
        if (TryTake("WITH", "(", "TIMEOUT"))
        {
            timeout = SessionSettings.DurationOf("timeout", ValueAfter("="));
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
            throw Rejected(States.WrongState, "a cursor cannot go back; declare it again to read earlier rows");
        }

        return count;
    }

    private SourceReference RelationName() => List(Label, ".") switch
    {
        [var name] => new SourceReference(name, null),
        [var schema, var name] => new SourceReference(name, null) { Schema = schema },
        [_, var schema, var name] => new SourceReference(name, null) { Schema = schema },
        _ => throw Wrong(),
    };

    /// <summary>A text, a number or a word.</summary>
    private string PlainValue()
    {
        if (TryTake("-"))
        {
            return "-" + Take().Text;
        }

        if (TryTake("+") || Current.Kind is TokenKind.Text or TokenKind.Integer or TokenKind.Decimal)
        {
            return Take().Text;
        }

        return Label();
    }

    private string ValueAfter(string optional)
    {
        Skip(optional);
        return PlainValue();
    }

    private string NameAfter(string optional)
    {
        // As the last word of the statement, the keyword is itself the name.
        if (Peek().Kind != TokenKind.End)
        {
            TryTake(optional);
        }

        return Name();
    }

    /// <returns>Empty if no parenthesis follows.</returns>
    private List<T> ListInParentheses<T>(Func<T> read)
    {
        if (!TryTake("("))
        {
            return [];
        }

        var items = List(read);
        Expect(")");
        return items;
    }

    private string OneOf(params string[] words)
    {
        if (!Array.Exists(words, Current.Is))
        {
            throw Wrong();
        }

        return Take().Text;
    }

    /// <summary>Takes one of these words, if it comes next.</summary>
    private void Skip(params string[] words)
    {
        if (Array.Exists(words, Current.Is))
        {
            At++;
        }
    }
}
