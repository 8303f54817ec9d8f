using Milena.Sql.Types;

namespace Milena.Sql.Functions;

/// <summary>A function that adds up many rows.</summary>
/// <param name="State">The type of what it keeps between two rows.</param>
/// <param name="Add">Gets what is kept and the arguments of a row, and gives what is kept next.</param>
/// <param name="Remove">Takes a row out that a table has no more; null where that cannot be done.</param>
/// <param name="Finish">Makes the result of what is kept.</param>
/// <param name="Merge">Makes one of what is kept of two sessions that have become one.</param>
internal sealed record Aggregate(
    SqlType State,
    SqlType Result,
    object? Initial,
    Func<object?, object?[], object?> Add,
    Func<object?, object?[], object?>? Remove,
    Func<object?, object?> Finish,
    Func<object?, object?, object?> Merge);

/// <summary>What a call of an aggregate function says before there are rows.</summary>
/// <param name="Types">Those of the arguments.</param>
/// <param name="Literals">The arguments that stand in the statement as values; null for others.</param>
internal sealed record AggregateCall(string Name, IReadOnlyList<SqlType> Types, IReadOnlyList<object?> Literals, IReadOnlyDictionary<string, string> Settings)
{
    /// <summary>A number that has to stand in the statement.</summary>
    /// <exception cref="SqlException">It is none, or below 1.</exception>
    public int CountAt(int index) => Literals[index] is int count and > 0 ? count : throw new SqlException($"Argument {index + 1} of {Name} has to be a number of at least 1, and no expression.");

    public bool FlagAt(int index) => Literals[index] is bool flag ? flag : throw new SqlException($"Argument {index + 1} of {Name} has to be TRUE or FALSE, and no expression.");
}
