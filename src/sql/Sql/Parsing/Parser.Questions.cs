namespace Milena.Sql.Parsing;

/// <content>Parses the read-only statements: SHOW, DESCRIBE, EXPLAIN, PRINT and ASSERT.</content>
internal sealed partial class Parser
{
    /// <returns>Null if the next statement is of another kind.</returns>
    private Statement? TryReadInspection()
    {
        if (TryTake("SHOW") || TryTake("LIST"))
        {
            return ReadShow();
        }

        if (TryTake("DESCRIBE"))
        {
            return ReadDescribe();
        }

        if (TryTake("EXPLAIN"))
        {
            return ReadExplain();
        }

        if (TryTake("PRINT"))
        {
            return ReadPrint();
        }

        return TryTake("ASSERT") ? ReadAssert() : null;
    }

    private ReadOnlyStatement ReadShow()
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
            return new ShowConnectors(IsSource: null);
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

    private Explain ReadExplain()
    {
        var isLastToken = Peek().Is(";") || Peek().Kind == TokenKind.End;
        if (IsName && isLastToken)
        {
            return new Explain(ReadName(), Explained: null);
        }

        var start = Current.Start;
        var statement = ReadNested(ReadStatement);
        statement.Text = GetTextFrom(start);
        return new Explain(QueryId: null, statement);
    }

    private ReadOnlyStatement ReadDescribe()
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
            return new DescribeConnector(ReadName("the name of a connector"));
        }

        // A function's name may be a keyword, and a source may be called FUNCTION.
        var isFollowedByName = Peek().Kind is TokenKind.Word or TokenKind.QuotedName && !Peek().Is("EXTENDED");
        if (isFollowedByName && TryTake("FUNCTION"))
        {
            return new DescribeFunction(Take().Text.ToUpperInvariant());
        }

        // Older versions of ksqlDB had EXTENDED before the name.
        var isExtended = isFollowedByName && TryTake("EXTENDED");
        var name = ReadName("the name of a stream or table");
        return new DescribeSource(name, TryTake("EXTENDED") || isExtended);
    }

    private PrintTopic ReadPrint()
    {
        var topic = ReadResourceName("the name of a topic");
        var fromBeginning = TryTake("FROM", "BEGINNING");
        var interval = TryTake("INTERVAL") || TryTake("SAMPLE") ? ReadInteger() : 1;
        if (interval < 1)
        {
            throw Wrong("INTERVAL has to be at least 1");
        }

        int? limit = TryTake("LIMIT") ? ReadInteger() : null;
        return new PrintTopic(topic, fromBeginning, interval, limit);
    }

    private Statement ReadAssert()
    {
        if (Current.Is("STREAM") || Current.Is("TABLE"))
        {
            return ReadAssertSource();
        }

        var isTombstone = TryTake("NULL");
        if (isTombstone || Current.Is("VALUES"))
        {
            Expect("VALUES");
            var (name, columns) = ReadNameAndColumns();
            Expect(isTombstone ? "KEY" : "VALUES");
            Expect("(");
            var values = ReadSeparated(ReadExpression);
            Expect(")");
            return new AssertValues(new InsertValues(name, columns, values), isTombstone);
        }

        var exists = !TryTake("NOT", "EXISTS");
        if (TryTake("TOPIC"))
        {
            var topic = ReadResourceName("the name of a topic");
            var properties = ReadOptionalProperties();
            return new AssertTopic(topic, exists, properties, ReadOptionalTimeout());
        }

        Expect("SCHEMA");
        var subject = TryTake("SUBJECT") ? ReadResourceName("the name of a subject") : null;
        var id = TryTake("ID") ? ReadInteger() : (int?)null;
        if (subject is null && id is null)
        {
            throw Wrong($"expected SUBJECT or ID, and found {Current}");
        }

        return new AssertSchema(subject, id, exists, ReadOptionalTimeout());
    }

    private AssertSource ReadAssertSource()
    {
        var isTable = Take().Is("TABLE");
        var name = ReadSourceName(isTable);
        var columns = Current.Is("(") ? ReadColumnDefinitions() : [];
        return new AssertSource(name, isTable, columns, ReadOptionalProperties());
    }

    private TimeSpan? ReadOptionalTimeout() => TryTake("TIMEOUT") ? ReadDuration() : null;

    /// <summary>Reads the name of a topic or subject, which keeps its case with or without quotes.</summary>
    private string ReadResourceName(string expectedDescription)
    {
        if (Current.Kind == TokenKind.Text)
        {
            return Take().Text;
        }

        var token = Current;
        var name = ReadName(expectedDescription);
        var isAtSeparator = Current.Is("-") || Current.Is(".");
        if (isAtSeparator && Current.Start == token.End)
        {
            throw Wrong($"{expectedDescription} with '{Current.Text}' in it has to stand in quotes");
        }

        return token.Kind == TokenKind.QuotedName ? name : GetTextFrom(token.Start);
    }
}
