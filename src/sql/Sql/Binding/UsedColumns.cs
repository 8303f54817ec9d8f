using Milena.Sql.Parsing;

namespace Milena.Sql.Binding;

/// <summary>Collects the columns that one SELECT names. A scan does not decode the others.</summary>
internal sealed class UsedColumns
{
    private readonly HashSet<string> _names = [];

    public IReadOnlySet<string> Names => _names;

    public void AddColumnsOf(IEnumerable<Expression> expressions)
    {
        var columns = expressions.SelectMany(expression => expression.All).OfType<ColumnReference>();
        _names.UnionWith(columns.Select(column => column.Name));
    }
}
