using Milena.Sql.Postgres.Functions;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>Defines the functions of AbsentFunctions.txt.</summary>
/// <remarks>
/// An unsupported one fails when it is called, not when it is planned, because tools name it in branches that they
/// never take.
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
