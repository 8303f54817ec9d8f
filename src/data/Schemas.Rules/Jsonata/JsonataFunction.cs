using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>A function of JSONata, built in or written in an expression.</summary>
/// <param name="Takes">How many arguments it looks at.</param>
/// <param name="Code">Is given as many as the call has.</param>
internal sealed record JsonataFunction(int Takes, Func<IReadOnlyList<object?>, object?> Code)
{
    public object? Apply(IReadOnlyList<object?> arguments)
    {
        // Functions that are made of others, as by '~>', call them without a step of the evaluator between.
        RuntimeHelpers.EnsureSufficientExecutionStack();
        return Code(arguments);
    }

    /// <summary>Calls it as <c>$map</c> and its like do: with as many arguments as it takes.</summary>
    public object? Call(params IReadOnlyList<object?> arguments) => Apply([.. arguments.Take(Math.Max(1, Takes))]);
}

/// <summary>A function that every expression has.</summary>
/// <param name="Least">With one argument less, the first is the value that the call stands in.</param>
/// <param name="Most">How many arguments it takes.</param>
/// <param name="Apply">Missing arguments are <see cref="JsonataValues.Nothing"/>. Gives null for arguments that it does not take: JSON's null is <see cref="Null"/>.</param>
internal sealed record JsonataBuiltIn(int Least, int Most, Func<object?[], object?> Apply)
{
    public static object Null { get; } = new();
}
