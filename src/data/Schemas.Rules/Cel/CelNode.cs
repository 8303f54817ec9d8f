using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>A name with its value, and those around it.</summary>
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

/// <summary>A part of an expression, as code that gives its value.</summary>
/// <param name="Code">Throws <see cref="CelException"/> where it has none.</param>
internal sealed record CelNode(Func<CelScope?, object?> Code)
{
    public object? Evaluate(CelScope? scope)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        return Code(scope);
    }

    /// <summary>Of a name that stands alone.</summary>
    public string? Name { get; init; }

    /// <summary>Of <c>a.b</c>: what stands before the point, and the field.</summary>
    public (CelNode Operand, string Field)? Selection { get; init; }
}
