namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>An INSERT, UPDATE or DELETE whose names are resolved.</summary>
internal interface IRowStatement
{
    /// <summary>Checks the statement, and infers the types of its parameters.</summary>
    /// <returns>The sources that RETURNING can name.</returns>
    Task<IReadOnlyList<NamedColumns>> DescribeAsync();

    /// <summary>Adds the statement's records to the transaction.</summary>
    Task RunAsync(AffectedRows affected);
}

/// <summary>Counts the rows that a statement has written or deleted, and keeps them for RETURNING.</summary>
internal sealed class AffectedRows(bool keepsRows)
{
    /// <summary>The statement's budget, which outlasts those of single rows and batches.</summary>
    private readonly StatementBudget? _budget = StatementBudget.Current;

    public bool KeepsRows => keepsRows;

    public long Count { get; private set; }

    public List<object?[]> Rows { get; } = [];

    public void Add(object?[] row)
    {
        Count++;
        if (keepsRows)
        {
            _budget?.Add(Sizes.Of(row));
            Rows.Add(row);
        }
    }
}
