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

        if (Peek().Is("CONNECTORS") && (Current.Is("SOURCE") || Current.Is("SINK")))
        {
            var isSource = Take().Is("SOURCE");
            Take();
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
        if (IsName && (Peek().Is(";") || Peek().Kind == TokenKind.End))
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
        if (Current.Is("FUNCTION") && Peek().Kind is TokenKind.Word or TokenKind.QuotedName && !Peek().Is("EXTENDED"))
        {
            Take();
            return new DescribeFunction(Take().Text.ToUpperInvariant());
        }

        // Older versions of ksqlDB had EXTENDED before the name.
        var isExtended = Current.Is("EXTENDED") && Peek().Kind is TokenKind.Word or TokenKind.QuotedName && !Peek().Is("EXTENDED")
            && TryTake("EXTENDED");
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

        return new PrintTopic(topic, fromBeginning, interval, TryTake("LIMIT") ? WholeNumber() : null);
    }

    private Statement Assert()
    {
        if (Current.Is("STREAM") || Current.Is("TABLE"))
        {
            var isTable = Take().Is("TABLE");
            return new AssertSource(
                Name($"the name of a {(isTable ? "table" : "stream")}"),
                isTable,
                Current.Is("(") ? Columns() : [],
                TryTake("WITH") ? Properties() : []);
        }

        var isGone = TryTake("NULL");
        if (isGone || Current.Is("VALUES"))
        {
            Expect("VALUES");
            var (name, columns) = NameAndColumns();
            Expect(isGone ? "KEY" : "VALUES");
            Expect("(");
            var values = List(Expression);
            Expect(")");
            return new AssertValues(new InsertValues(name, columns, values), isGone);
        }

        var exists = !TryTake("NOT", "EXISTS");
        if (TryTake("TOPIC"))
        {
            var topic = Resource("the name of a topic");
            var properties = TryTake("WITH") ? Properties() : [];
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
        if ((Current.Is("-") || Current.Is(".")) && Current.Start == token.End)
        {
            throw Wrong($"{what} with '{Current.Text}' in it has to stand in quotes");
        }

        return token.Kind == TokenKind.QuotedName ? name : TextFrom(token.Start);
    }
}
