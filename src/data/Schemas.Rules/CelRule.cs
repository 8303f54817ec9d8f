namespace Milena.Schemas.Rules;

/// <summary>The expression of a rule, with the guard that may stand before it and a semicolon.</summary>
internal sealed class CelRule
{
    private const string IgnoreGuard = "cel.ignore.guard.separator";

    private readonly CelNode? _guard;
    private readonly CelNode _body;

    /// <exception cref="CelException">It is no CEL.</exception>
    public CelRule(SchemaRule rule, SchemaRules rules)
    {
        var text = rule.Expr ?? throw new CelException("The rule has no expression.");
        var end = rules.ParameterOf(rule, IgnoreGuard) is "true" or "True" ? -1 : text.IndexOf(';', StringComparison.Ordinal);
        _guard = end < 0 || string.IsNullOrWhiteSpace(text[..end]) ? null : CelParser.Parse(text[..end]);
        _body = CelParser.Parse(text[(end + 1)..]);
    }

    /// <returns>False where the guard says that the rule is not meant for this value.</returns>
    /// <exception cref="CelException">The expression has no value.</exception>
    public bool TryEvaluate(CelScope variables, out object? result)
    {
        var scope = new CelScope("now", DateTimeOffset.UtcNow, variables);
        result = null;
        if (_guard is not null && !IsMeant(scope))
        {
            return false;
        }

        result = _body.Evaluate(scope);
        return true;
    }

    private bool IsMeant(CelScope scope)
    {
        try
        {
            return _guard!.Evaluate(scope) is true;
        }
        catch (CelException)
        {
            // As with Confluent's clients, a guard without a value keeps the rule from running.
            return false;
        }
    }
}
