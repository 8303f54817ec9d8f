namespace Milena.Sql.Parsing;

/// <param name="Id">Null for all, as in the next two.</param>
internal sealed record TerminateQuery(string? Id) : Statement;

internal sealed record PauseQuery(string? Id) : Statement;

internal sealed record ResumeQuery(string? Id) : Statement;

/// <summary>Holds for the statements of one session.</summary>
/// <param name="Value">Null for UNSET.</param>
internal sealed record SetProperty(string Name, string? Value) : Statement;

/// <summary>Holds for all sessions and all later queries.</summary>
internal sealed record AlterSystem(string Name, string Value) : Statement;

/// <param name="Value">Null for UNDEFINE.</param>
internal sealed record DefineVariable(string Name, string? Value) : Statement;
