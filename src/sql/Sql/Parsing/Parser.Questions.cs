namespace Milena.Sql.Parsing;

/// <content>Parses the read-only statements: SHOW, DESCRIBE, EXPLAIN, PRINT and ASSERT.</content>
internal sealed partial class Parser
{
    /// <returns>Null if the next statement is of another kind.</returns>
    private Statement? ReadOnlyStatement()
    {
        if (TryTake("SHOW") || TryTake("LIST"))
        {
            return Show();
        }

        if (TryTake("DESCRIBE"))
        {
            return Describe();
        }

        if (TryTake("EXPLAIN"))
        {
            return Explain();
        }

        if (TryTake("PRINT"))
        {
            return Print();
        }

        return TryTake("ASSERT") ? Assert() : null;
    }

    private ReadOnlyStatement Show()
    {
        foreach (var listed in new[] { Listed.Functions, Listed.Properties, Listed.Types, Listed.Variables })
        {
            if (TryTake(listed.ToString().ToUpperInvariant()))
            {
                return new ShowList(listed);
            }
        }

        if (TryTake("CONNECTOR", "PLUGINS"))
        {
            return new ShowList(Listed.ConnectorPlugins);
        }

        if (TryTake("CONNECTORS"))
        {
            return new ShowConnectors(null);
        }

        var isSource = TryTake("SOURCE", "CONNECTORS");
        if (isSource || TryTake("SINK", "CONNECTORS"))
        {
            return new ShowConnectors(isSource);
        }

        if (TryTake("STREAMS"))
        {
            return new ShowSources(IsTable: false, IsDescribed: false, TryTake("EXTENDED"));
        }

        if (TryTake("TABLES"))
        {
            return new ShowSources(IsTable: true, IsDescribed: false, TryTake("EXTENDED"));
        }

        if (TryTake("QUERIES"))
        {
            return new ShowQueries(TryTake("EXTENDED"));
        }

        var isAll = TryTake("ALL");
        if (!TryTake("TOPICS"))
        {
            throw Wrong(
                "expected STREAMS, TABLES, QUERIES, TOPICS, FUNCTIONS, PROPERTIES, TYPES, VARIABLES, CONNECTORS or CONNECTOR PLUGINS, "
                    + $"and found {Current}");
        }

        return new ShowTopics(isAll, TryTake("EXTENDED"));
    }

    private Explain Explain()
    {
        var isLastToken = Peek().Is(";") || Peek().Kind == TokenKind.End;
        if (IsName && isLastToken)
        {
            return new Explain(Name(), null);
        }

        var start = Current.Start;
        var statement = Nested(Statement);
        statement.Text = TextFrom(start);
        return new Explain(null, statement);
    }

    private ReadOnlyStatement Describe()
    {
        if (TryTake("STREAMS"))
        {
            return new ShowSources(IsTable: false, IsDescribed: true, TryTake("EXTENDED"));
        }

        if (TryTake("TABLES"))
        {
            return new ShowSources(IsTable: true, IsDescribed: true, TryTake("EXTENDED"));
        }

        if (TryTake("CONNECTOR"))
        {
            return new DescribeConnector(Name("the name of a connector"));
        }

        // A function's name may be a keyword, and a source may be called FUNCTION.
        var isFollowedByName = Peek().Kind is TokenKind.Word or TokenKind.QuotedName && !Peek().Is("EXTENDED");
        if (isFollowedByName && TryTake("FUNCTION"))
        {
            return new DescribeFunction(Take().Text.ToUpperInvariant());
        }

        // Older versions of ksqlDB had EXTENDED before the name.
        var isExtended = isFollowedByName && TryTake("EXTENDED");
        var name = Name("the name of a stream or table");
        return new DescribeSource(name, TryTake("EXTENDED") || isExtended);
    }

    private PrintTopic Print()
    {
        var topic = Resource("the name of a topic");
        var fromBeginning = TryTake("FROM", "BEGINNING");
        var interval = TryTake("INTERVAL") || TryTake("SAMPLE") ? WholeNumber() : 1;
        if (interval < 1)
        {
            throw Wrong("INTERVAL has to be at least 1");
        }

        int? limit = TryTake("LIMIT") ? WholeNumber() : null;
        return new PrintTopic(topic, fromBeginning, interval, limit);
    }

    private Statement Assert()
    {
        if (Current.Is("STREAM") || Current.Is("TABLE"))
        {
            return ReadAssertSource();
        }

        var isTombstone = TryTake("NULL");
        if (isTombstone || Current.Is("VALUES"))
        {
            Expect("VALUES");
            var (name, columns) = NameAndColumns();
            Expect(isTombstone ? "KEY" : "VALUES");
            Expect("(");
            var values = List(Expression);
            Expect(")");
            return new AssertValues(new InsertValues(name, columns, values), isTombstone);
        }

        var exists = !TryTake("NOT", "EXISTS");
        if (TryTake("TOPIC"))
        {
            var topic = Resource("the name of a topic");
            var properties = ReadOptionalProperties();
            return new AssertTopic(topic, exists, properties, Timeout());
        }

        Expect("SCHEMA");
        var subject = TryTake("SUBJECT") ? Resource("the name of a subject") : null;
        var id = TryTake("ID") ? WholeNumber() : (int?)null;
        if (subject is null && id is null)
        {
            throw Wrong($"expected SUBJECT or ID, and found {Current}");
        }

        return new AssertSchema(subject, id, exists, Timeout());
    }

    private AssertSource ReadAssertSource()
    {
        var isTable = Take().Is("TABLE");
        var name = ReadSourceName(isTable);
        var columns = Current.Is("(") ? Columns() : [];
        return new AssertSource(name, isTable, columns, ReadOptionalProperties());
    }

    private TimeSpan? Timeout() => TryTake("TIMEOUT") ? Duration() : null;

    /// <summary>Reads the name of a topic or subject, which keeps its case with or without quotes.</summary>
    private string Resource(string what)
    {
        if (Current.Kind == TokenKind.Text)
        {
            return Take().Text;
        }

        var token = Current;
        var name = Name(what);
        var isAtSeparator = Current.Is("-") || Current.Is(".");
        if (isAtSeparator && Current.Start == token.End)
        {
            throw Wrong($"{what} with '{Current.Text}' in it has to stand in quotes");
        }

        return token.Kind == TokenKind.QuotedName ? name : TextFrom(token.Start);
    }
}
