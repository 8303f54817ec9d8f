namespace Milena.Sql.Api;

/// <summary>Makes a public static method a function of SQL, or a class that derives from <see cref="AggregateFunction{TValue, TState, TResult}"/>.</summary>
/// <remarks>Several methods or classes of one name are its forms for other arguments. Names that SQL has already are left to it.</remarks>
/// <param name="name">As statements call it. Small letters count as capitals.</param>
/// <param name="description">What <c>DESCRIBE FUNCTION</c> says, in one or two sentences.</param>
[AttributeUsage(AttributeTargets.Method | AttributeTargets.Class)]
public sealed class SqlFunctionAttribute(string name, string description) : Attribute
{
    public string Name => name;

    public string Description => description;

    /// <summary>What <c>SHOW FUNCTIONS</c> has it among, such as STRING.</summary>
    public string Category { get; init; } = "OTHER";

    /// <summary>Whether the method gives the items of several rows, as EXPLODE does. Others that give a list make an array of it.</summary>
    public bool MakesRows { get; init; }
}
