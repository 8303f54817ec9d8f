using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Postgres;

/// <summary>A parsed statement from a PostgreSQL client.</summary>
internal closed record PgStatement
{
    /// <summary>
    /// The statement's text, truncated if long. It is shown by <c>current_query()</c> and the catalog.
    /// </summary>
    public string Sql { get; init; } = "";

    /// <summary>An empty query string.</summary>
    public sealed record Empty : PgStatement;

    /// <summary>A statement that is accepted but has no effect, such as <c>UNLISTEN *</c>.</summary>
    public sealed record Nothing(string Tag) : PgStatement;

    /// <summary>A query without EMIT, which returns a finite result.</summary>
    public sealed record Pull(Select Select) : PgStatement;

    /// <summary>A query with EMIT, in either dialect.</summary>
    public sealed record Push(string Text) : PgStatement;

    /// <summary>A statement in ksqlDB's dialect that changes streams, tables or queries.</summary>
    public sealed record Define(string Text, string Tag) : PgStatement;

    public sealed record Copy(PgStatement Query, CopyFormat Format) : PgStatement;

    /// <param name="Values">The settings to change. A null value restores the session's default.</param>
    public sealed record SetValues(
        IReadOnlyList<(string Name, string? Value)> Values, bool IsLocal, string Tag = "SET") : PgStatement;

    public sealed record ResetAll : PgStatement;

    /// <param name="Name">The setting; null for SHOW ALL.</param>
    public sealed record Show(string? Name) : PgStatement;

    public sealed record DiscardAll : PgStatement;

    /// <param name="Modes">The transaction modes, such as READ ONLY, expressed as local settings.</param>
    public sealed record Begin(SetValues Modes) : PgStatement;

    /// <summary>COMMIT or ROLLBACK.</summary>
    public sealed record Finish(bool Commits) : PgStatement
    {
        /// <summary>AND CHAIN: another transaction begins at once, with the same modes.</summary>
        public bool Chains { get; init; }
    }

    /// <param name="Tables">
    /// One query per table. Planning the query verifies that the table exists and that the user may read it.
    /// </param>
    public sealed record LockTables(IReadOnlyList<Pull> Tables) : PgStatement;

    public sealed record Savepoint(string Name) : PgStatement;

    public sealed record Release(string Name) : PgStatement;

    public sealed record RollbackTo(string Name) : PgStatement;

    public sealed record Declare(string Name, PgStatement Query, bool IsBinary, bool IsHeld) : PgStatement;

    /// <param name="Count">The number of rows; null for ALL.</param>
    /// <param name="Skips">True for MOVE.</param>
    /// <param name="Timeout">How long to wait for the rows of a push query; null for no limit.</param>
    public sealed record Fetch(string Name, long? Count, bool Skips, TimeSpan? Timeout) : PgStatement;

    /// <param name="Name">The cursor; null for CLOSE ALL.</param>
    public sealed record Close(string? Name) : PgStatement;

    public sealed record Prepare(string Name, IReadOnlyList<Types.SqlType> Types, PgStatement Statement, int Length)
        : PgStatement;

    public sealed record Execute(string Name, IReadOnlyList<Expression> Values) : PgStatement;

    /// <param name="Name">The prepared statement; null for DEALLOCATE ALL.</param>
    public sealed record Deallocate(string? Name) : PgStatement;
}
