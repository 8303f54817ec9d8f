using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Commands;

/// <summary>
/// Identifies a statement by what it does, as ksqlDB does. The id is the key of the statement's record and the path of
/// its status.
/// </summary>
internal static class CommandId
{
    /// <returns>Null for a statement that is not written to the topic.</returns>
    public static string? Of(Statement statement) => statement switch
    {
        CreateSource create => Of(create.IsTable, $"`{create.Name}`", "create"),
        CreateAs create => Of(create.IsTable, $"`{create.Name}`", "create"),
        CreateView create => Of(create.IsTable ?? true, $"`{create.Name}`", "create"),
        InsertInto insert => Of(isTable: false, $"`{insert.Name}`", "create"),
        DropSource drop => Of(drop.IsTable, drop.Name, "drop"),
        AlterSource alter => Of(alter.IsTable, alter.Name, "alter"),
        CreateType create => $"type/{create.Name}/create",
        DropType drop => $"type/{drop.Name}/drop",
        AlterSystem => $"cluster/{Guid.NewGuid()}/alter",
        PauseQuery pause => $"pause/{pause.Id ?? "ALL"}/execute",
        ResumeQuery resume => $"resume/{resume.Id ?? "ALL"}/execute",
        TerminateQuery terminate => $"terminate/{terminate.Id ?? "ALL"}/execute",
        _ => null,
    };

    private static string Of(bool isTable, string name, string action) =>
        $"{(isTable ? "table" : "stream")}/{name}/{action}";
}
