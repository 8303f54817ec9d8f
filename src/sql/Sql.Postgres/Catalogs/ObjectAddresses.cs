using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The functions that turn the address of an object (its system table, OID and column number) into names, and back.</summary>
internal static class ObjectAddresses
{
    private static readonly (string Type, string Table)[] Tables =
    [
        ("table", "pg_class"), ("view", "pg_class"), ("materialized view", "pg_class"), ("index", "pg_class"), ("table column", "pg_class"),
        ("view column", "pg_class"), ("materialized view column", "pg_class"), ("table constraint", "pg_constraint"), ("type", "pg_type"),
        ("function", "pg_proc"), ("schema", "pg_namespace"), ("role", "pg_authid"), ("database", "pg_database"), ("tablespace", "pg_tablespace"),
        ("language", "pg_language"), ("access method", "pg_am"), ("collation", "pg_collation"),
    ];

    /// <param name="define">Takes a signature and a body.</param>
    public static void AddTo(Action<string, Func<PgCatalog, object?[], object?>> define)
    {
        define("pg_describe_object(oid, oid, int4) text", (catalog, a) => Find(catalog, a)?.Description);
        define("pg_identify_object(oid, oid, int4) type:text schema:text name:text identity:text", (catalog, a) =>
            Find(catalog, a) is { } found
                ? new object?[] { found.Type, found.Schema, found.Name is null ? null : PgNames.Quoted(found.Name), found.Identity }
                : new object?[4]);
        define("pg_identify_object_as_address(oid, oid, int4) type:text object_names:text[] object_args:text[]", (catalog, a) =>
            Find(catalog, a) is { } found
                ? new object?[] { found.Type, found.Names.ToList<object?>(), found.Arguments.ToList<object?>() }
                : new object?[3]);
        define("pg_get_object_address(text, text[], text[]) classid:oid objid:oid objsubid:int4", (catalog, a) =>
            AddressOf(catalog, (string)a[0]!, Texts(a[1]), Texts(a[2])));

        static List<string> Texts(object? array) => ((List<object?>)array!).ConvertAll(item =>
            (string?)item ?? throw SqlError.Of(SqlError.InvalidParameterValue, "the names and arguments of an object cannot be null"));
    }

    private static Identified? Find(PgCatalog catalog, object?[] address)
    {
        var table = catalog.Find((long)address[0]!)?.Name ?? "";
        var oid = (long)address[1]!;
        var type = Array.Find(Tables, entry => entry.Table == table).Type;
        return table switch
        {
            "pg_class" => OfRelation(catalog, oid, (int)address[2]!),
            "pg_constraint" when catalog.FindByConstraint(oid) is { } owner => new Identified(
                type, owner.Schema, null, [owner.Schema, owner.Name, owner.KeyName],
                $"{PgNames.Quoted(owner.KeyName)} on {Qualified([owner.Schema, owner.Name])}",
                $"constraint {owner.KeyName} on table {catalog.NameOf(PgTypes.RegClass, owner.Oid)}"),
            "pg_type" when PgOids.Find(oid) is { } entry =>
                new Identified(type, PgSchemas.Catalog, entry.Name, [FullName(entry)], FullName(entry), $"type {entry.Shown}"),
            "pg_proc" when Routines.Find(oid) is { } routine => new Identified(
                type, PgSchemas.Catalog, null, [PgSchemas.Catalog, routine.Name],
                $"{Qualified([PgSchemas.Catalog, routine.Name])}({string.Join(',', routine.Parameters.Select(FullName))})",
                $"function {routine.Signature}")
            { Arguments = [.. routine.Parameters.Select(FullName)] },
            _ => Named(catalog, table).Where(entry => entry.Oid == oid).Select(entry => OfName(type, entry.Name)).FirstOrDefault(),
        };
    }

    private static Identified OfName(string type, string name)
    {
        var schema = type == "collation" ? PgSchemas.Catalog : null;
        string[] names = schema is null ? [name] : [schema, name];
        return new Identified(type, schema, name, names, Qualified(names), $"{type} {(schema is null ? name : PgNames.Quoted(name))}");
    }

