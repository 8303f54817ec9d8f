namespace Milena.Sql.Parsing;

/// <param name="Id">Null for all queries. The same holds for PAUSE and RESUME.</param>
internal sealed record TerminateQuery(string? Id) : Statement;

internal sealed record PauseQuery(string? Id) : Statement;

internal sealed record ResumeQuery(string? Id) : Statement
{
    /// <summary>Null for a plain RESUME.</summary>
    public RecoveryChoice? Choice { get; init; }
}

/// <summary>How a query continues whose state does not fit its topics.</summary>
internal enum RecoveryChoice
{
    Rebuild,
    KeepState,
}

/// <summary>SET and UNSET, which apply to the statements of one session.</summary>
/// <param name="Value">Null for UNSET.</param>
internal sealed record SetProperty(string Name, string? Value) : Statement;

/// <summary>ALTER SYSTEM, which applies to all sessions and all later queries.</summary>
internal sealed record AlterSystem(string Name, string Value) : Statement;

/// <param name="Value">Null for UNDEFINE.</param>
internal sealed record DefineVariable(string Name, string? Value) : Statement;
