using System.Globalization;
using Npgsql;
using Npgsql.Replication.PgOutput.Messages;
using NpgsqlTypes;

namespace Milena.Connectors.Postgres;

/// <summary>Reads table definitions from the database's catalog.</summary>
internal sealed class TableCatalog(Server server, CaptureSettings settings)
{
    /// <summary>
    /// Schema, name and row filter. The filter is read through JSON, so that it is null on older servers instead of an
    /// error.
    /// </summary>
    public const string PublishedTablesSql =
        "SELECT schemaname, tablename, to_jsonb(p) ->> 'rowfilter' FROM pg_catalog.pg_publication_tables p WHERE pubname = $1";

    public const string AllTablesSql = """
        SELECT n.nspname, c.relname, NULL::text FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
        WHERE c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND n.nspname <> 'information_schema' AND n.nspname NOT LIKE 'pg\_%'
        """;

    /// <summary>
    /// Joins the key <c>i</c> to a table <c>c</c>: the replica identity index, if a user has chosen one; else the
    /// primary key; else, as in Debezium, the first unique index. Columns that an index only includes do not count.
    /// </summary>
    public const string KeyIndex = """
        LEFT JOIN LATERAL (
          SELECT k.columns, x.indimmediate AS is_immediate FROM pg_catalog.pg_index x
          JOIN pg_catalog.pg_class named ON named.oid = x.indexrelid
          CROSS JOIN LATERAL (SELECT (x.indkey::int2[])[0:x.indnkeyatts - 1] AS columns) k
          WHERE x.indrelid = c.oid AND (x.indisprimary OR x.indisreplident OR (x.indisunique AND x.indisvalid AND x.indexprs IS NULL AND x.indpred IS NULL
            AND NOT EXISTS (SELECT 1 FROM pg_catalog.pg_attribute n WHERE n.attrelid = c.oid AND n.attnum = ANY (k.columns) AND NOT n.attnotnull)))
          ORDER BY x.indisreplident DESC, x.indisprimary DESC, named.relname LIMIT 1) i ON true
        """;

    /// <summary>SQL for the attributes that determine the values of a column <c>a</c> and their order.</summary>
    public const string Signature = "concat_ws(' ', a.attnum, a.atttypid, a.atttypmod, a.attcollation)";

    /// <summary>
    /// The columns of a table. <c>attmissingval</c> is the value for rows from before the column was added.
    /// </summary>
    private const string ColumnsSql = $"""
        SELECT a.attname::text, a.atttypid, a.atttypmod, a.attnotnull, array_position(i.columns, a.attnum),
          pg_get_expr(d.adbin, d.adrelid), format_type(base.oid, -1), (a.attmissingval::text::text[])[1],
          a.attnum, a.attgenerated::text, {Signature}
        FROM pg_catalog.pg_attribute a
        JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
        CROSS JOIN LATERAL (
          WITH RECURSIVE chain AS (
            SELECT oid, typbasetype FROM pg_catalog.pg_type WHERE oid = a.atttypid
            UNION ALL SELECT t.oid, t.typbasetype FROM chain JOIN pg_catalog.pg_type t ON t.oid = chain.typbasetype)
          SELECT oid FROM chain WHERE typbasetype = 0) base
        LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
        {KeyIndex}
        WHERE c.oid = coalesce((SELECT oid FROM pg_catalog.pg_class WHERE oid = $1),
            (SELECT r.oid FROM pg_catalog.pg_class r JOIN pg_catalog.pg_namespace s ON s.oid = r.relnamespace
              WHERE s.nspname = $2 AND r.relname = $3))
          AND a.attnum > 0 AND NOT a.attisdropped
        ORDER BY a.attnum
        """;

    /// <summary>The header size that the server adds to a column's length in its type modifier.</summary>
    private const int LengthHeader = 4;

    private readonly ColumnTypes _columnTypes = new(settings);
    private IReadOnlyDictionary<uint, DatabaseType> _types = new Dictionary<uint, DatabaseType>();

    /// <param name="publication">The publication whose tables to list, or null for all tables of the database.</param>
    /// <returns>The tables that match the include and exclude lists.</returns>
    public async Task<IReadOnlyList<(string Schema, string Name)>> ListAsync(
        NpgsqlConnection connection, string? publication, CancellationToken cancellation)
    {
        await using var command =
            new NpgsqlCommand(publication is null ? AllTablesSql : PublishedTablesSql, connection);
        if (publication is not null)
        {
            command.Parameters.Add(new NpgsqlParameter { Value = publication });
        }

        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var tables = new List<(string Schema, string Name)>();
        while (await reader.ReadAsync(cancellation))
        {
            tables.Add((reader.GetString(0), reader.GetString(1)));
        }

        return tables.FindAll(table => settings.IsTableIncluded(table.Schema, table.Name));
    }

