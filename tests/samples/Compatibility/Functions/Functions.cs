using Milena.Sql.Api;

namespace Compatibility.Functions;

public static class Scalars
{
    [SqlFunction("BRACKETED", "A string in square brackets.")]
    public static string Bracketed(string text) => $"[{text}]";

    [SqlFunction("TWICE", "Two rows with the same number.", MakesRows = true)]
    public static IEnumerable<long> Twice(long number) => [number, number];
}

[SqlFunction("TALLY", "The number of rows and the sum of a column, as a string.")]
public sealed class Tally : AggregateFunction<long, Tally.State, string>
{
    public override State Begin() => new(0, 0);

    public override State Add(State state, long value) => new(state.Rows + 1, state.Sum + value);

    public override State Merge(State one, State other) => new(one.Rows + other.Rows, one.Sum + other.Sum);

    public override string Finish(State state) => $"{state.Rows} rows, sum {state.Sum}";

    public sealed record State(long Rows, long Sum);
}
