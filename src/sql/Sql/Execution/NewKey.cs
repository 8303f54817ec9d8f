using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>The key that PARTITION BY gives to rows.</summary>
internal sealed class NewKey
{
    private readonly Input _input;
    private readonly List<(Expression Value, ScopeColumn Column)> _parts = [];

    /// <exception cref="SqlException">An expression is invalid for these rows.</exception>
    public NewKey(IReadOnlyList<Expression> expressions, Input input, FunctionCatalog functions)
    {
        _input = input;
        if (expressions.Count > 1 && expressions.Any(expression => expression is Literal { Value: null }))
        {
            throw new SqlException(
                "PARTITION BY NULL removes the key, so NULL cannot be one of several expressions. Use it alone, or leave it out.");
        }

        var compiler = new ExpressionCompiler(input.Scope, functions);
        var usedNames = input.Scope.Columns.Select(column => column.Name).ToHashSet();
        var nextNumber = 0;
        foreach (var expression in expressions.Where(expression => expression is not Literal { Value: null }))
        {
            var type = compiler.Compile(expression).Type
                ?? throw new SqlException($"PARTITION BY needs a type, and {ExpressionText.Of(expression)} has none.");
            var column = expression switch
            {
                ColumnReference reference => input.Scope.TryFind(reference)!,
                _ => new ScopeColumn(null, Projection.GenerateName(expression, usedNames, ref nextNumber), type),
            };
            _parts.Add((expression, column));
        }
    }

    /// <summary>The columns that <c>SELECT *</c> expands to, with the key columns first.</summary>
    public IReadOnlyList<ScopeColumn> Selectable
    {
        get
        {
            var keys = _parts.ConvertAll(part => part.Column);
            // Without a join, a star does not include pseudocolumns such as ROWTIME.
            return
            [
                .. keys,
                .. _input.SelectableWithoutKey.Except(keys)
                    .Where(column => _input is JoinedInput || !QueryRules.IsPseudocolumn(column.Name))
            ];
        }
    }

    /// <summary>The expressions that the query must select.</summary>
    public IReadOnlyList<IReadOnlyList<Expression>> RequiredExpressions =>
        _parts.ConvertAll(part => new[] { part.Value });

    /// <summary>
    /// <c>SELECT *</c> refers to computed key parts by generated column names. Replaces those names with the key
    /// expressions.
    /// </summary>
    public List<ResultItem> Resolve(List<ResultItem> items) => items.ConvertAll(ResolveItem);

    /// <summary>
    /// Compiles the function that computes the new key. A record without a value has only its old key, so key parts
    /// that need other columns are null.
    /// </summary>
    public Func<SqlKey?, object?[]?, SqlKey?> Compile(FunctionCatalog functions)
    {
        var compiler = new ExpressionCompiler(_input.Scope, functions);
        var oldKeyColumns = _input.Keys.Select(names => _input.Scope.Find(names[0])).ToList();
        var parts = _parts.ConvertAll(part => compiler.Compile(part.Value));
        var partsFromOldKey = _parts.ConvertAll(part =>
        {
            var columns = part.Value.All.OfType<ColumnReference>().Select(_input.Scope.Find);
            var readsOnlyOldKey = columns.All(oldKeyColumns.Contains);
            return readsOnlyOldKey ? compiler.Compile(part.Value) : new Compiled(SqlType.String, _ => null);
        });
        return (key, row) =>
        {
            if (row is not null)
            {
                return Planner.EvaluateKey(parts, row);
            }

            var keyOnlyRow = new object?[_input.Scope.Columns.Count];
            for (var i = 0; i < oldKeyColumns.Count; i++)
            {
                keyOnlyRow[oldKeyColumns[i]] = key?.Values[i];
            }

            return Planner.EvaluateKey(partsFromOldKey, keyOnlyRow);
        };
    }

    private ResultItem ResolveItem(ResultItem item)
    {
        if (item.Value is not ColumnReference { Source: null } reference)
        {
            return item;
        }

        foreach (var (value, column) in _parts)
        {
            if (value is not ColumnReference && column.Name == reference.Name)
            {
                return item with { Value = value };
            }
        }

        return item;
    }
}
