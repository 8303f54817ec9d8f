using Milena.Sql.Postgres;
using Milena.Sql.Server.Running;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// A statement whose parameters and columns are known. Each Bind plans it and checks its rights again.
/// </summary>
/// <param name="Columns">Null for a statement without rows.</param>
/// <param name="Length">Of its text.</param>
internal sealed record Prepared(
    PgStatement Statement, IReadOnlyList<SqlType> Types, IReadOnlyList<ResultColumn>? Columns, int Length)
{
    /// <summary>Keeps the memory of its text and syntax tree reserved.</summary>
    public IDisposable? Memory { get; init; }
}

/// <summary>The parameters of a statement.</summary>
/// <param name="Types">Null items, and missing ones, are inferred.</param>
/// <param name="Values">Null while the statement is only described.</param>
internal sealed record Arguments(IReadOnlyList<SqlType?> Types, IReadOnlyList<object?>? Values)
{
    public static Arguments None { get; } = new([], []);

    public PgParameters Create() => new(Types, Values);
}

/// <summary>A statement with the values of its parameters, as Bind or DECLARE makes it.</summary>
/// <param name="rows">Its own rows, or for FETCH those of the cursor; null for a statement without rows.</param>
/// <param name="formats">0 for text and 1 for binary: one for each column, one for all, or none for text.</param>
internal sealed class Portal(PgStatement statement, Arguments arguments, Cursor? rows, IReadOnlyList<ushort> formats)
    : IAsyncDisposable
{
    public const ushort BinaryFormat = 1;

    public PgStatement Statement => statement;

    public Arguments Arguments => arguments;

    public Cursor? Rows => rows;

    public IReadOnlyList<ushort> Formats => formats;

    /// <summary>How many rows it may still send.</summary>
    public long Remaining { get; set; } = (statement as PgStatement.Fetch)?.Count ?? long.MaxValue;

    /// <summary>Whether a statement without rows has run. It must not run twice.</summary>
    public bool IsDone { get; set; }

    /// <summary>Declared WITH HOLD.</summary>
    public bool IsHeld { get; init; }

    /// <summary>Whether it is held, and its transaction has committed.</summary>
    public bool IsCommitted { get; set; }

    /// <summary>Keeps the memory of its syntax tree and parameters reserved.</summary>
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
