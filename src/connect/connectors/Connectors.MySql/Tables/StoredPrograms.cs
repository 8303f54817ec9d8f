namespace Milena.Connectors.MySql;

/// <summary>
/// Determines which tables a statement may change through views, triggers and routines. This is needed when the binlog
/// has the statement instead of its rows.
/// </summary>
/// <remarks>
/// Every name in a program's body is assumed to be a changed table. The catalog hides triggers from users who lack the
/// TRIGGER privilege.
/// </remarks>
internal sealed class StoredPrograms(Session session)
{
    private const string Query = """
        SELECT 'trigger', EVENT_OBJECT_SCHEMA, EVENT_OBJECT_TABLE, ACTION_STATEMENT FROM information_schema.TRIGGERS
        UNION ALL SELECT 'view', TABLE_SCHEMA, TABLE_NAME, VIEW_DEFINITION FROM information_schema.VIEWS
        UNION ALL SELECT 'routine', ROUTINE_SCHEMA, ROUTINE_NAME, ROUTINE_DEFINITION FROM information_schema.ROUTINES
        """;

    private List<Program>? _programs;

    /// <summary>Clears the cache. Call this when a statement may have changed a view, trigger or routine.</summary>
    public void Invalidate() => _programs = null;

    /// <returns>
    /// A description of the first given table that the statement may change, or of an invoked program whose body the
    /// user cannot see. Null if there is neither.
    /// </returns>
    public async Task<string?> DescribeAffectedTableAsync(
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

    /// <param name="Name">The name of the view or routine. For a trigger, the name of its table.</param>
    private sealed record Program(string Kind, TableName Name, Statement? Body);
}
