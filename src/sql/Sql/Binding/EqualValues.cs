using System.Collections.Concurrent;
using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>
/// Gives equal values one form before they are grouped, for the types that have several: jsonb has 1.0 and 1.
/// </summary>
/// <remarks>
/// A pull query keeps the form that it meets first. A view must find a row again to remove it, so it takes the value's
/// key, which does not depend on the order of rows.
/// </remarks>
internal sealed class EqualValues(Binder binder, BindingScope scope)
{
    /// <returns>The same instance if the values of the type have only one form.</returns>
    public Expression Unify(Expression value, SqlType? type)
    {
        if (CreateUnifier(type) is not { } unify)
        {
            return value;
        }

        return new Computed("unified", [value], arguments => Apply(unify, arguments[0]));
    }

    /// <inheritdoc cref="Unify(Expression, SqlType?)"/>
    public Expression Unify(Expression value, Scope input)
    {
        var isPostgres = binder.Functions.Dialect.Rules.HasOwnFunctions;
        return isPostgres ? Unify(value, binder.Functions.CreateCompiler(input).Compile(value).Type) : value;
    }

    /// <summary>Unifies the values of each column across both sides, unless the operation compares no rows.</summary>
    public SetOperationNode Unify(SetOperationNode node)
    {
        var unifiers = node.Columns.Select(column => CreateUnifier(column.Type)).ToList();
        if (node.Operator == SetOperator.UnionAll || unifiers.TrueForAll(unify => unify is null))
        {
            return node;
        }

        return node with { First = UnifyOperand(node.First), Next = UnifyOperand(node.Next) };

        SetOperand UnifyOperand(SetOperand operand) => operand with
        {
            Casts = [.. operand.Casts.Zip(unifiers, (cast, unify) => unify is null ? cast : Apply(unify, cast))],
            UnifiesValues = true,
        };
    }

    private static Compiled Apply(Func<object, object?> unify, Compiled value) =>
        new(value.Type, row => value.Evaluate(row) is { } found ? unify(found) : null);

    private Func<object, object?>? CreateUnifier(SqlType? type)
    {
        var toKey = type is null ? null : binder.Functions.Dialect.FindKeyConversion(type);
        if (toKey is null || scope.IsMaintained)
        {
            return toKey;
        }

        var firstForms = new ConcurrentDictionary<object?[], object>(RowEqualityComparer.Instance);
        return value =>
        {
            object?[] key = [toKey(value)];
            if (firstForms.TryAdd(key, value))
            {
                binder.Run.Memory.Add(Sizes.Entry + Sizes.Of(key));
            }

            return firstForms[key];
        };
    }
}
