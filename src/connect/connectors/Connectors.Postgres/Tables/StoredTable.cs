using System.Globalization;
using Npgsql;

namespace Milena.Connectors.Postgres;

/// <summary>
/// A physical table whose rows are read with one query. Each partition is a separate instance, even if its records are
/// published under the name of the partitioned table.
/// </summary>
/// <param name="Oid">The OID of the table under whose name the records are published.</param>
/// <param name="StorageOid">The OID of the table or partition that stores the rows.</param>
/// <param name="From">
/// The FROM clause for the table. It excludes inheriting tables, because their changes go to their own topics.
/// </param>
/// <param name="Filter">The WHERE condition that selects the rows, or null for all rows.</param>
internal sealed record StoredTable(
    string Schema, string Name, string Id, uint Oid, uint StorageOid, string From, string? Filter)
    : ListedTable(Schema, Name, Id)
{
    /// <summary>
    /// Lists the tables. <see cref="ListAsync"/> shows which property each result column fills.
    /// <para>
    /// The id includes the table's publication entry, so it changes if the table is removed and added again.
    /// </para>
    /// <para>
    /// A table counts as logged since its creation if the publication already covered it then, and it still has its
    /// original name and data file. A rename or move is detected because it updates the table's row in pg_type, whereas
    /// the row of a system column keeps the ids of the transaction and command that created the table.
    /// </para>
    /// <para>
    /// The column version includes the TOAST table, which SET UNLOGGED replaces but VACUUM FULL and TRUNCATE do not.
    /// This is not needed for a table that the publication lists explicitly: the server refuses SET UNLOGGED for it.
    /// Without a TOAST table, TRUNCATE is recognized by the consecutive file numbers of the table and an index. A
    /// rewrite uses up numbers between them, for the types of its temporary table.
    /// </para>
    /// </summary>
    private const string Query = $$"""
        WITH RECURSIVE publication AS (
          SELECT oid, xmin, puballtables, coalesce(to_jsonb(p) ->> 'pubgencols', 'n') AS generated
          FROM pg_catalog.pg_publication p WHERE pubname = $1),
        schemas AS ({0}),
        tree AS (
          SELECT c.oid AS named, c.oid AS stored, l.filter FROM ({1}) l (schema, name, filter)
          JOIN pg_catalog.pg_namespace n ON n.nspname = l.schema JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid AND c.relname = l.name
          UNION ALL
          SELECT named, h.inhrelid, filter FROM tree
          JOIN pg_catalog.pg_class c ON c.oid = stored AND c.relkind = 'p' JOIN pg_catalog.pg_inherits h ON h.inhparent = stored)
        SELECT n.nspname::text, c.relname::text,
          concat_ws(' ', s.oid, coalesce(entry.oid, p.oid::int8), CASE WHEN s.oid <> c.oid OR NOT p.puballtables AND own.oid IS NULL THEN h.xmin END),
          c.oid, s.oid,
          CASE WHEN direct.is_allowed THEN format('ONLY %I.%I', sn.nspname, s.relname) ELSE format('%I.%I', n.nspname, c.relname) END,
          nullif(concat_ws(' AND ', '(' || tree.filter || ')', CASE WHEN NOT direct.is_allowed THEN
            concat_ws(' AND ', 'tableoid = ''' || s.oid || '''', pg_get_partition_constraintdef(s.oid)) END), ''),
          sent.numbers, coalesce(p.generated = 's', false), key.signature, key.unsent, coalesce(NOT i.is_immediate, false), s.relreplident = 'f',
          coalesce(s.oid = c.oid AND c.relfilenode = c.oid AND t.xmin = created.xmin AND t.cmin = created.cmin
            AND (age(created.xmin), n.cmin::text::int8) < (age(n.xmin), created.cmin::text::int8) AND (
            p.puballtables AND p.oid < c.oid AND age(p.xmin) >= age(created.xmin)
            OR EXISTS (SELECT 1 FROM schemas e WHERE e.schema = n.oid AND e.oid < c.oid AND age(e.xmin) >= age(created.xmin))), false),
          s.relfilenode::text,
          (SELECT concat_ws(' ', count(*), sum(a.xmin::text::int8), CASE WHEN own.oid IS NULL THEN s.reltoastrelid END)
            FROM pg_catalog.pg_attribute a WHERE a.attrelid = s.oid),
          own.oid IS NULL AND (s.reltoastrelid = 0 OR key.signature IS NULL OR key.unsent IS NOT NULL)
            AND NOT EXISTS (SELECT 1 FROM pg_catalog.pg_index x JOIN pg_catalog.pg_class f ON f.oid = x.indexrelid
              WHERE x.indrelid = s.oid AND f.relfilenode::int8 = s.relfilenode::int8 + 1),
          s.reltoastrelid <> 0, own.oid IS NOT NULL
        FROM tree
        JOIN pg_catalog.pg_class c ON c.oid = named JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
        JOIN pg_catalog.pg_class s ON s.oid = stored AND s.relkind <> 'p' JOIN pg_catalog.pg_namespace sn ON sn.oid = s.relnamespace
        JOIN pg_catalog.pg_type t ON t.oid = c.reltype
        JOIN pg_catalog.pg_attribute created ON created.attrelid = c.oid AND created.attname = 'ctid'
        LEFT JOIN publication p ON true
        LEFT JOIN pg_catalog.pg_inherits h ON h.inhrelid = s.oid AND s.relispartition
        LEFT JOIN pg_catalog.pg_publication_rel own ON own.prpubid = p.oid AND own.prrelid = c.oid
        CROSS JOIN LATERAL (SELECT translate(replace(to_jsonb(own) ->> 'prattrs', ', ', ' '), '[]', '') AS numbers) sent
        CROSS JOIN LATERAL (
          SELECT s.oid = c.oid OR has_any_column_privilege(s.oid, 'SELECT') AND has_schema_privilege(sn.oid, 'USAGE') AS is_allowed) direct
        CROSS JOIN LATERAL (
          SELECT min(oid::int8) AS oid FROM (
            SELECT own.oid UNION ALL SELECT e.oid FROM schemas e WHERE e.schema = n.oid
            UNION ALL SELECT r.oid FROM pg_partition_ancestors(c.oid) a
            JOIN pg_catalog.pg_publication_rel r ON r.prrelid = a.relid AND r.prpubid = p.oid
          ) entries) entry
        {{TableCatalog.KeyIndex}}
        CROSS JOIN LATERAL (
          SELECT string_agg({{TableCatalog.Signature}}, ',' ORDER BY array_position(i.columns, a.attnum)) AS signature,
            string_agg(a.attname::text, ', ') FILTER (WHERE NOT coalesce(
              a.attnum::text = ANY (string_to_array(sent.numbers, ' ')), a.attgenerated = '' OR a.attgenerated::text = p.generated, false)) AS unsent
          FROM pg_catalog.pg_attribute a WHERE a.attrelid = c.oid AND a.attnum = ANY (i.columns)) key
        ORDER BY 1, 2, 5
        """;

    private const string Schemas =
        "SELECT e.oid, e.xmin, e.pnnspid AS schema FROM pg_catalog.pg_publication_namespace e JOIN publication p ON p.oid = e.pnpubid";

    /// <summary>For servers before version 15, which cannot publish a schema.</summary>
    private const string NoSchemas = "SELECT oid, xmin, oid AS schema FROM publication WHERE false";

    /// <summary>
    /// The space-separated column numbers of the publication's column list, or null if there is no column list.
    /// </summary>
    public string? ColumnList { get; init; }

    /// <summary>Whether stored generated columns are published, which is possible since PostgreSQL 18.</summary>
    public bool HasGeneratedColumns { get; init; }

    /// <summary>
    /// The columns of the key that the server does not send, if there are any. The records then have no key.
    /// </summary>
    public string? UnsentKeyColumns { get; init; }

    public bool HasDeferrableKey { get; init; }

    /// <summary>The server refuses SET UNLOGGED for such a table.</summary>
    public bool IsNamedInPublication { get; init; }

    /// <summary>Whether updates and deletes come with the whole old row.</summary>
    public bool HasFullIdentity { get; init; }

    /// <summary>Whether the server sends a column with the changes.</summary>
    public bool IsPublished(Column column)
    {
        if (ColumnList is not null)
        {
            return ColumnList.Split(' ').Contains(column.Number.ToString(CultureInfo.InvariantCulture));
        }

        return column.Generated switch
        {
            "" => true,
            "s" => HasGeneratedColumns,
            _ => false,
        };
    }

    /// <param name="publication">The publication whose tables to list, or null for all tables of the database.</param>
    /// <returns>The tables that match the include and exclude lists.</returns>
    public static async Task<List<StoredTable>> ListAsync(
        NpgsqlConnection connection, CaptureSettings settings, string? publication, CancellationToken cancellation)
    {
        var schemasSql = connection.PostgreSqlVersion.Major >= 15 ? Schemas : NoSchemas;
        var tablesSql = publication is null ? TableCatalog.AllTablesSql : TableCatalog.PublishedTablesSql;
        var query = Query
            .Replace("{0}", schemasSql, StringComparison.Ordinal)
            .Replace("{1}", tablesSql, StringComparison.Ordinal);
        await using var command = new NpgsqlCommand(query, connection)
        {
            Parameters = { new NpgsqlParameter { Value = publication ?? "" } },
        };
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var tables = new List<StoredTable>();
        while (await reader.ReadAsync(cancellation))
        {
            tables.Add(new StoredTable(
                Schema: ReadText(0)!,
                Name: ReadText(1)!,
                Id: ReadText(2)!,
                Oid: reader.GetFieldValue<uint>(3),
                StorageOid: reader.GetFieldValue<uint>(4),
                From: ReadText(5)!,
                Filter: ReadText(6))
            {
                ColumnList = ReadText(7),
                HasGeneratedColumns = reader.GetBoolean(8),
                KeyOrder = ReadText(10) is null ? ReadText(9) : null,
                UnsentKeyColumns = ReadText(10),
                HasDeferrableKey = reader.GetBoolean(11),
                HasFullIdentity = reader.GetBoolean(12),
                IsLoggedSinceCreation = reader.GetBoolean(13),
                Version = (ReadText(14)!, ReadText(15)!),
                MayPauseLogging = reader.GetBoolean(16),
                ShowsLoggingPauses = reader.GetBoolean(17),
                IsNamedInPublication = reader.GetBoolean(18),
            });
        }

        var included = tables.FindAll(table => settings.IsTableIncluded(table.Schema, table.Name));
        return settings.SyncsTables ? TableSync.ShareVersions(included) : included;

        string? ReadText(int column) => reader.IsDBNull(column) ? null : reader.GetString(column);
    }
}
