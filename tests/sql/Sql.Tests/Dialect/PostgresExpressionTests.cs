using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.PullQueries;
using Milena.Sql.Types;

namespace Milena.Sql.Tests.Dialect;

/// <summary>
/// Compares expression results with PostgreSQL 15. Each line of the .txt files in this folder has an expression and
/// PostgreSQL's result, as recorded by <c>answer.sh</c>.
/// </summary>
public sealed class PostgresExpressionTests
{
    [Theory]
    [InlineData("arrays")]
    [InlineData("json")]
    [InlineData("logic")]
    [InlineData("numbers")]
    [InlineData("texts")]
    [InlineData("times")]
    public void An_expression_has_the_type_and_value_or_the_error_that_PostgreSQL_gives(string file)
    {
        var session = new Session();
        var differences = new List<string>();
        foreach (var line in File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Dialect", $"{file}.txt")))
        {
            if (line.StartsWith("zone ", StringComparison.Ordinal))
            {
                session.Zone = PgZones.Find(line[5..]);
            }
            else if (line is not ("" or ['-', '-', ' ', ..]))
            {
                var parts = line.Split("  ⇒ ");
                var actual = Evaluate(parts[0], session);
                if (actual != parts[1])
                {
                    differences.Add($"{line}, and not {actual}");
                }
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }

    [Theory]
    [InlineData("$1 + 1", "int4")]
    [InlineData("$1", "text")]
    [InlineData("price > $1 AND lower($3) = $2", "numeric text text")]
    [InlineData("price = ANY ($1)", "_numeric")]
    [InlineData("price BETWEEN $1 AND $2 OR $3", "numeric numeric bool")]
    [InlineData("$1 IS NULL OR now() > $1", "timestamptz")]
    [InlineData("price IN ($1, $2)", "numeric numeric")]
    [InlineData("now() - $1::interval", "interval")]
    [InlineData("coalesce($1, 1::int8)", "int8")]
    public void Parameter_types_are_inferred_from_context(string expression, string types)
    {
        var session = new Session();
        var parameters = new PgParameters([]);
        Compile(expression, new PgContext(session, session, parameters));
        Assert.Equal(types, string.Join(' ', parameters.Types.Select(PgTypes.NameOf)));
    }

    [Theory]
    [InlineData("price > '1.255'", "boolean «t»")]
    [InlineData("price = 1.2551", "boolean «f»")]
    [InlineData("price * 2", "numeric «2.52»")]
    [InlineData("(address).city || address ->> 'zip'", "error 42883")]
    [InlineData("(address).city || (address ->> 'zip')", "text «Bonn53111»")]
    [InlineData("address", """jsonb «{"zip": 53111, "city": "Bonn"}»""")]
    [InlineData("address @> '{\"zip\": 53111}'", "boolean «t»")]
    [InlineData("(address).street", "error 42703")]
    [InlineData("tags['a']", "integer «1»")]
    [InlineData("tags ? 'b'", "boolean «f»")]
    [InlineData("ucase((address).city)", "text «BONN»")]
    [InlineData("\"Price\"", "error 42703")]
    [InlineData("$1", "error 42P02")]
    [InlineData("'NaN'::numeric", "error 0A000")]
    [InlineData("'{{1},{2}}'::int[]", "error 0A000")]
    [InlineData("repeat('ab', 100000000)", "error 54000")]
    public void Stream_types_and_functions_work_and_unsupported_features_fail(
        string expression, string result) =>
        Assert.Equal(result, Evaluate(expression, new Session()));

    [Theory]
    [InlineData("(", "1", ")")]
    [InlineData("NOT ", "true", "")]
    [InlineData("", "1", " + 1")]
    [InlineData("", "1", "::int")]
    [InlineData("abs(", "1", ")")]
    [InlineData("(SELECT ", "1", ")")]
    public void A_statement_that_is_nested_too_deeply_is_refused(string before, string value, string after) =>
        Assert.Equal(
            "error 54001",
            Evaluate(
                string.Concat(Enumerable.Repeat(before, 5000)) + value + string.Concat(Enumerable.Repeat(after, 5000)),
                new Session()));

    [Theory]
    [InlineData("1", "integer «2000»")]
    [InlineData("price", "numeric «2000.26»")]
    public void The_longest_allowed_operator_chain_is_evaluated(string first, string result) =>
        Assert.Equal(result, Evaluate(first + string.Concat(Enumerable.Repeat(" + 1", 1999)), new Session()));

    [Theory]
    [InlineData("repeat('a', 100000)", "(?:a|b).*(?:(?:)*){100000}")]
    [InlineData("repeat(repeat('a', 25) || 'c', 20000)", "a|(?:(?!(?:a|aa)+b).)*")]
    public void A_match_ends_although_only_its_longer_choices_are_slow(string text, string pattern)
    {
        Assert.Equal("error 2201B", Evaluate($"substring({text} from '{pattern}')", new Session()));
    }

    [Fact]
    public void Statements_are_split_at_semicolons_outside_of_strings_and_comments() =>
        Assert.Equal(
            ["SELECT ';', $a$;$a$", "SET \";\" = E'\\';'"],
            PgParser.Split("; SELECT ';', $a$;$a$ /* ; /* ; */ ; */;; SET \";\" = E'\\';' -- ;"));

    private static Compiled Compile(string expression, PgContext context)
    {
        var scope = new Scope(
        [
            new ScopeColumn("t", "price", new DecimalType(5, 2)),
            new ScopeColumn("t", "address", new StructType([("CITY", SqlType.String), ("ZIP", SqlType.Integer)])),
            new ScopeColumn("t", "tags", new MapType(SqlType.String, SqlType.Integer)),
        ]);
        var value = PgParser.ParseSelect($"SELECT {expression} AS v").Query.Items[0].Value!;
        return FunctionCatalog.Standard.With(new PgDialect(context)).CreateCompiler(scope).Compile(value);
    }

    private static string Evaluate(string expression, Session session)
    {
        try
        {
            var context = new PgContext(session, session);
            var compiled = Compile(expression, context);
            var type = compiled.Type ?? SqlType.String;
            var value = compiled.Evaluate(
                [1.26m, new object[] { "Bonn", 53111 }, new Dictionary<object, object?> { ["a"] = 1 }]);
            return $"{PgTypes.Display(type)} {(value is null ? "NULL" : $"«{PgText.Format(value, type, context).Replace('\n', '␤')}»")}";
        }
        catch (Exception e)
        {
            return e is SqlException error ? $"error {error.State}" : e.ToString();
        }
    }

    /// <summary>A connection that has no settings and sees no relations.</summary>
    private sealed class Session : IPgSession, IPgCatalog
    {
        public string User => "ann";

        public string Database => "milena";

        public int ProcessId => 1;

        public TimeZoneInfo Zone { get; set; } = TimeZoneInfo.Utc;

        public DateTimeOffset TransactionStart => new(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);

        public IEnumerable<string> SettingNames => [];

        public string? Setting(string name) => null;

        public void Set(string name, string value, bool isLocal) => throw new NotSupportedException();

        public Relation? FindRelation(string? schema, string name) => null;

        public Source? FindSource(string? schema, string name) => null;

        public long OidOf(SqlType regType, string name) => throw new NotSupportedException();

        public string NameOf(SqlType regType, long oid) => throw new NotSupportedException();
    }
}
