using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>
/// The functions that turn the address of an object (its system table, OID and column number) into names, and back.
/// </summary>
internal static class ObjectAddresses
{
    private static readonly (string Type, string Table)[] SystemTableByObjectType =
    [
        ("table", "pg_class"),
        ("view", "pg_class"),
        ("materialized view", "pg_class"),
        ("index", "pg_class"),
        ("table column", "pg_class"),
        ("view column", "pg_class"),
        ("materialized view column", "pg_class"),
        ("table constraint", "pg_constraint"),
        ("type", "pg_type"),
        ("function", "pg_proc"),
        ("schema", "pg_namespace"),
        ("role", "pg_authid"),
        ("database", "pg_database"),
        ("tablespace", "pg_tablespace"),
        ("language", "pg_language"),
        ("access method", "pg_am"),
        ("collation", "pg_collation"),
    ];

    /// <param name="define">Registers a function, given its SQL signature and its implementation.</param>
    public static void AddTo(Action<string, Func<PgCatalog, object?[], object?>> define)
    {
        define("pg_describe_object(oid, oid, int4) text", (catalog, a) => IdentifyObject(catalog, a)?.Description);
        define("pg_identify_object(oid, oid, int4) type:text schema:text name:text identity:text", (catalog, a) =>
        {
            if (IdentifyObject(catalog, a) is not { } found)
            {
                return new object?[4];
            }

            var name = found.Name is null ? null : PgNames.QuoteIfNeeded(found.Name);
            return new object?[] { found.Type, found.Schema, name, found.Identity };
        });
        define(
            "pg_identify_object_as_address(oid, oid, int4) type:text object_names:text[] object_args:text[]",
            (catalog, a) =>
            {
                if (IdentifyObject(catalog, a) is not { } found)
                {
                    return new object?[3];
                }

                return new object?[] { found.Type, found.Names.ToList<object?>(), found.Arguments.ToList<object?>() };
            });
        define("pg_get_object_address(text, text[], text[]) classid:oid objid:oid objsubid:int4", (catalog, a) =>
            GetObjectAddress(catalog, (string)a[0]!, ToStringList(a[1]), ToStringList(a[2])));

        static List<string> ToStringList(object? array) => ((List<object?>)array!).ConvertAll(item =>
            (string?)item
                ?? throw SqlError.Of(
                    SqlError.InvalidParameterValue, "the names and arguments of an object cannot be null"));
    }

    /// <param name="address">The OID of the system table, the OID of the object, and the column number.</param>
    private static Identified? IdentifyObject(PgCatalog catalog, object?[] address)
    {
        var table = catalog.Find((long)address[0]!)?.Name ?? "";
        var oid = (long)address[1]!;
        var type = Array.Find(SystemTableByObjectType, entry => entry.Table == table).Type;
        return table switch
        {
            "pg_class" => IdentifyRelation(catalog, oid, (int)address[2]!),
            "pg_constraint" when catalog.FindByConstraint(oid) is { } owner => IdentifyConstraint(catalog, type, owner),
            "pg_type" when PgOids.Find(oid) is { } entry =>
                new Identified(
                    type,
                    PgSchemas.Catalog,
                    entry.Name,
                    [FormatFullTypeName(entry)],
                    FormatFullTypeName(entry),
                    $"type {entry.Shown}"),
            "pg_proc" when Routines.Find(oid) is { } routine => IdentifyFunction(type, routine),
            _ => ListNamedObjects(catalog, table)
                .Where(entry => entry.Oid == oid)
                .Select(entry => IdentifyNamedObject(type, entry.Name))
                .FirstOrDefault(),
        };
    }

    private static Identified IdentifyConstraint(PgCatalog catalog, string type, CatalogRelation table) => new(
        type,
        table.Schema,
        Name: null,
        Names: [table.Schema, table.Name, table.KeyName],
        Identity: $"{PgNames.QuoteIfNeeded(table.KeyName)} on {FormatQualifiedName([table.Schema, table.Name])}",
        Description: $"constraint {table.KeyName} on table {catalog.NameOf(PgTypes.RegClass, table.Oid)}");

    private static Identified IdentifyFunction(string type, Routine routine)
    {
        string[] names = [PgSchemas.Catalog, routine.Name];
        string[] arguments = [.. routine.Parameters.Select(FormatFullTypeName)];
        var identity = $"{FormatQualifiedName(names)}({string.Join(',', arguments)})";
        return new Identified(type, PgSchemas.Catalog, Name: null, names, identity, $"function {routine.Signature}")
        {
            Arguments = arguments,
        };
    }

    private static Identified IdentifyNamedObject(string type, string name)
    {
        if (type != "collation")
        {
            return new Identified(type, Schema: null, name, [name], FormatQualifiedName([name]), $"{type} {name}");
        }

        string[] names = [PgSchemas.Catalog, name];
        return new Identified(
            type, PgSchemas.Catalog, name, names, FormatQualifiedName(names), $"{type} {PgNames.QuoteIfNeeded(name)}");
    }

