namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The functions has_…_privilege. SELECT is the right to read a topic, and INSERT the right to write it.</summary>
internal static class Privileges
{
    private const string GrantOption = " WITH GRANT OPTION";

    /// <param name="define">Takes a signature and a body.</param>
    public static void AddTo(Action<string, Func<PgCatalog, object?[], object?>> define)
    {
        // Each function may name a role first, and takes the role and the object by name or by OID.
        void Add(string name, string columns, Func<PgCatalog, object, string, bool?> holds)
        {
            foreach (var objectType in new[] { "text", "oid" })
            {
                define($"has_{name}_privilege({objectType}, {columns}text) bool", (catalog, args) =>
                    HoldsAny(args[^1]!, text => holds(catalog, args[0]!, text)));
                foreach (var role in new[] { "name", "oid" })
                {
                    define($"has_{name}_privilege({role}, {objectType}, {columns}text) bool", (catalog, args) =>
                        IsUser(catalog, args[0]!) ? HoldsAny(args[^1]!, text => holds(catalog, args[1]!, text)) : null);
                }
            }
        }

        Add("table", "", OnRelation);
        Add("any_column", "", OnRelation);
        Add("column", "text, ", OnRelation);
        Add("column", "int2, ", OnRelation);
        Add("schema", "", (catalog, schema, privilege) =>
            PgSchemas.All.Any(entry => schema.Equals(entry.Name) || schema.Equals(entry.Oid)) ? privilege == "USAGE"
            : schema is string name ? throw SqlError.Of("3F000", $"schema \"{name}\" does not exist")
            : null);
        Add("database", "", (_, _, privilege) => privilege == "CONNECT");
        Add("type", "", (_, _, privilege) => privilege == "USAGE");
        Add("function", "", (_, _, privilege) => privilege == "EXECUTE");
        Add("language", "", (_, _, privilege) => privilege == "USAGE");
        Add("parameter", "", (catalog, name, privilege) =>
            privilege == "SET" && name is string setting && catalog.Session.Describe(setting) is not { IsFixed: true });
        Array.ForEach(["sequence", "server", "foreign_data_wrapper"], kind => Add(kind, "", (_, _, _) => null));
        Add("tablespace", "", (_, _, _) => false);
        foreach (var role in new[] { "name", "oid" })
        {
            define($"pg_has_role({role}, text) bool", (catalog, args) => IsUser(catalog, args[0]!));
            foreach (var user in new[] { "name", "oid" })
            {
                define($"pg_has_role({user}, {role}, text) bool", (catalog, args) => IsUser(catalog, args[0]!) ? IsUser(catalog, args[1]!) : null);
            }
        }
    }

    /// <summary>The user's rights as <c>relacl</c> has them. Null there would tell tools that the owner may update and delete.</summary>
    public static List<object?>? ListOf(PgCatalog catalog, CatalogRelation relation) => catalog.IsDump ? null
        : $"{(catalog.MayInsert(relation) ? "a" : "")}{(catalog.MayRead(relation) ? "r" : "")}" is { Length: > 0 } letters
            ? [AclItems.Of(catalog, catalog.Roles[^1].Oid, letters, PgCatalog.OwnerOid)]
        : [];

    /// <summary>The rights of other users are not shown: for them the functions give null.</summary>
    private static bool IsUser(PgCatalog catalog, object role) => role.Equals(catalog.Session.User) || role.Equals(catalog.Roles[^1].Oid);

    private static bool? OnRelation(PgCatalog catalog, object table, string privilege) =>
        catalog.Find(table as long? ?? catalog.OidOf(PgTypes.RegClass, (string)table)) is not { } relation ? null
        : privilege == "SELECT" ? catalog.MayRead(relation)
        : privilege == "INSERT" && catalog.MayInsert(relation);

    /// <param name="list">Privileges with commas between them. Nobody may grant any.</param>
    private static bool? HoldsAny(object list, Func<string, bool?> holds) =>
        ((string)list).ToUpperInvariant().Split(',', StringSplitOptions.TrimEntries)
            .Select(privilege => privilege.EndsWith(GrantOption, StringComparison.Ordinal)
                ? holds(AclItems.Checked(privilege[..^GrantOption.Length]) + GrantOption)
                : holds(AclItems.Checked(privilege)))
            .Aggregate((left, right) => left | right);
}
