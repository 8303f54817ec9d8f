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

        if (ViewCommands.Read(Text, Tokens) is { } ofView)
        {
            At = Tokens.Count - 1;
            return ofView;
        }

        if (Current.Kind != TokenKind.Word || Unsupported.Contains(Current.Text))
        {
            throw Current.Kind == TokenKind.Word ? Missing(Current.Text) : Wrong();
        }

        if (Current.Is("DESCRIBE") || Current.Is("LIST") || (Current.Is("SHOW") && Array.Exists(Lists, list => Peek(1).Is(list))))
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                "this statement of ksqlDB needs 'milena sql'. Here, information_schema.tables and information_schema.columns describe streams, "
                    + @"tables and topics; psql has \d, \d NAME and \dv topics.*");
        }

        var word = Take().Text;
        switch (word)
        {
            case "CREATE" or "DROP" or "ALTER" or "TERMINATE" or "PAUSE" or "RESUME":
            case "INSERT" when Emits(Tokens.Count - 1):
                var kind = Tokens.Take(5).FirstOrDefault(token => token.Is("STREAM") || token.Is("TABLE") || token.Is("TYPE")).Text;
                At = Tokens.Count - 1;
                return new Define(Text, word == "INSERT" ? "INSERT 0 0" : $"{word} {kind}".TrimEnd());
            case "INSERT":
                return ReadInsert();
            case "COPY":
                return ReadCopy();
            case "SET":
                return !Peek().Is(".") && TryTake("CONSTRAINTS") ? ReadSetConstraints() : ReadSet();
            case "LOCK":
                return ReadLock();
            case "RESET":
                return TryTake("ALL") ? new ResetAll() : new SetValues([(SettingName(), null)], IsLocal: false, "RESET");
            case "SHOW":
                return new Show(TryTake("ALL") ? null : SettingName());
            case "DISCARD":
                return TryTake("ALL") ? new DiscardAll() : new Nothing($"DISCARD {OneOf("PLANS", "SEQUENCES", "TEMP", "TEMPORARY")}");
            case "UNLISTEN":
                _ = TryTake("*") ? null : Name();
                return new Nothing(word);
            case "BEGIN" or "START":
                Skip("TRANSACTION", "WORK");
                return new Begin(new SetValues(Modes(""), IsLocal: true, word == "BEGIN" ? word : "START TRANSACTION"));
            case "COMMIT" or "END" or "ROLLBACK" or "ABORT":
                Skip("TRANSACTION", "WORK");
                return word == "ROLLBACK" && TryTake("TO") ? new RollbackTo(NameAfter("SAVEPOINT")) : ReadFinish(word is "COMMIT" or "END");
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
                var name = Name();
                var types = ListInParentheses(Type);
                Expect("AS");
                return new Prepare(name, types, TryTake("INSERT") ? ReadInsert() : ReadQuery(Tokens.Count - 1), Text.Length);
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
        var insert = TryTake("VALUES") ? new Insert(target, columns, List(Row), null) : new Insert(target, columns, [], Selection());
        return Current.Is("ON") ? throw Missing("ON CONFLICT")
            : !TryTake("RETURNING") ? insert
            : insert.Query is null ? new Returning(insert, List(Item))
            : throw Missing("RETURNING after INSERT … SELECT");

        // Columns have no defaults but null.
        IReadOnlyList<Expression> Row() =>
            Current.Is("(") ? ListInParentheses(() => TryTake("DEFAULT") ? new Literal(null) : Expression()) : throw Wrong();
    }

    private Copy ReadCopy()
    {
        PgStatement query;
        if (TryTake("("))
        {
            var end = At;
            var depth = 1;
            while (Tokens[end].Kind != TokenKind.End && (depth += Tokens[end].Is("(") ? 1 : Tokens[end].Is(")") ? -1 : 0) > 0)
            {
                end++;
            }

            query = ReadQuery(end);
            Expect(")");
        }
        else
        {
            var source = RelationName();
            var columns = ListInParentheses(Name);
            var items = columns.Count == 0 ? "*" : string.Join(", ", columns.Select(PgNames.Quoted));
            var schema = source.Schema is null ? "" : PgNames.Quoted(source.Schema) + ".";
            query = new Pull(ParseSelect($"SELECT {items} FROM {schema}{PgNames.Quoted(source.Name)}"));
        }

        if (!TryTake("TO", "STDOUT"))
        {
            throw Current.Is("FROM") ? Missing("COPY FROM") : Current.Is("TO") ? Missing("COPY to a file or program of the server") : Wrong();
        }

        Skip("WITH");
        var options = ListInParentheses(() => (Name: Label(), Values: Current.Is(",") || Current.Is(")") ? ["on"] : CopyValues()));
        // The older syntax, which psql's \copy and many programs write.
        while (Current.Kind == TokenKind.Word)
        {
            options.Add(
                TryTake("FORCE", "QUOTE") ? ("force_quote", TryTake("*") ? ["*"] : List(Name))
                : Current.Is("CSV") || Current.Is("BINARY") ? ("format", [Label()])
                : TryTake("HEADER") ? ("header", ["on"])
                : (Label(), [ValueAfter("AS")]));
        }

        if (options.CountBy(option => option.Name).Any(same => same.Value > 1))
        {
            throw Rejected(SqlError.SyntaxError, "conflicting or redundant options");
        }

        return new Copy(query, new CopyFormat(options.ToDictionary(option => option.Name, option => (IReadOnlyList<string>)option.Values)));

        List<string> CopyValues() => TryTake("*") ? ["*"] : Current.Is("(") ? ListInParentheses(Name) : [PlainValue()];
    }

    private SetValues ReadSet()
    {
        if (TryTake("SESSION", "CHARACTERISTICS", "AS", "TRANSACTION"))
        {
            return new SetValues(Modes(SessionSettings.DefaultPrefix), IsLocal: false);
        }

        var isLocal = TryTake("LOCAL");
        _ = !Peek().Is("AUTHORIZATION") && TryTake("SESSION");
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
        var values = isDefault ? null : List(PlainValue).Select(value => name == "search_path" ? PgNames.Quoted(value) : value);
        return new SetValues([(name, values is null ? null : string.Join(", ", values))], isLocal);
    }

    /// <summary>A name with or without dots, a phrase that stands for one, or a name in quotes as in ksqlDB.</summary>
    private string SettingName() =>
        TryTake("TIME", "ZONE") ? SessionSettings.TimeZone
        : TryTake("TRANSACTION", "ISOLATION", "LEVEL") ? SessionSettings.Isolation
        : TryTake("SESSION", "AUTHORIZATION") ? "session_authorization"
        : TryTake("XML", "OPTION") ? "xmloption"
        : TryTake("NAMES") ? "client_encoding"
        : TryTake("SCHEMA") ? "search_path"
        : Current.Kind == TokenKind.Text ? Take().Text
        : string.Join('.', List(Label, "."));

    private List<(string, string?)> Modes(string prefix)
    {
        var modes = new List<(string, string?)>();
        for (; Current.Kind == TokenKind.Word; Skip(","))
        {
            var (name, value) = TryTake("ISOLATION", "LEVEL") ? (SessionSettings.Isolation, Level().ToLowerInvariant())
                : TryTake("READ") ? (SessionSettings.ReadOnly, OneOf("ONLY", "WRITE") == "ONLY" ? "on" : "off")
                : ("transaction_deferrable", TryTake("NOT", "DEFERRABLE") ? "off" : TryTake("DEFERRABLE") ? "on" : throw Wrong());
            modes.Add((prefix + name, value));
        }

        return modes;

        string Level() => TryTake("READ") ? $"READ {OneOf("COMMITTED", "UNCOMMITTED")}"
            : TryTake("REPEATABLE", "READ") ? "REPEATABLE READ"
            : OneOf("SERIALIZABLE");
    }

    private Declare ReadDeclare()
    {
        var name = Name();
        var isBinary = false;
        while (!TryTake("CURSOR"))
        {
            isBinary |= Current.Is("SCROLL") ? throw Missing("SCROLL")
                : !TryTake("NO", "SCROLL") && OneOf("BINARY", "INSENSITIVE", "ASENSITIVE") == "BINARY";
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

        long? count = TryTake("ALL") ? null
            : Current.Kind != TokenKind.Integer ? 1
            : long.TryParse(Take().Text, CultureInfo.InvariantCulture, out var number) && (number > 0 || skips) ? number
            : throw Rejected(States.WrongState, "a cursor cannot go back; declare it again to read earlier rows");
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

    private SourceReference RelationName() => List(Label, ".") switch
    {
        [var name] => new SourceReference(name, null),
        [var schema, var name] => new SourceReference(name, null) { Schema = schema },
        [_, var schema, var name] => new SourceReference(name, null) { Schema = schema },
        _ => throw Wrong(),
    };

    /// <summary>A text, a number or a word.</summary>
    private string PlainValue() => TryTake("-") ? "-" + Take().Text
        : TryTake("+") ? Take().Text
        : Current.Kind is TokenKind.Text or TokenKind.Integer or TokenKind.Decimal ? Take().Text
        : Label();

    private string ValueAfter(string optional)
    {
        Skip(optional);
        return PlainValue();
    }

    private string NameAfter(string optional)
    {
        _ = Peek().Kind != TokenKind.End && TryTake(optional);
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
    private void Skip(params string[] words) => At += Array.Exists(words, Current.Is) ? 1 : 0;
}
