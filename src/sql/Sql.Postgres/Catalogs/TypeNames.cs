namespace Milena.Sql.Postgres.Catalogs;

/// <summary>Finds the type that a text names, as in <c>'character varying(10)[]'::regtype</c>.</summary>
internal static class TypeNames
{
    /// <returns>Null if there is no such type.</returns>
    public static PgTypeEntry? Find(string text)
    {
        text = text.Trim();
        if (text.EndsWith("[]", StringComparison.Ordinal))
        {
            var item = Find(text[..^2]);
            return item is null || item.IsArray ? item : PgOids.Find(item.ArrayOid);
        }

        // Remove a type modifier such as "(10)".
        var open = text.IndexOf('(', StringComparison.Ordinal);
        var close = text.IndexOf(')', StringComparison.Ordinal);
        if (open > 0 && close > open)
        {
            text = text[..open].TrimEnd() + text[(close + 1)..];
        }

        var byDisplayName = PgOids.All.FirstOrDefault(
            type => type.Shown.Equals(text, StringComparison.OrdinalIgnoreCase));
        if (byDisplayName is not null)
        {
            return byDisplayName;
        }

        // Without quotes, char means character(n), not the one-byte type "char".
        if (text.Equals("char", StringComparison.OrdinalIgnoreCase))
        {
            return PgOids.Find("bpchar");
        }

        var name = PgSchemas.Split(text, '.')[^1];
        if (PgOids.Find(name) is { } byCatalogName)
        {
            return byCatalogName;
        }

        return PgTypes.Find(name) is { } byAlias ? PgOids.Of(byAlias) : null;
    }
}
