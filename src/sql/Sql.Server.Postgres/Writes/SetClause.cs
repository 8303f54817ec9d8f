using Milena.Sql.Parsing;
using Milena.Sql.Postgres;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>The assignments of UPDATE or DO UPDATE, resolved against their table.</summary>
internal sealed class SetClause
{
    private readonly RowEncoder _encoder;
    private readonly IReadOnlyList<Assignment> _assignments;
    private readonly int[] _columns;

    /// <exception cref="SqlException">A column is unknown, or set twice.</exception>
    public SetClause(RowEncoder encoder, IReadOnlyList<Assignment> assignments, PgContext context)
    {
        _encoder = encoder;
        _assignments = assignments;
        _columns = encoder.ResolveColumns([.. assignments.Select(assignment => assignment.Column)], allowsTime: false);
        Syntax.CheckSingleRow(assignments.Select(assignment => assignment.Value), "SET");
        Items = [.. assignments.Zip(_columns, CreateItem)];

        SelectItem CreateItem(Assignment assignment, int column)
        {
            var value = assignment.Value is DefaultValue ? new Literal(null) : assignment.Value;
            return Syntax.CreateItem(Syntax.Assign(value, encoder.GetColumnType(column), context));
        }
    }

    /// <summary>What a query selects for the assignments, one item for each.</summary>
    public IReadOnlyList<SelectItem> Items { get; }

    /// <param name="values">The results of <see cref="Items"/>.</param>
    public GivenRow Apply(object?[] earlier, object?[] values)
    {
        var given = _assignments.Zip(values, (assignment, value) => assignment.Value as DefaultValue ?? value);
        return _encoder.CreateRow(_columns, given.ToArray(), earlier);
    }
}
