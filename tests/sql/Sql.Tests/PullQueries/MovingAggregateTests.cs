using Milena.Platform;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.PullQueries;
using Milena.Sql.Postgres.Types;
using Milena.Sql.PullQueries;
using Milena.Sql.Types;

namespace Milena.Sql.Tests.PullQueries;

public sealed class MovingAggregateTests
{
    private readonly Run _run = new(null!, long.MaxValue, long.MaxValue, new ServiceMemory(long.MaxValue));

    [Theory]
    [InlineData(0, 20_000)]
    [InlineData(5000, 0)]
    [InlineData(3, 3)]
    public void A_sliding_frame_is_aggregated_in_linear_time(int preceding, int following)
    {
        const int Count = 20_000;
        var steps = 0;
        var sum = new Aggregation(
            SqlType.Integer, [new Compiled(SqlType.Integer, _ => 1)], () => new FoldAccumulator((left, right) =>
            {
                steps++;
                return (int)left + (int)right;
            }));
        var aggregate =
            new MovingAggregate(
                sum,
                [.. Enumerable.Repeat<object?[]>([], Count)],
                _run.OpenReservation(),
                _run.OpenReservation(),
                _run);
        for (var index = 0; index < Count; index++)
        {
            var start = Math.Max(0, index - preceding);
            var end = Math.Min(Count, index + following + 1);
            Assert.Equal(end - start, aggregate.EvaluateFrame(start, end));
        }

        Assert.InRange(steps, Count, 3 * Count);
    }

    [Theory]
    [InlineData("int4", "COUNT SUM AVG MIN MAX ANY_VALUE BIT_AND BIT_OR BIT_XOR VARIANCE STDDEV_POP", true)]
    [InlineData("numeric", "SUM AVG MIN MAX VAR_POP STDDEV", true)]
    [InlineData("float8", "COUNT MIN MAX", true)]
    [InlineData("float8", "SUM AVG STDDEV ARRAY_AGG JSON_AGG", false)]
    public void Every_frame_has_exactly_the_result_of_adding_its_rows_in_order(
        string typeName, string names, bool isLinear)
    {
        var random = new Random(1);
        var context = PlainSession.Of(new Catalog());
        var type = PgTypes.Find(typeName)!;
        var compiler = new PgCompiler(new Scope([new ScopeColumn(null, "x", type)]), context);
        string Number() => $"{random.Next(-9, 9)}{(type == SqlType.Integer ? "" : $".{random.Next(30)}")}";
        var rows = Enumerable.Range(0, 200)
            .Select(_ => new[] { random.Next(5) == 0 ? null : PgText.Parse(Number(), type, context) })
            .ToList();
        foreach (var name in names.Split(' '))
        {
            var function = PgAggregates.CreateAggregation(
                new Call(name, [new ColumnReference(null, "x")]), compiler, context);
            Assert.Equal(isLinear, function.Begin().IsAssociative);
            var aggregate = new MovingAggregate(function, rows, _run.OpenReservation(), _run.OpenReservation(), _run);
            var end = 0;
            for (var start = 0; start < rows.Count; start = Math.Max(0, start + random.Next(-1, 4)))
            {
                end = Math.Clamp(end + random.Next(-1, 4), start, rows.Count);
                var plain = function.Begin();
                rows[start..end].ForEach(row => plain.Add(function.EvaluateArguments(row)!, _run.OpenReservation()));
                Assert.Equal(TextOf(plain.Result()), TextOf(aggregate.EvaluateFrame(start, end)));
            }

            string? TextOf(object? value) => value is null ? null : PgText.Format(value, function.Result, context);
        }
    }
}
