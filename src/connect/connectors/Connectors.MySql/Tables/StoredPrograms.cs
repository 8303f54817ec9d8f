namespace Milena.Connectors.MySql;

/// <summary>
/// Follows a statement that was logged in place of its rows through the server's views, triggers and routines.
/// </summary>
/// <remarks>
/// Any name in a definition counts as a table that is changed. The catalog hides triggers from users without the right
/// TRIGGER.
/// </remarks>
internal sealed class StoredPrograms(Session session)
{
    private const string Query = """
        SELECT 'trigger', EVENT_OBJECT_SCHEMA, EVENT_OBJECT_TABLE, ACTION_STATEMENT FROM information_schema.TRIGGERS
        UNION ALL SELECT 'view', TABLE_SCHEMA, TABLE_NAME, VIEW_DEFINITION FROM information_schema.VIEWS
        UNION ALL SELECT 'routine', ROUTINE_SCHEMA, ROUTINE_NAME, ROUTINE_DEFINITION FROM information_schema.ROUTINES
        """;

    private List<Program>? _programs;

    /// <summary>Call it when a statement may have changed a definition.</summary>
    public void Invalidate() => _programs = null;

    /// <returns>
    /// What the statement reaches: one of the tables, or a definition that the user may not see. Null if it reaches
    /// neither.
    /// </returns>
    public async Task<string?> FindReachedAsync(
        Statement statement, IReadOnlyCollection<TableName> tables, CancellationToken cancellation)
    {
        if (tables.Where(statement.Touches).ToList() is [var direct, ..])
        {
            return direct.ToString();
        }

        _programs ??= await LoadProgramsAsync(cancellation);
        var reached = _programs.FindAll(program => IsInvokedBy(program, statement));
        for (var i = 0; i < reached.Count; i++)
        {
            var (kind, name, body) = reached[i];
            var path = kind == "trigger" ? $"a trigger of {name}" : $"the {kind} {name}";
            if (body is null)
            {
                return $"{path}, whose definition the user may not see,";
            }

            if (tables.Where(body.Mentions).ToList() is [var table, ..])
            {
                return $"{table}, through {path},";
            }

            reached.AddRange([.. _programs.Where(program => body.Mentions(program.Name)).Except(reached)]);
        }

        return null;
    }

    private static bool IsInvokedBy(Program program, Statement statement) =>
        program.Kind == "routine" ? statement.Mentions(program.Name) : statement.Touches(program.Name);

    private async Task<List<Program>> LoadProgramsAsync(CancellationToken cancellation)
    {
        var programs = new List<Program>();
        foreach (var row in await session.QueryAsync(Query, cancellation))
        {
            var name = new TableName(Database: row[1]!, Name: row[2]!);
            if (name.Database is "sys" or "mysql")
            {
                continue;
            }

            var definition = row[3];
            var body = string.IsNullOrEmpty(definition) ? null : new Statement(definition, name.Database);
            programs.Add(new Program(Kind: row[0]!, name, body));
        }

        return programs;
    }

    /// <param name="Name">For a trigger, that of its table.</param>
    private sealed record Program(string Kind, TableName Name, Statement? Body);
}