    /// <returns>The table and its published columns.</returns>
    public async Task<(CapturedTable Table, List<Column> Columns)> DescribeAsync(
        NpgsqlConnection connection, StoredTable table, CancellationToken cancellation)
    {
        var allColumns = await FindColumnsAsync(connection, table.Oid, table.Schema, table.Name, cancellation);
        // Use the key only if all its columns are published: a partial key would not be unique.
        var hasKey = Column.GetKeyColumns(allColumns).TrueForAll(table.IsPublished);
        var columns = allColumns.Where(table.IsPublished)
            .Select(column => hasKey ? column : column with { KeyPosition = null })
            .ToList();
        return (await CreateCapturedTableAsync(connection, table.Schema, table.Name, columns, cancellation), columns);
    }

    /// <summary>
    /// Describes a table as the server sends its rows. Nullability and defaults come from the current definition.
    /// </summary>
    /// <returns>Null for a table that the lists exclude.</returns>
    public async Task<CapturedTable?> DescribeAsync(RelationMessage relation, CancellationToken cancellation)
    {
        if (!settings.IsTableIncluded(relation.Namespace, relation.RelationName))
        {
            return null;
        }

        await using var connection = await server.OpenAsync(cancellation);
        var currentColumns = await FindColumnsAsync(
            connection, relation.RelationId, relation.Namespace, relation.RelationName, cancellation);
        var columnList = await FindColumnListAsync(connection, relation.RelationId, cancellation);
        var keys = FindKeys(relation, currentColumns, IsLeftOut);
        var columns = relation.Columns.Select(sent => DescribeSentColumn(sent, currentColumns, keys)).ToList();
        return await CreateCapturedTableAsync(
            connection, relation.Namespace, relation.RelationName, columns, cancellation);

        bool IsLeftOut(Column column)
        {
            if (relation.Columns.Any(sent => sent.ColumnName == column.Name))
            {
                return false;
            }

            return columnList is null ? column.Generated != "" : !columnList.Contains(column.Number);
        }
    }

    private static Column DescribeSentColumn(
        RelationMessage.Column sent, List<Column> currentColumns, Dictionary<string, int> keys)
    {
        var current = currentColumns.Find(column => column.Name == sent.ColumnName);
        int? keyPosition = keys.TryGetValue(sent.ColumnName, out var position) ? position : null;
        var isRequired = current?.IsNeeded ?? keyPosition.HasValue;

        // Use the default only if the column still has the type of these rows.
        var defaultValue = current?.Type == sent.DataTypeId ? current.Default : null;
        return new Column(sent.ColumnName, sent.DataTypeId, sent.TypeModifier, isRequired, keyPosition, defaultValue);
    }

    /// <summary>
    /// Finds the key columns and their order. The relation message flags the columns that formed the key when the rows
    /// changed. If it flags all columns or none, the table's current key is used. The order comes from the current
    /// key; a column that was renamed since then takes the position that is left unmatched.
    /// </summary>
    private static Dictionary<string, int> FindKeys(
        RelationMessage relation, List<Column> currentColumns, Predicate<Column> isLeftOut)
    {
        var sent = relation.Columns.Select(column => column.ColumnName).ToList();
        var marked = FindMarkedKeyColumns(relation);
        var currentKey = currentColumns.FindAll(column => column.KeyPosition is not null);
        var marksNonKeyColumn = marked.Exists(name => FindCurrent(name) is { KeyPosition: null });
        if (currentKey.Exists(isLeftOut) && marked.Count < currentKey.Count && !marksNonKeyColumn)
        {
            // The server sends and marks only a part of this key, which would give different rows the same key.
            return [];
        }

        var hasMarks = marked.Count > 0;
        var candidates = hasMarks ? marked : sent;
        var keys = new Dictionary<string, int>();
        var freePositions = new List<int>();
        foreach (var column in currentKey)
        {
            if (candidates.Contains(column.Name))
            {
                keys.Add(column.Name, column.KeyPosition!.Value);
            }
            else
            {
                freePositions.Add(column.KeyPosition!.Value);
            }
        }

        var renamed = candidates.FindAll(IsRenamed);
        if (renamed.Count == freePositions.Count)
        {
            foreach (var (name, position) in renamed.Zip(freePositions))
            {
                keys[name] = position;
            }
        }
        else if (hasMarks)
        {
            // The key had other columns than it has now, so use the order of the table.
            foreach (var name in renamed)
            {
                keys[name] = int.MaxValue;
            }
        }

        return keys;

        Column? FindCurrent(string name) => currentColumns.Find(column => column.Name == name);

        bool IsRenamed(string name) => hasMarks ? !keys.ContainsKey(name) : FindCurrent(name) is null;
    }