    private static Identified? OfRelation(PgCatalog catalog, long oid, int number)
    {
        if ((catalog.Find(oid) ?? catalog.FindByIndex(oid)) is not { } relation)
        {
            return null;
        }

        var type = relation.Oid != oid ? "index" : relation.IsTable ? "table" : relation.IsMaterialized ? "materialized view" : "view";
        string[] names = [relation.Schema, relation.Oid == oid ? relation.Name : relation.KeyName];
        var description = $"{type} {catalog.NameOf(PgTypes.RegClass, oid)}";
        return number == 0 ? new Identified(type, names[0], names[1], names, Qualified(names), description)
            : catalog.Describe(relation).Columns.ElementAtOrDefault(number - 1) is { Name: var column }
                ? new Identified(
                    $"{type} column", names[0], names[1], [.. names, column], Qualified([.. names, column]), $"column {column} of {description}")
            : null;
    }

    private static object?[] AddressOf(PgCatalog catalog, string type, List<string> names, List<string> arguments)
    {
        var table = Array.Find(Tables, entry => entry.Type == type).Table
            ?? throw SqlError.Of(SqlError.FeatureNotSupported, $"the catalog has no objects of the type \"{type}\"");
        var isColumn = type.EndsWith(" column", StringComparison.Ordinal);
        var last = names.LastOrDefault();
        var owner = isColumn || table == "pg_constraint" ? catalog.Find(catalog.OidOf(PgTypes.RegClass, Qualified(names.SkipLast(1)))) : null;
        var oid = table switch
        {
            "pg_class" => owner?.Oid ?? catalog.OidOf(PgTypes.RegClass, Qualified(names)),
            "pg_constraint" => owner is not null && owner.KeyName == last ? owner.ConstraintOid : 0,
            "pg_type" => catalog.OidOf(PgTypes.RegType, last ?? ""),
            "pg_proc" => catalog.OidOf(PgTypes.RegProcedure, $"{Qualified(names)}({string.Join(',', arguments)})"),
            _ => Named(catalog, table).FirstOrDefault(entry => entry.Name == last).Oid,
        };
        var number = isColumn && owner is not null ? catalog.Describe(owner).Columns.ToList().FindIndex(column => column.Name == last) + 1 : 0;
        object?[] address = [SystemTable.OidOf(table), oid, number];
        if (Find(catalog, address)?.Type != type)
        {
            throw SqlError.Of(SqlError.UndefinedObject, $"{type} \"{string.Join('.', names)}\" does not exist");
        }

        return address;
    }

    private static IEnumerable<(long Oid, string Name)> Named(PgCatalog catalog, string table) => table switch
    {
        "pg_namespace" => PgSchemas.All.Select(schema => (schema.Oid, schema.Name)),
        "pg_authid" => catalog.Roles,
        "pg_database" => [(PgCatalog.DatabaseOid, catalog.Session.Database)],
        "pg_tablespace" => [(ServerRows.Tablespace, "pg_default")],
        "pg_language" => [(TypeRows.InternalLanguage, "internal")],
        "pg_am" => [(RelationRows.Heap, "heap"), (RelationRows.Btree, "btree")],
        "pg_collation" => ServerRows.Collations,
        _ => [],
    };

    private static string Qualified(IEnumerable<string> names) => string.Join('.', names.Select(PgNames.Quoted));

    /// <summary>The names that SQL has as keywords need no schema.</summary>
    private static string FullName(PgTypeEntry type) => type.IsArray ? $"{FullName(PgOids.Find(type.ItemOid)!)}[]"
        : (type.Shown != type.Name && type.Shown[0] != '"') || type.Name is "numeric" or "interval" or "bit" ? type.Shown
        : $"{PgSchemas.Catalog}.{type.Shown}";

    /// <param name="Name">Null unless it identifies the object within its schema.</param>
    private sealed record Identified(string Type, string? Schema, string? Name, string[] Names, string Identity, string Description)
    {
        public string[] Arguments { get; init; } = [];
    }
}
