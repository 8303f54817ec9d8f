using Npgsql;

namespace Milena.Connectors.Postgres;

/// <summary>A type of the database.</summary>
/// <param name="Element">The element type of an array; 0 for other types.</param>
/// <param name="Base">The base type of a domain; 0 for other types.</param>
/// <param name="BaseModifier">The length or precision that the domain gives to its base.</param>
/// <param name="Labels">The labels of an enumeration.</param>
internal sealed record DatabaseType(
    string Name, uint Element, uint Base, int BaseModifier, IReadOnlyList<string> Labels);

/// <summary>The types by their OIDs, which differ between databases except for built-in types.</summary>
internal static class TypeCatalog
{
    private const string Query = """
        SELECT t.oid, t.typname::text, CASE WHEN t.typcategory = 'A' AND t.typname NOT IN ('int2vector', 'oidvector') THEN t.typelem ELSE 0::oid END, t.typbasetype, t.typtypmod,
          ARRAY(SELECT e.enumlabel::text FROM pg_catalog.pg_enum e WHERE e.enumtypid = t.oid ORDER BY e.enumsortorder)
        FROM pg_catalog.pg_type t
        """;

    public static async Task<IReadOnlyDictionary<uint, DatabaseType>> LoadAsync(
        NpgsqlConnection connection, CancellationToken cancellation)
    {
        var types = new Dictionary<uint, DatabaseType>();
        await using var command = new NpgsqlCommand(Query, connection);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        while (await reader.ReadAsync(cancellation))
        {
            types[reader.GetFieldValue<uint>(0)] = new DatabaseType(
                Name: reader.GetString(1),
                Element: reader.GetFieldValue<uint>(2),
                Base: reader.GetFieldValue<uint>(3),
                BaseModifier: reader.GetInt32(4),
                Labels: reader.GetFieldValue<string[]>(5));
        }

        return types;
    }
}
