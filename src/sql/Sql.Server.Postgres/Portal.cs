using Milena.Sql.Postgres;
using Milena.Sql.Server.Running;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// A prepared statement with its parameter types and result columns. Every Bind plans and authorizes the statement
/// again.
/// </summary>
/// <param name="Columns">Null for a statement without rows.</param>
/// <param name="Length">The length of the statement's text, which counts toward the session's limit.</param>
internal sealed record Prepared(
    PgStatement Statement, IReadOnlyList<SqlType> Types, IReadOnlyList<ResultColumn>? Columns, int Length)
{
    /// <summary>The memory reservation for the statement's text and syntax tree.</summary>
    public IDisposable? Memory { get; init; }
}

/// <summary>The parameters of a statement.</summary>
/// <param name="Types">The declared parameter types. Null or missing entries are inferred.</param>
/// <param name="Values">The bound values; null if the statement is being described rather than executed.</param>
internal sealed record Arguments(IReadOnlyList<SqlType?> Types, IReadOnlyList<object?>? Values)
{
    public static Arguments None { get; } = new([], []);

    public PgParameters Create() => new(Types, Values);
}

/// <summary>A statement with bound parameter values, created by Bind or DECLARE.</summary>
/// <param name="rows">
/// The statement's result or, for FETCH, the cursor to fetch from; null if the statement returns no rows.
/// </param>
/// <param name="formats">
/// The result format codes (0 is text, 1 is binary): one per column, or a single code for all columns. An empty list
/// means text.
/// </param>
internal sealed class Portal(PgStatement statement, Arguments arguments, Cursor? rows, IReadOnlyList<ushort> formats)
    : IAsyncDisposable
{
    public const ushort BinaryFormat = 1;

    public PgStatement Statement => statement;

    public Arguments Arguments => arguments;

    public Cursor? Rows => rows;

    public IReadOnlyList<ushort> Formats => formats;

    /// <summary>The number of rows that the portal may still send.</summary>
    public long Remaining { get; set; } = (statement as PgStatement.Fetch)?.Count ?? long.MaxValue;

    /// <summary>Whether a statement without rows has run. It must not run twice.</summary>
    public bool IsDone { get; set; }

    /// <summary>Whether the cursor was declared WITH HOLD.</summary>
    public bool IsHeld { get; init; }

    /// <summary>Whether this is a WITH HOLD cursor whose transaction has committed, so that it stays open.</summary>
    public bool IsCommitted { get; set; }

    /// <summary>How much of the transaction's write log the portal may read.</summary>
    public long WrittenLength { get; set; }

    /// <summary>The memory reservation for the portal's syntax tree and parameters.</summary>
    public IDisposable? Memory { get; set; }

    public static bool IsBinary(IReadOnlyList<ushort> formats, int index) => formats.Count switch
    {
        0 => false,
        1 => formats[0] == BinaryFormat,
        _ => formats[index] == BinaryFormat,
    };

    public ValueTask DisposeAsync()
    {
        Memory?.Dispose();
        // FETCH only borrows the rows of a cursor.
        if (rows is null || statement is PgStatement.Fetch)
        {
            return ValueTask.CompletedTask;
        }

        return rows.DisposeAsync();
    }
}
