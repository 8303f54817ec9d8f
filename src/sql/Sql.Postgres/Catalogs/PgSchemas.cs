using System.Text;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The built-in schemas, and parsing of object names that are given as strings.</summary>
internal static class PgSchemas
{
    public const string Catalog = "pg_catalog";
    public const string Information = "information_schema";
    public const string Public = "public";
    public const string Topics = "topics";

    /// <summary>Marks a name as the catalog spells it. No statement can contain this character.</summary>
    public const string Stored = "\0";

    public static IReadOnlyList<(long Oid, string Name, string? Comment)> All { get; } =
    [
        (11, Catalog, null),
        (2200, Public, "Streams and tables"),
        (13000, Information, null),
        (16385, Topics, "Topics, with columns that are guessed from their records"),
    ];

    /// <returns>0 if there is no such schema.</returns>
    public static long OidOf(string name) => All.FirstOrDefault(schema => schema.Name == name).Oid;

    /// <summary>
    /// Splits a qualified name or a list of names. Parts in double quotes keep their case, and the others fold to lower
    /// case.
    /// </summary>
    public static List<string> Split(string text, char separator)
    {
        var parts = new List<string>();
        var part = new StringBuilder();
        var isQuoted = false;
        for (var index = 0; index < text.Length; index++)
        {
            var character = text[index];
            var isEscapedQuote = isQuoted && text.AsSpan(index) is ['"', '"', ..];
            if (isEscapedQuote)
            {
                part.Append('"');
                index++;
            }
            else if (character == '"')
            {
                isQuoted = !isQuoted;
            }
            else if (isQuoted)
            {
                part.Append(character);
            }
            else if (character == separator)
            {
                parts.Add(part.ToString());
                part.Clear();
            }
            else if (!char.IsWhiteSpace(character))
            {
                part.Append(char.ToLowerInvariant(character));
            }
        }

        return [.. parts, part.ToString()];
    }
}
