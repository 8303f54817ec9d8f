namespace Milena.Sql.Parsing;

/// <summary>Recognizes SQL of other databases that Milena does not support, and suggests alternatives.</summary>
/// <remarks>
/// The parser consults this class only after a statement has failed, so the words listed here do not become reserved.
/// Each suggestion ends with an example that runs on the stream <c>orders (id, customer, amount, ts, tags, doc)</c> and
/// the table <c>customers (name, city)</c>.
/// </remarks>
internal static class UnsupportedSql
{
    /// <summary>Follows "use" or "needs" in an error of ksqlDB's dialect.</summary>
    public const string PostgresClients = "psql or 'milena sql --dialect postgres'";

    private const string JoinExample = "SELECT o.id, c.city FROM orders o JOIN customers c ON o.customer = c.name";
    private const string DerivedStreamExample = "CREATE STREAM large AS SELECT * FROM orders WHERE amount > 100";
    private const string TotalsExample = "SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer";
    private const string WindowExample =
        "SELECT customer, WINDOWSTART AS since, SUM(amount) AS total FROM orders WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY customer";
    private const string TimePartExample = "CAST(FORMAT_TIMESTAMP(ts, 'H') AS INT)";
    private const string TimePartHint = "Format the time with a pattern: yyyy, M, d, H, m or s.";
    private const string ExplodeExample = "SELECT id, EXPLODE(tags) AS tag FROM orders";
    private const string InsertExample = "INSERT INTO customers (name, city) VALUES ('Ann', 'Oslo')";
    private const string NowExample = "FROM_UNIXTIME(UNIX_TIMESTAMP())";
    private const string SubtotalsExample = TotalsExample + " UNION ALL SELECT 'all', SUM(amount) FROM orders";

