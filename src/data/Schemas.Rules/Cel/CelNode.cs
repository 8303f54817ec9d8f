using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>One variable with its value, linked to the enclosing scope.</summary>
internal sealed class CelScope(string name, object? value, CelScope? outer)
{
    public bool TryFind(string wanted, out object? found)
    {
        for (var scope = this; scope is not null; scope = scope.Outer)
        {
            if (scope.Name == wanted)
            {
                found = scope.Value;
                return true;
            }
        }

        found = null;
        return false;
    }

    private string Name { get; } = name;

    private object? Value { get; } = value;

    private CelScope? Outer { get; } = outer;
}

/// <summary>A subexpression, compiled to a delegate that evaluates it.</summary>
/// <param name="Code">Throws <see cref="CelException"/> if the evaluation fails.</param>
internal sealed record CelNode(Func<CelScope?, object?> Code)
{
    public object? Evaluate(CelScope? scope)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        return Code(scope);
    }

    /// <summary>The identifier, if the node is a plain identifier; otherwise null.</summary>
    public string? Name { get; init; }

    /// <summary>The operand and the field, if the node is a selection such as <c>a.b</c>; otherwise null.</summary>
    public (CelNode Operand, string Field)? Selection { get; init; }
}
