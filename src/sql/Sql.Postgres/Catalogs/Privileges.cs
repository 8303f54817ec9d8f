namespace Milena.Sql.Postgres.Catalogs;

/// <summary>
/// The functions has_…_privilege. SELECT is the right to read a topic, and INSERT the right to write it. A table's rows
/// can be changed with both.
/// </summary>
internal static class Privileges
{
    private const string GrantOption = " WITH GRANT OPTION";

    /// <param name="define">Registers a function, given its SQL signature and its implementation.</param>
    public static void AddTo(Action<string, Func<PgCatalog, object?[], object?>> define)
    {
        // Defines all overloads of one function: with and without a leading role argument, and with the role and the
        // object given by name or by OID.
        void AddPrivilegeFunction(
            string name, string columnParameter, Func<PgCatalog, object, string, bool?> hasPrivilege)
        {
            foreach (var objectType in new[] { "text", "oid" })
            {
                define($"has_{name}_privilege({objectType}, {columnParameter}text) bool", (catalog, args) =>
                    HasAnyPrivilege(args[^1]!, text => hasPrivilege(catalog, args[0]!, text)));
                foreach (var role in new[] { "name", "oid" })
                {
                    define($"has_{name}_privilege({role}, {objectType}, {columnParameter}text) bool", (catalog, args) =>
                        IsCurrentUser(catalog, args[0]!)
                            ? HasAnyPrivilege(args[^1]!, text => hasPrivilege(catalog, args[1]!, text))
                            : null);
                }
            }
        }

        AddPrivilegeFunction("table", "", HasRelationPrivilege);
        AddPrivilegeFunction("any_column", "", HasRelationPrivilege);
        AddPrivilegeFunction("column", "text, ", HasRelationPrivilege);
        AddPrivilegeFunction("column", "int2, ", HasRelationPrivilege);
        AddPrivilegeFunction("schema", "", HasSchemaPrivilege);
        AddPrivilegeFunction("database", "", (_, _, privilege) => privilege == "CONNECT");
        AddPrivilegeFunction("type", "", (_, _, privilege) => privilege == "USAGE");
        AddPrivilegeFunction("function", "", (_, _, privilege) => privilege == "EXECUTE");
        AddPrivilegeFunction("language", "", (_, _, privilege) => privilege == "USAGE");
        AddPrivilegeFunction("parameter", "", (catalog, name, privilege) =>
            privilege == "SET" && name is string setting && catalog.Session.Describe(setting) is not { IsFixed: true });
        foreach (var kind in new[] { "sequence", "server", "foreign_data_wrapper" })
        {
            AddPrivilegeFunction(kind, "", (_, _, _) => null);
        }

        AddPrivilegeFunction("tablespace", "", (_, _, _) => false);
        foreach (var role in new[] { "name", "oid" })
        {
            define($"pg_has_role({role}, text) bool", (catalog, args) => IsCurrentUser(catalog, args[0]!));
            foreach (var user in new[] { "name", "oid" })
            {
                define(
                    $"pg_has_role({user}, {role}, text) bool",
                    (catalog, args) => IsCurrentUser(catalog, args[0]!) ? IsCurrentUser(catalog, args[1]!) : null);
            }
        }
    }

    /// <summary>
    /// Builds <c>relacl</c> from the user's privileges. It is null only for pg_dump, because tools take null to mean
    /// that the owner may update and delete.
    /// </summary>
    public static List<object?>? CreateRelationAcl(PgCatalog catalog, CatalogRelation relation)
    {
        if (catalog.IsDump)
        {
            return null;
        }

        var insertLetter = catalog.MayInsert(relation) ? "a" : "";
        var selectLetter = catalog.MayRead(relation) ? "r" : "";
        var changeLetters = MayChange(catalog, relation) ? "wdD" : "";
        var letters = insertLetter + selectLetter + changeLetters;
        if (letters.Length == 0)
        {
            return [];
        }

        return [AclItems.Format(catalog, catalog.Roles[^1].Oid, letters, PgCatalog.OwnerOid)];
    }

    /// <summary>
    /// Whether the role name or OID is the current user's. For other users, the privilege functions return null.
    /// </summary>
    private static bool IsCurrentUser(PgCatalog catalog, object role) =>
        role.Equals(catalog.Session.User) || role.Equals(catalog.Roles[^1].Oid);

    private static bool? HasSchemaPrivilege(PgCatalog catalog, object schema, string privilege)
    {
        if (catalog.Schemas.Any(entry => schema.Equals(entry.Name) || schema.Equals(entry.Oid)))
        {
            return privilege == "USAGE";
        }

        // An unknown name is an error, but an unknown OID is not.
        if (schema is string name)
        {
            throw SqlError.Of("3F000", $"schema \"{name}\" does not exist");
        }

        return null;
    }

    private static bool? HasRelationPrivilege(PgCatalog catalog, object table, string privilege)
    {
        var oid = table as long? ?? catalog.OidOf(PgTypes.RegClass, (string)table);
        if (catalog.Find(oid) is not { } relation)
        {
            return null;
        }

        return privilege switch
        {
            "SELECT" => catalog.MayRead(relation),
            "INSERT" => catalog.MayInsert(relation),
            "UPDATE" or "DELETE" or "TRUNCATE" => MayChange(catalog, relation),
            _ => false,
        };
    }

    private static bool MayChange(PgCatalog catalog, CatalogRelation relation) =>
        relation.Source is { IsTable: true } && catalog.MayInsert(relation) && catalog.MayRead(relation);

    /// <param name="list">Comma-separated privileges. No user holds any with the grant option.</param>
    private static bool? HasAnyPrivilege(object list, Func<string, bool?> hasPrivilege)
    {
        var privileges = ((string)list).ToUpperInvariant().Split(',', StringSplitOptions.TrimEntries);
        return privileges.Select(NormalizeWithGrantOption)
            .Select(hasPrivilege)
            .Aggregate((left, right) => left | right);
    }

    private static string NormalizeWithGrantOption(string privilege)
    {
        if (privilege.EndsWith(GrantOption, StringComparison.Ordinal))
        {
            return AclItems.NormalizePrivilege(privilege[..^GrantOption.Length]) + GrantOption;
        }

        return AclItems.NormalizePrivilege(privilege);
    }
}