    /// <summary>The first construct that matches wins. See <see cref="Construct"/> for the pattern syntax.</summary>
    private static readonly Construct[] Constructs =
    [
        new("OVER", ["ROW_NUMBER|RANK|DENSE_RANK ( ) OVER *", "QUALIFY *"],
            "Group the rows: LATEST_BY_OFFSET keeps the newest value of each group, and TOPK the greatest.",
            "SELECT customer, LATEST_BY_OFFSET(amount) AS newest FROM orders GROUP BY customer"),
        new("OVER", [") OVER *"],
            "It works on PostgreSQL's port, in a materialized view, and with EMIT CHANGES. Here, group the rows, and join the groups to them.",
            TotalsExample),
        new("FILTER (WHERE …)", ["FILTER ( WHERE"], "Put the condition into the aggregate function.", "COUNT(CASE WHEN amount > 100 THEN 1 END)"),
        new("PIVOT", ["PIVOT ("], "Give each column its condition.", "SUM(CASE WHEN customer = 'Ann' THEN amount END)"),
        new("WITHIN GROUP", [") WITHIN GROUP"], "Collect the values, and sort them.", "ARRAY_SORT(COLLECT_LIST(amount))"),
        new("INTERVAL", ["SIZE|WITHIN|PERIOD INTERVAL"], "A duration is a number and a unit.", WindowExample),
        new("INTERVAL", ["INTERVAL '|0"], "Use TIMESTAMPADD or TIMESTAMPSUB, with units up to DAYS.", "TIMESTAMPSUB(HOURS, 1, ts)"),
        new("EXTRACT", ["EXTRACT ( _ FROM"], TimePartHint, TimePartExample),
        new("AT TIME ZONE", ["AT TIME ZONE"], "", "CONVERT_TZ(ts, 'UTC', 'Europe/Berlin')"),
        new("ILIKE", ["ILIKE *"], "Compare in lower case.", "LCASE(customer) LIKE 'a%'"),
        new("An operator for regular expressions", ["~|!~", "REGEXP|RLIKE '", "SIMILAR TO"], "", "REGEXP_EXTRACT('^A', customer) IS NOT NULL"),
        new("The operator ::", ["::"], "", "CAST(amount AS STRING)"),
        new("TRY_CAST", ["TRY_CAST|SAFE_CAST ( _ AS"], "A CAST that fails gives null.", "CAST(customer AS INT)"),
        new("The operator ==", ["= ="], "", "amount = 50"),
        new("The operator ^", ["^"], "", "POWER(amount, 2)"),
        new("The operator ->>", ["-> >|'"], "-> reads the field of a STRUCT. A text with JSON needs a function.", "EXTRACTJSONFIELD(doc, '$.city')"),
        new("IS TRUE or IS FALSE", ["IS TRUE|FALSE", "IS NOT TRUE|FALSE"], "", "(amount > 100) = TRUE"),
        new("SUBSTRING with FROM", ["SUBSTRING ( _ FROM"], "", "SUBSTRING(customer, 1, 2)"),
        new("POSITION", ["POSITION ( '|_ IN *"], "", "INSTR(customer, 'n')"),
        new("TRIM with BOTH, LEADING or TRAILING", ["TRIM ( BOTH|LEADING|TRAILING *"], "", "REGEXP_REPLACE(customer, '^A+', '')"),
        new("DOUBLE PRECISION", ["DOUBLE PRECISION"], "", "CAST(amount AS DOUBLE)"),
        new("DISTINCT ON", ["DISTINCT ON"], "", "SELECT customer, EARLIEST_BY_OFFSET(amount) AS oldest FROM orders GROUP BY customer"),
        new("TOP", ["TOP 0"], "", "SELECT id FROM orders LIMIT 1"),
        new("FETCH", ["FETCH FIRST|NEXT"], "", "SELECT id FROM orders LIMIT 1"),
        new("LIMIT with two numbers", ["LIMIT 0 ,"], "", "SELECT id FROM orders LIMIT 10 OFFSET 1"),
        new("UNNEST or LATERAL", [",|JOIN UNNEST|LATERAL *", "LATERAL VIEW"], "EXPLODE makes a row of each item.", ExplodeExample),
        new("A list of sources", ["FROM _ ,", "FROM _ _ ,", "FROM _ AS _ ,"], "Join them.", JoinExample),
        new("USING", ["USING ("], "Name the columns of both sides.", JoinExample),
        new("NATURAL JOIN", ["NATURAL JOIN _ *", "NATURAL JOIN _ _ *"], "Name the columns of both sides.", JoinExample),
        new("GROUPING SETS or ROLLUP",
        [
            "GROUPING SETS",
            "WITH ROLLUP|CUBE",
        ], "Ask for each grouping.", SubtotalsExample),
        new("A window in FROM", ["TABLE ( TUMBLE|HOP|SESSION"], "", WindowExample),
        new("WITH RECURSIVE", ["WITH RECURSIVE _"], "Join once for each level.", JoinExample),
        new("A view that is not materialized", ["CREATE|REPLACE VIEW"],
            $"It needs {PostgresClients}. Here, a materialized view is always up to date.",
            $"CREATE MATERIALIZED VIEW totals AS {TotalsExample}"),
        new("An index", ["CREATE INDEX|UNIQUE"], "A table is found by its key: make one with the key that you need.",
            $"CREATE TABLE totals AS {TotalsExample}"),
        new("A query in parentheses behind AS", ["STREAM|TABLE _ AS (", ") AS ( SELECT"], "", DerivedStreamExample),
        new("UPDATE or MERGE", ["UPDATE _ SET", "MERGE INTO"],
            $"UPDATE needs {PostgresClients}. Here, a new row of a table replaces the row with the same key.",
            InsertExample),
        new("DELETE or TRUNCATE", ["DELETE FROM", "TRUNCATE _|TABLE"],
            $"On a table, it needs {PostgresClients}. From a stream, copy the rows that you need.",
            DerivedStreamExample),
    ];

