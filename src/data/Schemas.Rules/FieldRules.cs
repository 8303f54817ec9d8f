using System.Collections.Concurrent;

namespace Milena.Schemas.Rules;

/// <summary>The callback for each value whose schema declares inline rules.</summary>
internal delegate void FieldCheck(IEnumerable<FieldRule> rules, object value, string path);

/// <summary>
/// Checks data against the conditions declared inline on a schema's records and fields (<c>confluent:rules</c>).
/// Thread-safe.
/// </summary>
internal sealed class FieldRules(ParsedSchema schema, IReadOnlyList<int>? messageIndexes)
{
    private readonly DataValues _values = DataValues.Of(schema, messageIndexes);
    private readonly ConcurrentDictionary<string, CelNode> _expressions = new();

    /// <summary>Reads the rules from the <c>confluent:rules</c> property of an Avro or JSON schema.</summary>
    public static IEnumerable<FieldRule> Of(OrderedDictionary<string, JsonData> properties) =>
        (properties.GetValueOrDefault("confluent:rules")?.Items ?? [])
            .Select(rule => new FieldRule(rule.TextOf("name"), rule.TextOf("doc"), rule.TextOf("expr")));

    /// <exception cref="RuleException">A condition does not hold, or cannot be evaluated.</exception>
    public void Check(ReadOnlySpan<byte> data)
    {
        RuleBudget.Begin();
        var now = new CelScope("now", DateTimeOffset.UtcNow, outer: null);
        _values.CheckFields(_values.Read(data), (rules, value, path) =>
        {
            foreach (var rule in rules)
            {
                if (FindProblem(rule, new CelScope("this", value, now)) is { } problem)
                {
                    var failed = new SchemaRule(
                        rule.Name ?? "unnamed", rule.Doc, RuleKind.Condition, RuleMode.Write, "CEL", [],
                        new Dictionary<string, string>(), rule.Expr,
                        OnSuccess: null, OnFailure: null, Disabled: false);
                    throw new RuleException(failed, RuleMode.Write, $"{path}: {problem}");
                }
            }
        });
    }

    /// <summary>A rule passes if it evaluates to true or "". Any other string is the rule's error message.</summary>
    private string? FindProblem(FieldRule rule, CelScope scope)
    {
        try
        {
            return _expressions.GetOrAdd(rule.Expr ?? "", static text => CelParser.Parse(text)).Evaluate(scope) switch
            {
                true or "" => null,
                false => string.IsNullOrEmpty(rule.Doc) ? $"Expr failed: '{rule.Expr}'" : rule.Doc,
                string message => message,
                _ => $"The result of '{rule.Expr}' is neither a boolean nor a string.",
            };
        }
        catch (CelException e)
        {
            return $"{e.Message} The expression is '{rule.Expr}'.";
        }
    }
}
