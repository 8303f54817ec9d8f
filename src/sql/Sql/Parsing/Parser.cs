namespace Milena.Sql.Parsing;

/// <summary>Parses statements. This part has the statements that create, change or drop something.</summary>
internal sealed partial class Parser(string text, IReadOnlyDictionary<string, SqlType> types) : QueryReader(text, types)
{
    /// <summary>All statements of a text.</summary>
    /// <param name="types">The user-defined types.</param>
    /// <exception cref="SqlException">Names the line, the column, and what was expected there.</exception>
    public static List<Statement> Parse(string text, IReadOnlyDictionary<string, SqlType> types)
    {
        var parser = new Parser(text, types);
        var statements = new List<Statement>();
        while (parser.Current.Kind != TokenKind.End)
        {
            if (parser.TryTake(";"))
            {
                continue;
            }

            var start = parser.Current.Start;
            var statement = parser.Statement();
            statement.Text = parser.TextFrom(start);
            statements.Add(statement);
            if (parser.Current.Kind != TokenKind.End)
            {
                parser.Expect(";");
            }
        }

        return statements;
    }

    private Statement Statement()
    {
        if (Current.Is("SELECT") || Current.Is("WITH") || Current.Is("("))
        {
            return Selection();
        }

        if (TryTake("CREATE"))
        {
            return Create();
        }

        if (TryTake("INSERT", "INTO"))
        {
            return Insert();
        }

        if (TryTake("DROP"))
        {
            return Drop();
        }

        if (TryTake("ALTER"))
        {
            return TryTake("SYSTEM") ? AlterSystem() : Alter();
        }

        return ReadOnlyStatement() ?? Control() ?? throw Wrong($"expected a statement such as CREATE or SELECT, and found {Current}");
    }

    private Statement Create()
    {
        var orReplace = TryTake("OR", "REPLACE");
        if (TryTake("TYPE"))
        {
            var ifMissing = TryTake("IF", "NOT", "EXISTS");
            var typeName = Name("the name of a type");
            Expect("AS");
            return new CreateType(typeName, ifMissing, Type());
        }

        if (Peek().Is("CONNECTOR") && (Current.Is("SINK") || Current.Is("SOURCE")))
        {
            return CreateConnector();
        }

        var isReadOnly = TryTake("SOURCE");
        var isTable = !TryTake("STREAM");
        if (isTable)
        {
            Expect("TABLE");
        }

        var ifNotExists = TryTake("IF", "NOT", "EXISTS");
        var name = Name($"the name of a {(isTable ? "table" : "stream")}");
        var columns = Current.Is("(") ? Columns() : [];
        var properties = TryTake("WITH") ? Properties() : [];
        if (TryTake("AS"))
        {
            return columns.Count == 0
                ? new CreateAs(name, isTable, orReplace, ifNotExists, properties, EndlessQuery($"CREATE {(isTable ? "TABLE" : "STREAM")} AS SELECT"))
                : throw Wrong("the columns follow from the query, and cannot be listed too");
        }

        return new CreateSource(name, isTable, orReplace, ifNotExists, isReadOnly, columns, properties);
    }

    private CreateConnector CreateConnector()
    {
        var isSource = Take().Is("SOURCE");
        Expect("CONNECTOR");
        var ifMissing = TryTake("IF", "NOT", "EXISTS");
        var name = Name("the name of a connector");
        Expect("WITH");
        return new CreateConnector(name, isSource, ifMissing, Properties());
    }

    private AlterSource Alter()
    {
        var isTable = !TryTake("STREAM");
        if (isTable)
        {
            Expect("TABLE");
        }

        var name = Name("the name of a stream or table");
        return new AlterSource(name, isTable, List(() =>
        {
            Expect("ADD");
            TryTake("COLUMN");
            return (Name("the name of a column"), Type());
        }));
    }

    private List<ColumnDefinition> Columns()
    {
        Expect("(");
        var columns = List(() =>
        {
            var name = Name("the name of a column");
            var type = Type();
            if (TryTake("PRIMARY"))
            {
                Expect("KEY");
                return new ColumnDefinition(name, type, ColumnKind.Key, "PRIMARY");
            }

            if (TryTake("KEY"))
            {
                return new ColumnDefinition(name, type, ColumnKind.Key, null);
            }

            if (TryTake("HEADERS"))
            {
                return new ColumnDefinition(name, type, ColumnKind.Headers, null);
            }

            if (TryTake("HEADER", "("))
            {
                var header = Take().Text;
                Expect(")");
                return new ColumnDefinition(name, type, ColumnKind.Header, header);
            }

            return new ColumnDefinition(name, type, ColumnKind.Value, null);
        });
        Expect(")");
        return columns;
    }

    private Statement Insert()
    {
        var (name, columns) = NameAndColumns();
        if (TryTake("VALUES", "("))
        {
            var values = List(Expression);
            Expect(")");
            if (Current.Is(","))
            {
                throw Rejected(UnsupportedSql.SeveralRows);
            }

            return new InsertValues(name, columns, values);
        }

        var properties = TryTake("WITH") ? Properties() : [];
        return new InsertInto(name, properties, EndlessQuery("INSERT INTO"));
    }

    private (string Name, List<string> Columns) NameAndColumns()
    {
        var name = Name("the name of a stream or table");
        var columns = new List<string>();
        if (TryTake("("))
        {
            columns = List(() => Name("the name of a column"));
            Expect(")");
        }

        return (name, columns);
    }

    private Statement Drop()
    {
        if (TryTake("CONNECTOR"))
        {
            var mayBeMissing = TryTake("IF", "EXISTS");
            return new DropConnector(Name("the name of a connector"), mayBeMissing);
        }

        var isType = TryTake("TYPE");
        var isTable = !isType && !TryTake("STREAM");
        if (isTable)
        {
            Expect("TABLE");
        }

        var ifExists = TryTake("IF", "EXISTS");
        var name = Name();
        return isType ? new DropType(name, ifExists) : new DropSource(name, isTable, ifExists, TryTake("DELETE", "TOPIC"));
    }
}
