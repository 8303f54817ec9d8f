namespace Milena.Schemas.Rules;

/// <summary>The CEL expression of a rule, with an optional guard: <c>guard ; expression</c>.</summary>
internal sealed class CelRule
{
    private const string IgnoreGuardParameter = "cel.ignore.guard.separator";

    private readonly CelNode? _guard;
    private readonly CelNode _body;

    /// <exception cref="CelException">The rule's expression is missing or is not valid CEL.</exception>
    public CelRule(SchemaRule rule, SchemaRules rules)
    {
        var text = rule.Expr ?? throw new CelException("The rule has no expression.");
        var ignoresGuard = rules.ParameterOf(rule, IgnoreGuardParameter) is "true" or "True";
        var separatorIndex = ignoresGuard ? -1 : text.IndexOf(';', StringComparison.Ordinal);
        var hasGuard = separatorIndex >= 0 && !string.IsNullOrWhiteSpace(text[..separatorIndex]);
        _guard = hasGuard ? CelParser.Parse(text[..separatorIndex]) : null;
        _body = CelParser.Parse(text[(separatorIndex + 1)..]);
    }

    /// <returns>False if the guard excludes this value from the rule.</returns>
    /// <exception cref="CelException">The evaluation fails.</exception>
    public bool TryEvaluate(CelScope variables, out object? result)
    {
        var scope = new CelScope("now", DateTimeOffset.UtcNow, variables);
        result = null;
        if (_guard is not null && !PassesGuard(scope))
        {
            return false;
        }

        result = _body.Evaluate(scope);
        return true;
    }

    private bool PassesGuard(CelScope scope)
    {
        try
        {
            return _guard!.Evaluate(scope) is true;
        }
        catch (CelException)
        {
            // As in Confluent's clients, the rule is skipped if its guard fails with an error.
            return false;
        }
    }
}
