using Milena.Sql.Postgres.Functions;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>Defines stubs for the PostgreSQL functions that AbsentFunctions.txt lists.</summary>
/// <remarks>
/// An unsupported function fails when it is called, not when the query is planned, because client tools refer to such
/// functions in branches that are never executed.
/// </remarks>
internal static class AbsentFunctions
{
    private const string Unsupported = "unsupported ";

    public static void AddTo(PgFunctions functions)
    {
        var section = "";
        foreach (var entry in DefinitionFile.ReadEntries("AbsentFunctions.txt"))
        {
            if (entry[0] == '[')
            {
                section = entry[1..^1];
            }
            else
            {
                var name = entry[..entry.IndexOf('(', StringComparison.Ordinal)];
                functions.Define(entry, CreateStubBody(section, name));
            }
        }
    }

    private static Func<PgCall, object?[], object?> CreateStubBody(string section, string name) => section switch
    {
        "null" => (_, _) => null,
        "false" => (_, _) => false,
        "void" => (_, _) => "",
        _ => (_, _) => throw SqlError.Of(
            SqlError.FeatureNotSupported, $"{name} is not supported: {section[Unsupported.Length..]}"),
    };
}
