namespace Milena.Sql.Api;

/// <summary>Adds up the rows of a group.</summary>
/// <remarks>
/// What is kept between two rows is stored and read again, so that it has to be of a type that SQL knows. One object serves all groups and threads: it keeps nothing itself.
/// The parameters of the constructor are arguments that stand in the statement as values, behind the column: <c>NTH(price, 3)</c>.
/// </remarks>
/// <typeparam name="TValue">Of the column; a tuple for several. Rows with null are left out, unless the type is one such as <c>int?</c>.</typeparam>
/// <typeparam name="TState">What is kept of a group.</typeparam>
/// <typeparam name="TResult">What the function gives.</typeparam>
public abstract class AggregateFunction<TValue, TState, TResult>
{
    /// <summary>What a group has before its first row.</summary>
    public abstract TState Begin();

    /// <returns>What is kept from now on.</returns>
    public abstract TState Add(TState state, TValue value);

    /// <summary>Makes one of two sessions that a late record has joined.</summary>
    public abstract TState Merge(TState one, TState other);

    public abstract TResult Finish(TState state);
}

/// <summary>Adds up the rows of a group, also those of a table: these can change and go.</summary>
/// <inheritdoc cref="AggregateFunction{TValue, TState, TResult}"/>
public abstract class TableAggregateFunction<TValue, TState, TResult> : AggregateFunction<TValue, TState, TResult>
{
    /// <summary>Takes out a value that was added before.</summary>
    /// <returns>What is kept from now on.</returns>
    public abstract TState Remove(TState state, TValue value);
}
