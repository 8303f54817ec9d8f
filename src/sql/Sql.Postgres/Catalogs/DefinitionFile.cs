namespace Milena.Sql.Postgres.Catalogs;

/// <summary>Reads the embedded lists of system tables and functions.</summary>
internal static class DefinitionFile
{
    /// <summary>Reads one entry per line and skips comments. An indented line continues the previous entry.</summary>
    public static IEnumerable<string> ReadEntries(string file)
    {
        using var text = new StreamReader(typeof(DefinitionFile).Assembly.GetManifestResourceStream(file)!);
        return text.ReadToEnd().ReplaceLineEndings("\n").Replace("\n ", " ", StringComparison.Ordinal)
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(entry => entry[0] != '#');
    }

    public static SqlType ParseType(string name)
    {
        if (name.EndsWith("[]", StringComparison.Ordinal))
        {
            return new ArrayType(ParseType(name[..^2]));
        }

        return PgTypes.Find(name) ?? throw new InvalidOperationException($"There is no type {name}.");
    }
}
