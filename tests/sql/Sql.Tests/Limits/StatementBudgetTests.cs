using Milena.Platform;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Limits;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Tests.PullQueries;
using Milena.Sql.Types;

namespace Milena.Sql.Tests.Limits;

public sealed class StatementBudgetTests
{
    private readonly ServiceMemory _memory = new(4 << 20);
    private readonly FunctionCatalog _functions = FunctionCatalog.Standard;

    [Theory]
    [InlineData(false, "LEN(LPAD('a', 9000000, 'b'))")]
    [InlineData(false, "TRANSFORM(GENERATE_SERIES(1, 1000), x => LPAD('a', 100000, 'b'))")]
    [InlineData(false, "REDUCE(GENERATE_SERIES(1, 40), 'a', (s, x) => s + s)")]
    [InlineData(false, "'a' LIKE LPAD('a', 100000, '_')")]
    [InlineData(true, "cardinality(string_to_array(repeat('a,', 200000), ','))")]
    [InlineData(true, "string_to_array(repeat('a,', 1000), ',')::char(100000)[]")]
    [InlineData(true, "ROW(repeat('a', 600000), repeat('b', 600000), repeat('c', 600000), repeat('d', 600000))")]
    public void An_expression_above_the_budget_fails_and_does_not_become_null(bool isPostgres, string expression) =>
        AssertRejected(() => Compile(isPostgres, Parse(isPostgres, expression)).OrNull().Evaluate([]));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_long_statement_is_rejected_before_its_tokens_exceed_the_budget(bool isPostgres)
    {
        var text = $"1 IN ({string.Join(',', Enumerable.Range(0, 100_000))})";
        AssertRejected(() => Parse(isPostgres, text));
    }

    [Fact]
    public void An_exponential_plan_ends_at_the_budget()
    {
        var text = Enumerable.Range(0, 40)
            .Aggregate("1", (inner, _) => $"CASE {inner} WHEN 1 THEN 1 WHEN 2 THEN 2 END");
        AssertRejected(() => Compile(isPostgres: false, Parse(isPostgres: false, text)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Cancellation_ends_parsing_planning_and_the_evaluation_of_constants(bool isPostgres)
    {
        using var cancellation = new CancellationTokenSource();
        using var budget = StatementBudget.Begin(_memory, cancellation.Token);
        var parsed = Parse(isPostgres, "md5('a')");
        var compiled = Compile(isPostgres, parsed);
        cancellation.Cancel();
        Assert.Throws<OperationCanceledException>(() => Parse(isPostgres, "1"));
        Assert.Throws<OperationCanceledException>(() => Compile(isPostgres, parsed));
        Assert.Throws<OperationCanceledException>(() => compiled.OrNull().Evaluate([]));
    }

    [Fact]
    public void A_persistent_query_continues_above_the_budget_and_leaves_a_quarter_to_requests()
    {
        using var budget = new MemoryAccount(_memory, "The query")
        {
            IsLongLived = true,
            Dedicated = new ServiceMemory(7 << 20),
        };
        for (var i = 0; i < 100; i++)
        {
            budget.Add(100_000);
        }

        Assert.InRange(_memory.ReservedBytes, 2 << 20, 3 << 20);
        var error = Assert.Throws<SqlException>(() => budget.Add(1 << 20));
        Assert.True(FailureClassifier.MayRecordBeValid(error));
        budget.Add(-100 * 100_000);
        Assert.Equal(0, _memory.ReservedBytes);
    }

    private static Expression Parse(bool isPostgres, string expression)
    {
        var text = $"SELECT {expression} AS v FROM s";
        var select = isPostgres
            ? PgParser.ParseSelect(text)
            : (Select)Parser.Parse(text, new Dictionary<string, SqlType>())[0];
        return select.Query.Items[0].Value!;
    }

    private Compiled Compile(bool isPostgres, Expression expression) =>
        (isPostgres ? _functions.With(new PgDialect(PlainSession.Of(new Catalog()))) : _functions)
            .CreateCompiler(new Scope([]))
            .Compile(expression);

    private void AssertRejected(Func<object?> work)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        using (StatementBudget.Begin(_memory, CancellationToken.None))
        {
            var error = Assert.Throws<SqlException>(work);
            Assert.Equal("53200", error.State);
            Assert.Contains(ServiceMemory.Setting, error.Message, StringComparison.Ordinal);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 3 * _memory.MaxBytes);
        Assert.Equal(0, _memory.ReservedBytes);
    }
}