    /// <summary>Advice by function name, including functions without parentheses such as CURRENT_DATE.</summary>
    private static readonly Dictionary<string, string> AdviceByFunction = IndexAdviceByName(
        ("LOWER", "", "LCASE(customer)"),
        ("UPPER", "", "UCASE(customer)"),
        ("LENGTH CHAR_LENGTH CHARACTER_LENGTH", "", "LEN(customer)"),
        ("LEFT", "", "SUBSTRING(customer, 1, 2)"),
        ("RIGHT", "", "SUBSTRING(customer, -2)"),
        ("STRPOS LOCATE CHARINDEX", "", "INSTR(customer, 'n')"),
        ("LTRIM RTRIM BTRIM", "TRIM works on both ends.", "TRIM(customer)"),
        ("SPLIT_PART", "", "SPLIT(customer, 'n')[1]"),
        ("REGEXP_LIKE REGEXP_CONTAINS", "", "REGEXP_EXTRACT('^A', customer) IS NOT NULL"),
        ("NVL ISNULL", "", "COALESCE(customer, 'unknown')"),
        ("IF IIF IFF DECODE", "", "CASE WHEN amount > 100 THEN 'large' ELSE 'small' END"),
        ("MOD", "", "amount % 7"),
        ("POW", "", "POWER(amount, 2)"),
        ("CEILING", "", "CEIL(amount)"),
        ("NOW GETDATE SYSDATE CURRENT_TIMESTAMP", "", NowExample),
        ("CURRENT_DATE CURDATE TODAY", "", "FROM_DAYS(UNIX_DATE())"),
        ("YEAR MONTH DAY HOUR MINUTE SECOND DATE_PART DATEPART", TimePartHint, TimePartExample),
        ("DATE", "", "CAST(ts AS DATE)"),
        ("DATE_TRUNC DATETRUNC", "Format the time with the parts that you need, or group with WINDOW.",
            "FORMAT_TIMESTAMP(ts, 'yyyy-MM-dd HH:00')"),
        ("TUMBLE HOP TIME_BUCKET", "", WindowExample),
        ("DATEDIFF DATE_DIFF TIMESTAMPDIFF", "Subtract milliseconds.",
            "(UNIX_TIMESTAMP() - UNIX_TIMESTAMP(ts)) / 86400000"),
        ("DATE_ADD DATE_SUB", "", "TIMESTAMPADD(DAYS, 1, ts)"),
        ("TO_CHAR DATE_FORMAT STRFTIME", "", "FORMAT_TIMESTAMP(ts, 'yyyy-MM-dd')"),
        ("TO_DATE STR_TO_DATE", "", "PARSE_DATE('2024-05-01', 'yyyy-MM-dd')"),
        ("TO_TIMESTAMP", "", "PARSE_TIMESTAMP('2024-05-01 12:00', 'yyyy-MM-dd HH:mm')"),
        ("JSON_EXTRACT JSON_VALUE GET_JSON_OBJECT", "", "EXTRACTJSONFIELD(doc, '$.city')"),
        ("CARDINALITY SIZE ARRAY_SIZE", "", "ARRAY_LENGTH(tags)"),
        ("ANY", "", "ARRAY_CONTAINS(tags, 'gift')"),
        ("UNNEST", "", ExplodeExample),
        ("ARRAY_AGG", "", "COLLECT_LIST(customer)"),
        ("STRING_AGG GROUP_CONCAT LISTAGG", "", "ARRAY_JOIN(COLLECT_LIST(customer), ', ')"),
        ("COUNT_IF COUNTIF", "", "COUNT(CASE WHEN amount > 100 THEN 1 END)"),
        ("APPROX_COUNT_DISTINCT APPROX_DISTINCT", "", "COUNT_DISTINCT(customer)"),
        ("FIRST FIRST_VALUE ANY_VALUE", "", "EARLIEST_BY_OFFSET(amount)"),
        ("LAST LAST_VALUE", "", "LATEST_BY_OFFSET(amount)"),
        ("STDDEV STDEV", "", "STDDEV_SAMPLE(amount)"),
        ("VARIANCE VAR_SAMP", "", "POWER(STDDEV_SAMPLE(amount), 2)"),
        ("MEDIAN PERCENTILE APPROX_PERCENTILE", "",
            "ARRAY_SORT(COLLECT_LIST(amount))[CAST((COUNT(amount) + 1) / 2 AS INT)]"),
        ("ROLLUP CUBE", "Ask for each grouping.", SubtotalsExample));

    private static readonly Dictionary<string, string> AdviceByType = IndexAdviceByName(
        ("TEXT CHAR NVARCHAR VARCHAR2 UUID JSON JSONB",
            $"A table with PostgreSQL's types has no KAFKA_TOPIC, and needs {PostgresClients}. Here, use STRING.",
            "CAST(amount AS STRING)"),
        ("FLOAT REAL FLOAT8 FLOAT64", "", "CAST(amount AS DOUBLE)"),
        ("DECIMAL NUMERIC NUMBER", "A DECIMAL names its digits: in all, and behind the point.",
            "CAST(amount AS DECIMAL(10, 2))"),
        ("SMALLINT TINYINT INT4", "", "CAST(amount AS INT)"),
        ("LONG INT8 INT64", "", "CAST(amount AS BIGINT)"),
        ("BOOL", "", "CAST('true' AS BOOLEAN)"),
        ("DATETIME TIMESTAMPTZ", "", "CAST('2024-05-01T12:00:00' AS TIMESTAMP)"));

    public static string SelectWithoutFromMessage =>
        $"SELECT without FROM is not supported.{FormatAdvice("Read one row.", $"SELECT {NowExample} FROM orders LIMIT 1")}";

    public static string MultiRowValuesMessage =>
        $"VALUES with several rows is not supported.{FormatAdvice("Insert each row by itself.", InsertExample)}";

    public static SqlException CreateOrderWithoutLimitError() =>
        new($"In a query without an end, ORDER BY needs LIMIT.{ForEndlessQuery("ORDER BY")}");

    /// <summary>Returns an error message for the unsupported construct at which parsing failed.</summary>
    /// <param name="failed">The index of the token that the parser rejected.</param>
    /// <returns>Null if the token is not part of a known construct.</returns>
    public static string? ExplainFailureAt(IReadOnlyList<Token> tokens, int failed)
    {
        foreach (var construct in Constructs)
        {
            if (construct.Patterns.Any(pattern => MatchesAround(ParsePattern(pattern), tokens, failed)))
            {
                return $"{construct.Name} is not supported.{FormatAdvice(construct.Hint, construct.Example)}";
            }
        }

        return null;
    }