    private static List<string> FindMarkedKeyColumns(RelationMessage relation)
    {
        if (relation.ReplicaIdentity == RelationMessage.ReplicaIdentitySetting.AllColumns)
        {
            return [];
        }

        var marked = relation.Columns.Where(column => column.Flags == RelationMessage.Column.ColumnFlags.PartOfKey);
        return [.. marked.Select(column => column.ColumnName)];
    }

    /// <param name="number">
    /// The table's OID, which survives a rename. A dropped table is looked up by name, because it may have been created
    /// again.
    /// </param>
    public static async Task<List<Column>> FindColumnsAsync(
        NpgsqlConnection connection, uint number, string schema, string table, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(ColumnsSql, connection)
        {
            Parameters =
            {
                new NpgsqlParameter { Value = number, NpgsqlDbType = NpgsqlDbType.Oid },
                new NpgsqlParameter { Value = schema },
                new NpgsqlParameter { Value = table }
            },
        };
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var columns = new List<Column>();
        while (await reader.ReadAsync(cancellation))
        {
            columns.Add(ReadColumn(reader));
        }

        return columns;
    }

    private static Column ReadColumn(NpgsqlDataReader reader)
    {
        var name = reader.GetString(0);
        var type = reader.GetFieldValue<uint>(1);
        var modifier = reader.GetInt32(2);
        var isRequired = reader.GetBoolean(3);
        int? keyPosition = reader.IsDBNull(4)
            ? null
            : Convert.ToInt32(reader.GetValue(4), CultureInfo.InvariantCulture);
        var defaultSql = reader.IsDBNull(5) ? null : reader.GetString(5);
        var baseType = reader.GetString(6);
        var defaultValue = defaultSql is null
            ? null
            : ColumnDefault.Read(defaultSql, baseType, modifier - LengthHeader);
        if (defaultValue is null && !reader.IsDBNull(7))
        {
            defaultValue = reader.GetString(7);
        }

        return new Column(name, type, modifier, isRequired, keyPosition, defaultValue)
        {
            BaseType = baseType,
            Number = reader.GetInt16(8),
            Generated = reader.GetString(9),
            Signature = reader.GetString(10),
        };
    }

    /// <returns>The numbers of the columns to which the publication limits a table; null if it does not.</returns>
    private async Task<short[]?> FindColumnListAsync(
        NpgsqlConnection connection, uint table, CancellationToken cancellation)
    {
        if (connection.PostgreSqlVersion.Major < 15)
        {
            return null;
        }

        await using var command = new NpgsqlCommand(
            "SELECT string_to_array(prattrs::text, ' ')::int2[] FROM pg_catalog.pg_publication_rel "
            + $"JOIN pg_catalog.pg_publication p ON p.oid = prpubid WHERE pubname = $1 AND prrelid = '{table}'",
            connection);
        command.Parameters.Add(new NpgsqlParameter { Value = settings.Publication });
        return await command.ExecuteScalarAsync(cancellation) as short[];
    }

    private async Task<CapturedTable> CreateCapturedTableAsync(
        NpgsqlConnection connection,
        string schema,
        string table,
        IReadOnlyList<Column> columns,
        CancellationToken cancellation)
    {
        if (!columns.All(column => _types.ContainsKey(column.Type)))
        {
            _types = await TypeCatalog.LoadAsync(connection, cancellation);
        }

        var captured = new List<CapturedColumn>();
        foreach (var (index, column) in columns.Index())
        {
            var type = _columnTypes.ResolveType(_types, column.Type, column.Modifier);
            captured.Add(new CapturedColumn(column.Name, index, type, !column.IsNeeded, column.Default));
        }

        var key = Enumerable.Range(0, columns.Count)
            .Where(index => columns[index].KeyPosition is not null)
            .OrderBy(index => columns[index].KeyPosition)
            .Select(index => captured[index]);
        return new CapturedTable(settings, Origin.Schema, schema, table, captured, [.. key]);
    }
}
