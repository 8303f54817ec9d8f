namespace Milena.Sql.Functions;

/// <summary>An aggregate function, bound to the argument types of a call.</summary>
/// <param name="State">The type of the state that is kept between rows.</param>
/// <param name="Add">Takes the state and a row's arguments, and returns the new state.</param>
/// <param name="Remove">Undoes <c>Add</c> for a row removed from a table; null if the function cannot undo.</param>
/// <param name="Finish">Computes the result from the state.</param>
/// <param name="Merge">Combines the states of two session windows that are merged.</param>
internal sealed record Aggregate(
    SqlType State,
    SqlType Result,
    object? Initial,
    Func<object?, object?[], object?> Add,
    Func<object?, object?[], object?>? Remove,
    Func<object?, object?> Finish,
    Func<object?, object?, object?> Merge);

/// <summary>What is known about a call of an aggregate function at planning time.</summary>
/// <param name="Types">The types of the arguments.</param>
/// <param name="Literals">The values of the literal arguments; null for other arguments.</param>
internal sealed record AggregateCall(
    string Name,
    IReadOnlyList<SqlType> Types,
    IReadOnlyList<object?> Literals,
    IReadOnlyDictionary<string, string> Settings)
{
    /// <summary>An argument that must be a positive integer literal.</summary>
    /// <exception cref="SqlException">The argument is not an integer literal, or is below 1.</exception>
    public int GetCountArgument(int index)
    {
        if (Literals[index] is not int count || count <= 0)
        {
            throw new SqlException(
                $"Argument {index + 1} of {Name} has to be a number of at least 1, and no expression.");
        }

        return count;
    }

    public bool GetFlagArgument(int index)
    {
        if (Literals[index] is not bool flag)
        {
            throw new SqlException($"Argument {index + 1} of {Name} has to be TRUE or FALSE, and no expression.");
        }

        return flag;
    }
}
