namespace Milena.Sql.Postgres.Types;

/// <summary>The order of values in PostgreSQL's dialect.</summary>
internal static class PgOrder
{
    /// <summary>As <see cref="Values.Compare"/>, but NaN is the largest number.</summary>
    public static int Compare(object left, object right) => (left, right) switch
    {
        (long first, long second) => first.CompareTo(second),
        (int first, int second) => first.CompareTo(second),
        // .NET orders NaN first, so the operands are swapped.
        (double first, double second) when double.IsNaN(first) || double.IsNaN(second) => second.CompareTo(first),
        (double first, double second) => first.CompareTo(second),
        _ => Values.Compare(left, right),
    };
}