    private static Identified? IdentifyRelation(PgCatalog catalog, long oid, int columnNumber)
    {
        if ((catalog.Find(oid) ?? catalog.FindByIndex(oid)) is not { } relation)
        {
            return null;
        }

        var isIndex = relation.Oid != oid;
        var type = isIndex ? "index" : GetObjectType(relation);
        var name = isIndex ? relation.KeyName : relation.Name;
        string[] names = [relation.Schema, name];
        var description = $"{type} {catalog.NameOf(PgTypes.RegClass, oid)}";
        if (columnNumber == 0)
        {
            return new Identified(type, relation.Schema, name, names, FormatQualifiedName(names), description);
        }

        if (catalog.Describe(relation).Columns.ElementAtOrDefault(columnNumber - 1) is not { } column)
        {
            return null;
        }

        string[] columnPath = [.. names, column.Name];
        return new Identified(
            $"{type} column",
            relation.Schema,
            name,
            columnPath,
            FormatQualifiedName(columnPath),
            $"column {column.Name} of {description}");
    }

    private static string GetObjectType(CatalogRelation relation) => relation switch
    {
        { IsTable: true } => "table",
        { IsMaterialized: true } => "materialized view",
        _ => "view",
    };

    private static object?[] GetObjectAddress(
        PgCatalog catalog, string type, List<string> names, List<string> arguments)
    {
        var table = Array.Find(SystemTableByObjectType, entry => entry.Type == type).Table
            ?? throw SqlError.Of(SqlError.FeatureNotSupported, $"the catalog has no objects of the type \"{type}\"");
        var isColumn = type.EndsWith(" column", StringComparison.Ordinal);
        var objectName = names.LastOrDefault();
        CatalogRelation? owner = null;
        if (isColumn || table == "pg_constraint")
        {
            owner = catalog.Find(catalog.OidOf(PgTypes.RegClass, FormatQualifiedName(names.SkipLast(1))));
        }

        var oid = table switch
        {
            "pg_class" => owner?.Oid ?? catalog.OidOf(PgTypes.RegClass, FormatQualifiedName(names)),
            "pg_constraint" => owner is not null && owner.KeyName == objectName ? owner.ConstraintOid : 0,
            "pg_type" => catalog.OidOf(PgTypes.RegType, objectName ?? ""),
            "pg_proc" =>
                catalog.OidOf(PgTypes.RegProcedure, $"{FormatQualifiedName(names)}({string.Join(',', arguments)})"),
            _ => ListNamedObjects(catalog, table).FirstOrDefault(entry => entry.Name == objectName).Oid,
        };
        var columnNumber = 0;
        if (isColumn && owner is not null)
        {
            columnNumber = catalog.Describe(owner).Columns.ToList().FindIndex(column => column.Name == objectName) + 1;
        }

        object?[] address = [SystemTable.OidOf(table), oid, columnNumber];
        if (IdentifyObject(catalog, address)?.Type != type)
        {
            throw SqlError.Of(SqlError.UndefinedObject, $"{type} \"{string.Join('.', names)}\" does not exist");
        }

        return address;
    }

    private static IEnumerable<(long Oid, string Name)> ListNamedObjects(PgCatalog catalog, string table) =>
        table switch
        {
            "pg_namespace" => catalog.Schemas.Select(schema => (schema.Oid, schema.Name)),
            "pg_authid" => catalog.Roles,
            "pg_database" => [(PgCatalog.DatabaseOid, catalog.Session.Database)],
            "pg_tablespace" => [(ServerRows.Tablespace, "pg_default")],
            "pg_language" => [(TypeRows.InternalLanguage, "internal")],
            "pg_am" => [(RelationRows.Heap, "heap"), (RelationRows.Btree, "btree")],
            "pg_collation" => ServerRows.Collations,
            _ => [],
        };

    private static string FormatQualifiedName(IEnumerable<string> names) =>
        string.Join('.', names.Select(PgNames.QuoteIfNeeded));

    /// <summary>Qualifies a type's name with its schema, unless the name is an SQL keyword.</summary>
    private static string FormatFullTypeName(PgTypeEntry type)
    {
        if (type.IsArray)
        {
            return $"{FormatFullTypeName(PgOids.Find(type.ItemOid)!)}[]";
        }

        var hasKeywordAlias = type.Shown != type.Name && type.Shown[0] != '"';
        var isKeyword = hasKeywordAlias || type.Name is "numeric" or "interval" or "bit";
        return isKeyword ? type.Shown : $"{PgSchemas.Catalog}.{type.Shown}";
    }

    /// <summary>The names and description of the object at an address.</summary>
    /// <param name="Name">
    /// The unqualified name, or null if that name alone does not identify the object within its schema.
    /// </param>
    private sealed record Identified(
        string Type, string? Schema, string? Name, string[] Names, string Identity, string Description)
    {
        public string[] Arguments { get; init; } = [];
    }
}
