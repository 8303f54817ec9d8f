namespace Milena.Sql.Api;

/// <summary>The base class of user-defined aggregate functions, which combine the rows of a group.</summary>
/// <remarks>
/// The state is stored between rows, so its type must be one that SQL supports. One instance serves all groups and
/// threads, and must keep no state itself. The constructor's parameters are literal arguments that follow the column:
/// <c>NTH(price, 3)</c>.
/// </remarks>
/// <typeparam name="TValue">
/// The type of the column; a tuple for several columns. Rows with null are skipped, unless the type is a nullable value
/// type such as <c>int?</c>.
/// </typeparam>
/// <typeparam name="TState">The state of a group.</typeparam>
/// <typeparam name="TResult">The result of the function.</typeparam>
public abstract class AggregateFunction<TValue, TState, TResult>
{
    /// <summary>The state of a group before its first row.</summary>
    public abstract TState Begin();

    /// <summary>Adds the value of one row to a group's state.</summary>
    /// <returns>The new state.</returns>
    public abstract TState Add(TState state, TValue value);

    /// <summary>Merges the states of two session windows that a late record has connected.</summary>
    public abstract TState Merge(TState one, TState other);

    /// <summary>Turns a group's state into the value that the query shows.</summary>
    public abstract TResult Finish(TState state);
}

/// <summary>
/// An aggregate function that also works on tables, whose rows can be updated and deleted.
/// <inheritdoc cref="AggregateFunction{TValue, TState, TResult}"/>
/// </summary>
/// <inheritdoc cref="AggregateFunction{TValue, TState, TResult}"/>
public abstract class TableAggregateFunction<TValue, TState, TResult> : AggregateFunction<TValue, TState, TResult>
{
    /// <summary>Removes a previously added value from a group's state.</summary>
    /// <returns>The new state.</returns>
    public abstract TState Remove(TState state, TValue value);
}