    /// <summary>Whether one of the constructs begins anywhere among the tokens.</summary>
    public static bool ContainsConstruct(IReadOnlyList<Token> tokens)
    {
        var patterns = Constructs.SelectMany(construct => construct.Patterns).Select(ParsePattern);
        return patterns.Any(
            pattern => Enumerable.Range(0, tokens.Count).Any(start => MatchesAt(pattern, tokens, start)));
    }

    /// <returns>Sentences to append to a rejection; null if the name is not known from other databases.</returns>
    public static string? ForFunction(string name) => AdviceByFunction.GetValueOrDefault(name);

    /// <inheritdoc cref="ForFunction"/>
    public static string? ForColumn(string name) =>
        name is "CURRENT_TIMESTAMP" or "CURRENT_DATE" or "SYSDATE" ? AdviceByFunction[name] : null;

    /// <inheritdoc cref="ForFunction"/>
    public static string? ForType(string name) => AdviceByType.GetValueOrDefault(name);

    /// <summary>Advice for a clause of pull queries that is used in a push query or a persistent query.</summary>
    public static string ForEndlessQuery(string clause) => clause switch
    {
        "UNION" => FormatAdvice(
            "Let several queries write to one stream.",
            $"{DerivedStreamExample}; INSERT INTO large SELECT * FROM orders WHERE amount < 0"),
        "INTERSECT" or "EXCEPT" or "CROSS JOIN" => FormatAdvice("Join by a key.", JoinExample),
        "ORDER" or "ORDER BY" or "OFFSET" =>
            FormatAdvice("Sort when you ask for the results.", "SELECT id FROM orders ORDER BY amount DESC LIMIT 10"),
        "SELECT DISTINCT" =>
            FormatAdvice("Group the rows.", "SELECT customer, COUNT(*) AS n FROM orders GROUP BY customer"),
        "COUNT(DISTINCT …)" => FormatAdvice("", "COUNT_DISTINCT(customer)"),
        _ when clause.EndsWith("(DISTINCT …)", StringComparison.Ordinal) =>
            FormatAdvice("Collect the different values.", "COLLECT_SET(amount)"),
        _ => FormatAdvice("Make a stream or table of the inner query, and read or join that.", DerivedStreamExample),
    };

    /// <summary>No full stop follows the example, so that users can copy it.</summary>
    private static string FormatAdvice(string hint, string example)
    {
        var separator = hint.Length > 0 ? " " : "";
        return $"{separator}{hint} Write, for example: {example}";
    }

    private static Dictionary<string, string> IndexAdviceByName(
        params (string Names, string Hint, string Example)[] rows)
    {
        var adviceByName = new Dictionary<string, string>();
        foreach (var (names, hint, example) in rows)
        {
            foreach (var name in names.Split(' '))
            {
                adviceByName.Add(name, FormatAdvice(hint, example));
            }
        }

        return adviceByName;
    }

    /// <returns>The choices for each token of the pattern.</returns>
    private static string[][] ParsePattern(string pattern) =>
        Array.ConvertAll(pattern.Split(' '), part => part.Split('|'));

    /// <summary>Whether the pattern matches a run of tokens that includes the failed one.</summary>
    private static bool MatchesAround(string[][] pattern, IReadOnlyList<Token> tokens, int failed) =>
        Enumerable.Range(failed - pattern.Length + 1, pattern.Length).Any(start => MatchesAt(pattern, tokens, start));

    private static bool MatchesAt(string[][] pattern, IReadOnlyList<Token> tokens, int start)
    {
        if (start < 0 || start + pattern.Length > tokens.Count)
        {
            return false;
        }

        for (var i = 0; i < pattern.Length; i++)
        {
            var token = tokens[start + i];
            if (!pattern[i].Any(choice => MatchesToken(choice, token)))
            {
                return false;
            }
        }

        return true;
    }

    private static bool MatchesToken(string choice, Token token) => choice switch
    {
        "*" => true,
        "_" => token.Kind is TokenKind.Word or TokenKind.QuotedName,
        "'" => token.Kind == TokenKind.Text,
        "0" => token.Kind == TokenKind.Integer,
        _ => token.Is(choice),
    };

    /// <param name="Patterns">
    /// Space-separated token sequences. A pattern applies if the parser fails at one of its tokens. <c>|</c> separates
    /// alternatives; <c>*</c> matches any token, <c>_</c> a name, <c>'</c> a string literal and <c>0</c> an integer.
    /// </param>
    private sealed record Construct(string Name, string[] Patterns, string Hint, string Example);
}
