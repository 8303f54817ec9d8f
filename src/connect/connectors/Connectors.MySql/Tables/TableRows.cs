using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>Queries a table's rows, formatting the values exactly like those decoded from the binlog.</summary>
internal static class TableRows
{
    /// <summary>Starts a transaction that sees one state of all tables.</summary>
    public const string BeginSnapshotSql = "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY";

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
        // The server would round a FLOAT to six digits, and a DOUBLE(M,D) to D decimals. Multiplying by 1e0 makes it
        // return the full precision.
        (ColumnKind.Float or ColumnKind.Double, var name) => $"{name} * 1e0",
        // The binlog stores a YEAR(2) with its century, so select the full year. YEAR() returns 1900 for the zero year.
        (ColumnKind.Year, var name) when column.Length == 2 => $"IF(YEAR({name}) = 1900, 0, YEAR({name}))",
        // Adding 0 removes ZEROFILL's leading zeros. This matters because snapshot and binlog keys are compared as
        // strings.
        (var kind, var name) when column.IsUnsigned || kind == ColumnKind.Year => $"{name} + 0",
        (_, var name) => name,
    };
}
