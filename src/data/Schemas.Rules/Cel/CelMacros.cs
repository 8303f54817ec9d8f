namespace Milena.Schemas.Rules;

/// <summary>
/// The macros of CEL. They look like functions, but receive their arguments as unevaluated expressions.
/// </summary>
internal static class CelMacros
{
    /// <summary>
    /// <c>has(message.field)</c>: whether the field is present. In Protobuf it must be set, and in Avro it must not be
    /// null.
    /// </summary>
    public static CelNode Has(IReadOnlyList<CelNode> arguments)
    {
        if (arguments is not [{ Selection: { } selection }])
        {
            throw new CelException("The expression is no CEL: 'has' takes one field, as in has(message.name).");
        }

        return new CelNode(scope =>
        {
            if (selection.Operand.Evaluate(scope) is not ValueMap map)
            {
                throw new CelException($"'has' looks for '{selection.Field}' in what has no fields.");
            }

            return map.IsSet(selection.Field);
        });
    }

    /// <returns>Null if no macro has this name and these arguments.</returns>
    public static CelNode? TryExpand(string name, CelNode target, IReadOnlyList<CelNode> arguments) =>
        (name, arguments) switch
        {
            ("all", [{ Name: { } item }, var test]) => CreateQuantifier(target, item, test, decisive: false),
            ("exists", [{ Name: { } item }, var test]) => CreateQuantifier(target, item, test, decisive: true),
            ("exists_one" or "existsOne", [{ Name: { } item }, var test]) => new CelNode(scope =>
                EvaluateItems(target, scope).Count(entry => EvaluatePredicate(test, item, entry, scope)) == 1),
            ("filter", [{ Name: { } item }, var test]) => new CelNode(scope =>
                EvaluateItems(target, scope).Where(entry => EvaluatePredicate(test, item, entry, scope)).ToList()),
            ("map", [{ Name: { } item }, var transform]) => new CelNode(scope =>
                EvaluateItems(target, scope)
                    .Select(entry => transform.Evaluate(new CelScope(item, entry, scope)))
                    .ToList()),
            ("map", [{ Name: { } item }, var test, var change]) => new CelNode(scope =>
                EvaluateItems(target, scope).Where(entry => EvaluatePredicate(test, item, entry, scope))
                    .Select(entry => change.Evaluate(new CelScope(item, entry, scope))).ToList()),
            _ => null,
        };

    /// <summary>
    /// Implements <c>all</c> and <c>exists</c>. One decisive item gives the result, even if the test fails with an
    /// error for other items.
    /// </summary>
    /// <param name="decisive">The result that short-circuits: false for <c>all</c>, true for <c>exists</c>.</param>
    private static CelNode CreateQuantifier(CelNode target, string item, CelNode test, bool decisive) => new(scope =>
    {
        CelException? firstError = null;
        foreach (var entry in EvaluateItems(target, scope))
        {
            try
            {
                if (EvaluatePredicate(test, item, entry, scope) == decisive)
                {
                    return decisive;
                }
            }
            catch (CelException e)
            {
                firstError ??= e;
            }
        }

        if (firstError is not null)
        {
            throw firstError;
        }

        return !decisive;
    });

    private static bool EvaluatePredicate(CelNode test, string name, object? item, CelScope? scope)
    {
        if (test.Evaluate(new CelScope(name, item, scope)) is not bool value)
        {
            throw new CelException($"The test of '{name}' gives no boolean.");
        }

        return value;
    }

    /// <summary>The items that a macro iterates over: those of a list, or the keys of a map.</summary>
    private static IEnumerable<object?> EvaluateItems(CelNode target, CelScope? scope) => target.Evaluate(scope) switch
    {
        ValueMap map => map.Keys,
        IReadOnlyList<object?> list => list,
        var other => throw new CelException($"A value of the type {CelType.Of(other).Name} has no items."),
    };
}
