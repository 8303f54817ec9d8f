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
            var statement = parser.ReadStatement();
            statement.Text = parser.GetTextFrom(start);
            statements.Add(statement);
            if (parser.Current.Kind != TokenKind.End)
            {
                parser.Expect(";");
            }
        }

        return statements;
    }

    private Statement ReadStatement()
    {
        if (Current.Is("SELECT") || Current.Is("WITH") || Current.Is("("))
        {
            return ReadSelectStatement();
        }

        if (TryTake("CREATE"))
        {
            return ReadCreate();
        }

        if (TryTake("INSERT", "INTO"))
        {
            return ReadInsert();
        }

        if (TryTake("DROP"))
        {
            return ReadDrop();
        }

        if (TryTake("ALTER"))
        {
            return TryTake("SYSTEM") ? ReadAlterSystem() : ReadAlterSource();
        }

        return TryReadInspection()
            ?? TryReadControlStatement()
                ?? throw Wrong($"expected a statement such as CREATE or SELECT, and found {Current}");
    }

    private Statement ReadCreate()
    {
        var orReplace = TryTake("OR", "REPLACE");
        if (TryTake("TYPE"))
        {
            var ifMissing = TryTake("IF", "NOT", "EXISTS");
            var typeName = ReadName("the name of a type");
            Expect("AS");
            return new CreateType(typeName, ifMissing, ReadType());
        }

        var isAtConnectorKind = Current.Is("SINK") || Current.Is("SOURCE");
        if (isAtConnectorKind && Peek().Is("CONNECTOR"))
        {
            return ReadCreateConnector();
        }

        var isReadOnly = TryTake("SOURCE");
        var isTable = !TryTake("STREAM");
        if (isTable)
        {
            Expect("TABLE");
        }

        var ifNotExists = TryTake("IF", "NOT", "EXISTS");
        var name = ReadSourceName(isTable);
        var columns = Current.Is("(") ? ReadColumnDefinitions() : [];
        var properties = ReadOptionalProperties();
        if (!TryTake("AS"))
        {
            return new CreateSource(name, isTable, orReplace, ifNotExists, isReadOnly, columns, properties);
        }

        if (columns.Count > 0)
        {
            throw Wrong("the columns follow from the query, and cannot be listed too");
        }

        var kind = isTable ? "TABLE" : "STREAM";
        var query = ReadPersistentQuery($"CREATE {kind} AS SELECT");
        return new CreateAs(name, isTable, orReplace, ifNotExists, properties, query);
    }

    private string ReadSourceName(bool isTable) => ReadName(isTable ? "the name of a table" : "the name of a stream");

    private Dictionary<string, object?> ReadOptionalProperties() => TryTake("WITH") ? ReadProperties() : [];

    private CreateConnector ReadCreateConnector()
    {
        var isSource = Take().Is("SOURCE");
        Expect("CONNECTOR");
        var ifMissing = TryTake("IF", "NOT", "EXISTS");
        var name = ReadName("the name of a connector");
        Expect("WITH");
        return new CreateConnector(name, isSource, ifMissing, ReadProperties());
    }

    private AlterSource ReadAlterSource()
    {
        var isTable = !TryTake("STREAM");
        if (isTable)
        {
            Expect("TABLE");
        }

        var name = ReadName("the name of a stream or table");
        return new AlterSource(name, isTable, ReadSeparated(ReadAddColumn));
    }

    private (string Name, SqlType Type) ReadAddColumn()
    {
        Expect("ADD");
        TryTake("COLUMN");
        return (ReadName("the name of a column"), ReadType());
    }

    private List<ColumnDefinition> ReadColumnDefinitions()
    {
        Expect("(");
        var columns = ReadSeparated(ReadColumnDefinition);
        Expect(")");
        return columns;
    }

    private ColumnDefinition ReadColumnDefinition()
    {
        var name = ReadName("the name of a column");
        var type = ReadType();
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
    }

    private Statement ReadInsert()
    {
        var (name, columns) = ReadNameAndColumns();
        if (TryTake("VALUES", "("))
        {
            var values = ReadSeparated(ReadExpression);
            Expect(")");
            if (Current.Is(","))
            {
                throw CreateErrorAtCurrentToken(UnsupportedSql.MultiRowValuesMessage);
            }

            return new InsertValues(name, columns, values);
        }

        var properties = ReadOptionalProperties();
        return new InsertInto(name, properties, ReadPersistentQuery("INSERT INTO"));
    }

    private (string Name, List<string> Columns) ReadNameAndColumns()
    {
        var name = ReadName("the name of a stream or table");
        var columns = new List<string>();
        if (TryTake("("))
        {
            columns = ReadSeparated(() => ReadName("the name of a column"));
            Expect(")");
        }

        return (name, columns);
    }

    private Statement ReadDrop()
    {
        if (TryTake("CONNECTOR"))
        {
            var mayBeMissing = TryTake("IF", "EXISTS");
            return new DropConnector(ReadName("the name of a connector"), mayBeMissing);
        }

        var isType = TryTake("TYPE");
        var isTable = !isType && !TryTake("STREAM");
        if (isTable)
        {
            Expect("TABLE");
        }

        var ifExists = TryTake("IF", "EXISTS");
        var name = ReadName();
        if (isType)
        {
            return new DropType(name, ifExists);
        }

        return new DropSource(name, isTable, ifExists, DeletesTopic: TryTake("DELETE", "TOPIC"));
    }
}
