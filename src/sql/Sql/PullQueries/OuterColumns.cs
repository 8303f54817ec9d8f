using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <summary>The columns around a sub-query, as far as it names some. They have other values each time that it is asked.</summary>
/// <param name="further">Those around the query that this one is within.</param>
internal sealed class OuterColumns(Scope scope, OuterColumns? further)
{
    private readonly List<(string Text, Expression Argument, SqlType Type)> _used = [];

    /// <summary>What the query around has to give.</summary>
    public IReadOnlyList<Expression> Arguments => _used.ConvertAll(one => one.Argument);

    public bool IsUsed => _used.Count > 0;

    /// <summary>How often a column was found: what is planned while this stays the same does not depend on any.</summary>
    public int Uses { get; private set; }

    public object?[] Values { get; set; } = [];

    /// <returns>Null where there is no such column.</returns>
    public Computed? Find(ColumnReference reference)
    {
        if (scope.TryFind(reference) is { } column)
        {
            return Parameter(new ColumnReference(column.Source, column.Name), column.Type);
        }

        return further?.Find(reference) is { } outer ? Parameter(outer, outer.Compile([]).Type!) : null;
    }

    private Computed Parameter(Expression argument, SqlType type)
    {
        Uses++;
        var text = ExpressionText.Of(argument);
        var index = _used.FindIndex(one => one.Text == text);
        if (index < 0)
        {
            index = _used.Count;
            _used.Add((text, argument, type));
        }

        return new Computed($"outer {text}", [], _ => new Compiled(type, _ => Values[index]));
    }
}
