using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>A value that a subquery reads from an outer query.</summary>
/// <param name="Index">Its position in the arguments of <paramref name="Columns"/>.</param>
/// <param name="Argument">The expression that supplies it in the enclosing query.</param>
internal sealed record OuterValue(OuterColumns Columns, int Index, Expression Argument, SqlType Type)
    : Computed($"outer {ExpressionText.Of(Argument)}", [], _ => new Compiled(Type, _ => Columns.Values[Index]))
{
    /// <summary>The column or aggregate, as the query that has it would write it.</summary>
    public string Name => Argument is OuterValue outer ? outer.Name : ExpressionText.Of(Argument);
}

/// <summary>
/// The columns of the outer query that a correlated subquery uses. Their values change with each evaluation.
/// </summary>
/// <param name="parent">The outer columns of the enclosing query, if that query is itself a subquery.</param>
internal sealed class OuterColumns(Scope scope, OuterColumns? parent)
{
    private readonly List<OuterValue> _parameters = [];

    /// <summary>The expressions that the outer query must supply.</summary>
    public IReadOnlyList<Expression> Arguments => _parameters.ConvertAll(entry => entry.Argument);

    /// <summary>Whether the subquery has to run more than once.</summary>
    public bool IsUsed => _parameters.Count > 0 || ReadsChangingRows;

    /// <summary>
    /// Whether the subquery reads a named query whose rows change, so that equal arguments may give other results.
    /// </summary>
    public bool ReadsChangingRows { get; private set; }

    /// <summary>
    /// The number of references to outer columns so far. A part that is bound without increasing it does not depend on
    /// the outer query.
    /// </summary>
    public int ReferenceCount { get; private set; }

    /// <summary>The values of <see cref="Arguments"/> for the current outer row.</summary>
    public object?[] Values { get; set; } = [];

    /// <returns>Null where there is no such column.</returns>
    public OuterValue? Find(ColumnReference reference)
    {
        if (scope.TryFind(reference) is { } column)
        {
            return GetOrAddParameter(column.ToReference(), column.Type);
        }

        if (parent?.Find(reference) is not { } outer)
        {
            return null;
        }

        return GetOrAddParameter(outer, outer.Type);
    }

    public bool HasColumn(ColumnReference reference) =>
        scope.HasColumn(reference) || parent?.HasColumn(reference) is true;

    /// <summary>
    /// Hands an aggregate of outer columns to the innermost query that has one of them. That query computes it, and the
    /// subquery reads the result like a column.
    /// </summary>
    /// <param name="findType">Gives the type of an aggregate over some columns.</param>
    public OuterValue AddAggregate(Call call, Func<Call, Scope, SqlType> findType)
    {
        if (!Names.GetColumnReferences(call).Exists(scope.HasColumn))
        {
            var outer = parent!.AddAggregate(call, findType);
            return GetOrAddParameter(outer, outer.Type);
        }

        var resolved = call.ReplaceColumns(
            part => part is ColumnReference column && !scope.HasColumn(column) ? parent!.Find(column) : null);
        return GetOrAddParameter(resolved, findType((Call)resolved, scope));
    }

    /// <param name="definingScope">
    /// The outer columns of the query whose WITH defines the rows. That query and the enclosing ones are not affected.
    /// </param>
    public void MarkRowsChanging(OuterColumns? definingScope)
    {
        ReferenceCount++;
        if (this != definingScope)
        {
            ReadsChangingRows = true;
            parent?.MarkRowsChanging(definingScope);
        }
    }

    private OuterValue GetOrAddParameter(Expression argument, SqlType type)
    {
        ReferenceCount++;
        var value = new OuterValue(this, _parameters.Count, argument, type);
        if (_parameters.Find(parameter => parameter.Text == value.Text) is { } known)
        {
            return known;
        }

        _parameters.Add(value);
        return value;
    }
}
