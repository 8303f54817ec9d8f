namespace Milena.Sql.Api;

/// <summary>
/// Marks an SQL function: a public static method, or a class that derives from
/// <see cref="AggregateFunction{TValue, TState, TResult}"/>.
/// </summary>
/// <remarks>
/// Several methods or classes with the same name are overloads. A function whose name is already taken is not loaded.
/// </remarks>
/// <param name="name">The name by which statements call the function. It is converted to upper case.</param>
/// <param name="description">What <c>DESCRIBE FUNCTION</c> says, in one or two sentences.</param>
[AttributeUsage(AttributeTargets.Method | AttributeTargets.Class)]
public sealed class SqlFunctionAttribute(string name, string description) : Attribute
{
    /// <summary>The name by which SQL calls the function.</summary>
    public string Name => name;

    /// <summary>The text that <c>DESCRIBE FUNCTION</c> shows.</summary>
    public string Description => description;

    /// <summary>The category under which <c>SHOW FUNCTIONS</c> lists the function, such as STRING.</summary>
    public string Category { get; init; } = "OTHER";

    /// <summary>
    /// Whether the method is a table function like EXPLODE: each item of its result becomes a row. Otherwise a returned
    /// list becomes an array.
    /// </summary>
    public bool MakesRows { get; init; }
}
