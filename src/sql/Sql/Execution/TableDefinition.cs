namespace Milena.Sql.Execution;

/// <summary>
/// What PostgreSQL's <c>CREATE TABLE</c> declares besides names and types. It is stored in the command topic.
/// </summary>
/// <param name="Columns">
/// In the order of the statement. A table without a primary key also has a generated key column, which is not listed.
/// </param>
/// <param name="TimeZone">The zone in which the checks and the literals of defaults are read.</param>
/// <param name="KeyName">The name of the primary key constraint; null for the default name.</param>
internal sealed record TableDefinition(
    IReadOnlyList<DeclaredColumn> Columns,
    IReadOnlyList<CheckConstraint> Checks,
    string TimeZone,
    string? KeyName = null);

/// <param name="Modifier">The number in <c>varchar(10)</c> or <c>timestamp(3)</c>.</param>
/// <param name="Default">An expression in PostgreSQL's dialect.</param>
/// <param name="Missing">
/// For an added column, a record with the value that it has in the records that were written before.
/// </param>
internal sealed record DeclaredColumn(
    string Name, int? Modifier = null, bool IsRequired = false, string? Default = null, string? Missing = null);

/// <param name="Condition">An expression in PostgreSQL's dialect.</param>
internal sealed record CheckConstraint(string Name, string Condition);
