using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>Queries the rows of a table, with the values that the log would give.</summary>
internal static class TableRows
{
    /// <summary>Starts a transaction that sees one state of all tables.</summary>
    public const string Begin = "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY";

    public static async Task PrepareAsync(Session session, ServerState state, CancellationToken cancellation)
    {
        await session.QueryAsync("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", cancellation);
        // A limit that is set for applications would abort every long snapshot.
        var removeTimeLimit = state.IsMariaDb ? "SET max_statement_time = 0" : "SET max_execution_time = 0";
        await session.QueryAsync(removeTimeLimit, cancellation);
    }

    /// <param name="clauses">What follows the table's name in the query.</param>
    public static IAsyncEnumerable<SnapshotRow> ReadAsync(
        Session session,
        CapturedTable table,
        IReadOnlyList<Column> columns,
        string clauses,
        CancellationToken cancellation)
    {
        var name = new TableName(table.SchemaName, table.Name);
        var query = $"SELECT {string.Join(", ", columns.Select(BuildSelectExpression))} FROM {name.Quoted} {clauses}";
        return session.ReadAsync(query, DecodeValue, cancellation).Select(values => new SnapshotRow(table, values));

        string DecodeValue(int index, ReadOnlyMemory<byte> bytes) =>
            columns[index].IsBytes ? Convert.ToHexString(bytes.Span) : Encoding.UTF8.GetString(bytes.Span);
    }

    private static string BuildSelectExpression(Column column) => (column.Kind, Session.Quote(column.Name)) switch
    {
        // The server would round a FLOAT to six digits, and a DOUBLE(M,D) to D. It writes the result of a product in
        // full.
        (ColumnKind.Float or ColumnKind.Double, var name) => $"{name} * 1e0",
        // A YEAR(2) has its century in the log. The function gives 1900 for the year 0.
        (ColumnKind.Year, var name) when column.Length == 2 => $"IF(YEAR({name}) = 1900, 0, YEAR({name}))",
        // A sum has no zeros in front, as ZEROFILL would add. Keys of chunks and of changes are compared as texts.
        (var kind, var name) when column.IsUnsigned || kind == ColumnKind.Year => $"{name} + 0",
        (_, var name) => name,
    };
}
