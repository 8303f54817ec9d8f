using System.Text;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The four schemas, and the syntax of names in texts.</summary>
internal static class PgSchemas
{
    public const string Catalog = "pg_catalog";
    public const string Information = "information_schema";
    public const string Public = "public";
    public const string Topics = "topics";

    public static IReadOnlyList<(long Oid, string Name, string? Comment)> All { get; } =
    [
        (11, Catalog, null),
        (2200, Public, "Streams and tables"),
        (13000, Information, null),
        (16385, Topics, "Topics, with columns that are guessed from their records"),
    ];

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
        for (var at = 0; at < text.Length; at++)
        {
            var next = text[at];
            var isEscapedQuote = isQuoted && text.AsSpan(at) is ['"', '"', ..];
            if (isEscapedQuote)
            {
                part.Append('"');
                at++;
            }
            else if (next == '"')
            {
                isQuoted = !isQuoted;
            }
            else if (isQuoted)
            {
                part.Append(next);
            }
            else if (next == separator)
            {
                parts.Add(part.ToString());
                part.Clear();
            }
            else if (!char.IsWhiteSpace(next))
            {
                part.Append(char.ToLowerInvariant(next));
            }
        }

        return [.. parts, part.ToString()];
    }
}
