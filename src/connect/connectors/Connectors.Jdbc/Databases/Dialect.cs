using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Net.Sockets;

namespace Milena.Connectors.Jdbc;

/// <summary>The SQL, the types and the driver settings that differ between databases.</summary>
internal abstract class Dialect
{
    /// <summary>If false, plain identifiers are not quoted (<c>quote.sql.identifiers=never</c>).</summary>
    public bool QuotesNames { get; init; } = true;

    public abstract string Name { get; }

    public abstract DbProviderFactory Factory { get; }

    /// <summary>True if an open result set blocks writers. The source then reads tables in pages.</summary>
    public virtual bool ReadsInPages => false;

    /// <summary>
    /// Whether the server reports nullability reliably for the columns of a query, not only for those of a table.
    /// </summary>
    public virtual bool KnowsNullsOfQueries => false;

    /// <summary>Whether a column can store values of other types than its declared one.</summary>
    public virtual bool KeepsAnyValue => false;

    /// <summary>
    /// Whether the server accepts a time with a UTC offset. If not, the dialect sets its sessions to UTC.
    /// </summary>
    public virtual bool ReadsOffsets => true;

    /// <summary>Whether strings can contain the NUL character.</summary>
    public virtual bool HoldsZeroBytes => true;

    /// <inheritdoc cref="DatabaseDialect.LocksOthersOut"/>
    public virtual bool LocksOthersOut => false;

    /// <inheritdoc cref="DatabaseDialect.StoresEmptyAsNull"/>
    public virtual bool StoresEmptyAsNull => false;

    /// <summary>The SQL that follows the type of a new nullable column.</summary>
    public virtual string NullableColumn => " NULL";

    /// <summary>The SQL statement that a source runs on each new connection; null for none.</summary>
    public virtual string? BeforeReading => null;

    /// <summary>
    /// The SQL query for the size of the largest message that the server accepts, in bytes. Null if no limit needs
    /// checking.
    /// </summary>
    public virtual string? MaxMessageSqlLength => null;

    /// <summary>
    /// What the driver requires of the machine. Added to the error message when the driver reports that it is not
    /// supported.
    /// </summary>
    public virtual string? Needs => null;

    protected abstract (char Open, char Close) Quotes { get; }

    /// <summary>The SQL query for the catalog, schema, name, type and <see cref="Reach"/> of all tables.</summary>
    protected abstract string TablesSql { get; }

    /// <summary>
    /// The SQL query for the fields of each <see cref="Column"/>. It may use @catalog, @schema, @name and @whole (the
    /// full name).
    /// </summary>
    protected abstract string ColumnsSql { get; }

    /// <summary>
    /// The SQL query for a table's incarnation: a string that changes when the table is recreated. It may also change
    /// when the table is altered, rebuilt or restored. The query has the parameters of <see cref="ColumnsSql"/>.
    /// </summary>
    protected abstract string IncarnationSql { get; }

    /// <param name="ignored">Receives the names of the URL properties that are not supported.</param>
    public abstract DbConnectionStringBuilder BuildConnection(JdbcUrl url, ICollection<string> ignored);

    /// <param name="text">A .NET connection string.</param>
    public abstract DbConnectionStringBuilder BuildConnection(string text);

    /// <summary>Adds the credentials, and the driver options that the connectors rely on.</summary>
    public abstract void Complete(DbConnectionStringBuilder connection, string? user, string? password);

    /// <summary>Names the server and the database for messages.</summary>
    public abstract string Describe(DbConnectionStringBuilder connection);

    /// <summary>Opens a connection, and applies the session settings that the source and the sink rely on.</summary>
    public virtual Task OpenAsync(DbConnection connection, string connectionString, CancellationToken cancellation)
    {
        connection.ConnectionString = connectionString;
        return connection.OpenAsync(cancellation);
    }

    /// <inheritdoc cref="Database.BeforeWriting"/>
    /// <param name="url">Null if the user gave a .NET connection string.</param>
    public virtual string? BeforeWriting(JdbcUrl? url) => null;

    /// <param name="level">The value of <c>transaction.isolation.mode</c> with spaces, such as READ COMMITTED.</param>
    /// <returns>The SQL statement, or null if the database has none.</returns>
    public virtual string? SetIsolation(string level) => null;

    /// <summary>Returns the placeholder that refers to a parameter in SQL text.</summary>
    public virtual string Marker(int index) => ParameterName(index);

    public virtual string ParameterName(int index) => string.Create(CultureInfo.InvariantCulture, $"@p{index}");

    /// <summary>The name that a table has if it was created without quotes.</summary>
    public virtual TableName Folded(TableName table) => table;

    public string Quote(string name)
    {
        var (open, close) = Quotes;
        if (!QuotesNames && IsPlainIdentifier(name))
        {
            return name;
        }

        var escaped = name.Replace($"{close}", $"{close}{close}");
        return $"{open}{escaped}{close}";
    }

    public string Quote(TableName table) => string.Join('.', table.Parts.Select(Quote));

    /// <summary>
    /// Parses a table name from the settings. It may be quoted, and qualified with a schema and a catalog.
    /// </summary>
    public virtual TableName ParseName(string text) => SplitName(text) switch
    {
        [var catalog, var schema, var name] => new TableName(catalog, schema, name),
        [var schema, var name] => new TableName(null, schema, name),
        [var name] => new TableName(null, null, name),
        _ => throw new ConfigException($"'{text}' is no name of a table."),
    };

    public virtual async Task<IReadOnlyList<TableEntry>> ListTablesAsync(
        DbConnection connection, CancellationToken cancellation)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = TablesSql;
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var tables = new List<TableEntry>();
        while (await reader.ReadAsync(cancellation))
        {
            tables.Add(new TableEntry(
                new TableName(GetStringOrNull(reader, 0), GetStringOrNull(reader, 1), reader.GetString(2)),
                reader.GetString(3),
                (Reach)Convert.ToInt32(reader.GetValue(4), CultureInfo.InvariantCulture)));
        }

        return tables;
    }

    /// <returns>Empty if the table does not exist.</returns>
    public virtual async Task<IReadOnlyList<Column>> ListColumnsAsync(
        DbConnection connection, TableName table, CancellationToken cancellation)
    {
        await using var command = CommandAbout(table, connection, ColumnsSql);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var columns = new List<Column>();
        while (await reader.ReadAsync(cancellation))
        {
            columns.Add(ReadColumn(reader));
        }

        return columns;
    }

    /// <summary>Reads a row of <see cref="ColumnsSql"/>.</summary>
    protected virtual Column ReadColumn(DbDataReader reader) =>
        new(reader.GetString(0), reader.GetString(1).ToLowerInvariant(),
            IsTrue(reader, 2), IsTrue(reader, 3), IsTrue(reader, 4), IsTrue(reader, 5));

    /// <inheritdoc cref="IncarnationSql"/>
    public virtual async Task<string> FindIncarnationAsync(
        DbConnection connection, TableName table, CancellationToken cancellation)
    {
        // The second subquery uses the table only to wait for a transaction that is replacing it, as the query for the
        // rows would.
        await using var command = CommandAbout(
            table, connection, $"SELECT ({IncarnationSql}), (SELECT COUNT(*) FROM {Quote(table)} WHERE 1 = 0)");
        return Convert.ToString(await command.ExecuteScalarAsync(cancellation), CultureInfo.InvariantCulture) ?? "";
    }

    public virtual async Task<IReadOnlyList<Column>> DescribeQueryAsync(
        DbConnection connection, string query, CancellationToken cancellation)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = query;
        await using var reader = await command.ExecuteReaderAsync(CommandBehavior.SchemaOnly, cancellation);

        // An outer join can make a NOT NULL column null. Trust the nullability only if the server reports it for the
        // query itself.
        var columns = await reader.GetColumnSchemaAsync(cancellation);
        return [.. columns.Select(column => new Column(column.ColumnName, TypeOf(column), IsNullable(column)))];

        bool IsNullable(DbColumn column) => !KnowsNullsOfQueries || column.AllowDBNull != false;
    }

    /// <summary>The type of a query's column, in the format of <see cref="Column.Type"/>.</summary>
    public virtual string TypeOf(DbColumn column)
    {
        var name = (column.DataTypeName ?? "").ToLowerInvariant();
        if (name is "decimal" or "numeric" && column.NumericScale is { } scale)
        {
            return string.Create(CultureInfo.InvariantCulture, $"{name}({column.NumericPrecision},{scale})");
        }

        return name;
    }

    /// <summary>How many digits of a second's fraction a time column stores exactly; null if unknown.</summary>
    public virtual int? GetFractionDigits(TypeName type) => type.First;

    /// <summary>Whether a column rounds this time although it has enough digits.</summary>
    public virtual bool RoundsMilliseconds(TypeName type, Int128 ticks) => false;

    /// <summary>Whether a column may silently store a question mark for a letter outside of its code page.</summary>
    public virtual bool MayReplaceLetters(TypeName type) => false;

    public abstract ColumnType Classify(TypeName type);

    /// <summary>
    /// The SELECT expression for a column. A dialect converts the column if the driver could not read its full value
    /// otherwise.
    /// </summary>
    public virtual string Select(Column column) => column.Formula ?? Quote(column.Name);

    /// <summary>Sets the format in which the server sends each column of the command's result.</summary>
    public virtual void Expect(DbCommand command, IReadOnlyList<Column> columns)
    {
    }

    /// <summary>Reads a value that is neither a decimal nor a time.</summary>
    public virtual object ReadValue(DbDataReader reader, int ordinal) => reader.GetValue(ordinal);

    /// <summary>Reads a decimal number as a string, so that no digit is lost.</summary>
    public virtual string ReadNumber(DbDataReader reader, int ordinal) =>
        Convert.ToString(reader.GetValue(ordinal), CultureInfo.InvariantCulture) ?? "";

    /// <returns>Null for a date that does not exist, such as MySQL's 0000-00-00.</returns>
    public virtual WideTime? ReadTime(DbDataReader reader, int ordinal) => (WideTime)(reader.GetValue(ordinal) switch
    {
        DateTimeOffset moment => moment.UtcDateTime,
        DateOnly date => date.ToDateTime(TimeOnly.MinValue),
        var value => Convert.ToDateTime(value, CultureInfo.InvariantCulture),
    });

    /// <summary>
    /// Reads an invalid date, for which <see cref="ReadTime"/> returns null, as a string with the same sort order:
    /// <c>2025-02-30 00:00:00.000000</c>.
    /// </summary>
    /// <returns>Null if the database cannot store invalid dates.</returns>
    public virtual string? ReadInvalidTime(DbDataReader reader, int ordinal) => null;

    /// <summary>
    /// The SQL expression that formats a time as <see cref="ReadInvalidTime"/> does. Null if the database cannot store
    /// invalid dates.
    /// </summary>
    public virtual string? FormatTime(string time) => null;

    /// <summary>The time since midnight. It may be 24:00, and in MySQL any duration.</summary>
    public virtual TimeSpan ReadTimeOfDay(DbDataReader reader, int ordinal) => reader.GetFieldValue<TimeSpan>(ordinal);

    /// <summary>
    /// Converts a table's timestamp columns, if necessary, so that their values can be compared with each other.
    /// </summary>
    public virtual IReadOnlyList<Column> Align(IReadOnlyList<Column> times) => times;

    /// <summary>
    /// Whether a column of this kind can serve as a timestamp column, which holds the time of a row's last change.
    /// </summary>
    public virtual bool IsTime(ColumnKind kind) => kind is ColumnKind.Timestamp or ColumnKind.Moment or ColumnKind.Date;

    /// <summary>
    /// The SQL expression for the current time minus a delay, comparable with a column of the given type.
    /// </summary>
    /// <param name="zone">Null if <c>db.timezone</c> is not set.</param>
    /// <param name="isEarly">
    /// Matters only without a zone, when the column may hold local time or UTC. True prefers the earlier clock: a time
    /// ahead of the column would skip changes, while a time behind it only delays them.
    /// </param>
    /// <returns>Null if the dialect has <see cref="ReadNowAsync"/> instead.</returns>
    public virtual string? Now(string columnType, TimeSpan delay, TimeZoneInfo? zone, bool isEarly) => null;

    /// <summary>
    /// The value of <see cref="Now"/>, for <see cref="SetTime"/>. Null if the dialect has an expression for it.
    /// </summary>
    public virtual Task<WideTime?> ReadNowAsync(
        DbConnection connection,
        string columnType,
        TimeSpan delay,
        TimeZoneInfo? zone,
        bool isEarly,
        CancellationToken cancellation) =>
        Task.FromResult<WideTime?>(null);

    /// <summary>
    /// The SQL expression for a column's time, comparable with a parameter from <see cref="SetTime"/>.
    /// </summary>
    public virtual string TimeIn(Column column) => Select(column);

    /// <summary>
    /// The SQL condition for rows whose timestamp is missing or invalid, and so cannot serve as a source offset.
    /// </summary>
    public virtual string HasNoTime(Column column) => $"{TimeIn(column)} IS NULL";

    public virtual void SetTime(DbParameter parameter, WideTime time, string columnType) =>
        parameter.Value = DateTime.SpecifyKind(time.Clamped, DateTimeKind.Unspecified);

    /// <summary>The SQL clause that limits the number of rows.</summary>
    public virtual string Limit(int rows) => string.Create(CultureInfo.InvariantCulture, $" LIMIT {rows}");

    /// <summary>The SQL type for a new column that stores values of the schema.</summary>
    /// <returns>Null if the database has no suitable type.</returns>
    public abstract string? ColumnFor(Schema schema, bool isKey, bool hasMicroseconds);

    public static string Insert(string table, IEnumerable<string> columns, IEnumerable<string> values) =>
        $"INSERT INTO {table} ({string.Join(", ", columns)}) VALUES ({string.Join(", ", values)})";

    /// <param name="values">
    /// The SQL expressions for the VALUES clause: first for the keys, then for the other columns.
    /// </param>
    public abstract string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values);

    /// <summary>Whether the database can store the given NaN or infinity.</summary>
    public virtual bool Holds(double notFinite) => false;

    /// <summary>Formats a date or time that the driver's own types cannot hold.</summary>
    /// <param name="offset">The time's UTC offset; null for a date.</param>
    /// <returns>Null if the year is outside the database's range.</returns>
    public virtual string? WriteTime(WideTime time, TimeSpan? offset) => null;

    /// <param name="value">
    /// The field's value, possibly converted by <see cref="ColumnWriter"/>. Instants are of type
    /// <see cref="DateTimeOffset"/>.
    /// </param>
    public virtual void SetValue(DbParameter parameter, Schema schema, object? value) => parameter.Value = value switch
    {
        null => DBNull.Value,
        BigDecimal number => number.ToString(),
        sbyte number => (short)number,
        DateTimeOffset moment => moment.DateTime,
        _ => value,
    };

    /// <summary>Sets a value for a column of a known type.</summary>
    /// <exception cref="Connect.Api.DataException">The column cannot hold the value.</exception>
    public virtual void SetValue(
        DbParameter parameter, Schema schema, object? value, TypeName name, ColumnType column) =>
        SetValue(parameter, schema, value);

    /// <summary>
    /// Whether the error is transient, such as a lock conflict, or a server that is unreachable, read-only or full.
    /// </summary>
    public virtual bool IsTransient(Exception error) =>
        error is DbException { IsTransient: true } or TimeoutException or SocketException or IOException
            || (error.InnerException is { } inner && IsTransient(inner));

    /// <inheritdoc cref="DatabaseDialect.IsDataError"/>
    public abstract bool IsDataError(DbException error);

    /// <summary>Whether a rollback undoes what was written to the table.</summary>
    public virtual Task<bool> HasTransactionsAsync(
        DbConnection connection, TableName table, CancellationToken cancellation) => Task.FromResult(true);

    /// <summary>
    /// The type of a new column for decimals without a fixed scale; null if it is the type for other decimals.
    /// </summary>
    public virtual string? VariableDecimalColumn => null;

    public abstract bool IsMissingTable(DbException error);

    /// <summary>Splits a qualified name at the dots outside quotes.</summary>
    protected static IReadOnlyList<string> SplitName(string text)
    {
        var parts = new List<string>();
        var part = new System.Text.StringBuilder();
        char? closingQuote = null;
        for (var i = 0; i < text.Length; i++)
        {
            var character = text[i];
            if (closingQuote is { } end)
            {
                if (character != end)
                {
                    part.Append(character);
                }
                else if (i + 1 < text.Length && text[i + 1] == end)
                {
                    part.Append(character);
                    i++;
                }
                else
                {
                    closingQuote = null;
                }
            }
            else if (part.Length == 0 && character is '"' or '`' or '[')
            {
                closingQuote = character == '[' ? ']' : character;
            }
            else if (character == '.')
            {
                parts.Add(part.ToString());
                part.Clear();
            }
            else
            {
                part.Append(character);
            }
        }

        parts.Add(part.ToString());
        return parts.Any(item => item.Length == 0) ? [] : parts;
    }

    /// <summary>Creates a catalog query about a table, binding the name parameters that the SQL uses.</summary>
    protected virtual DbCommand CommandAbout(TableName table, DbConnection connection, string sql)
    {
        var command = connection.CreateCommand();
        command.CommandText = sql;
        foreach (var (name, value) in new[]
        {
            ("catalog", table.Catalog),
            ("schema", table.Schema),
            ("name", table.Name),
            ("whole", Quote(table)),
        })
        {
            if (sql.Contains("@" + name, StringComparison.Ordinal))
            {
                var parameter = command.CreateParameter();
                parameter.ParameterName = name;
                parameter.DbType = DbType.String;
                parameter.Value = value ?? (object)DBNull.Value;
                command.Parameters.Add(parameter);
            }
        }

        return command;
    }

    private static bool IsPlainIdentifier(string name) =>
        name.Length > 0 && !char.IsAsciiDigit(name[0]) && name.All(c => c == '_' || char.IsAsciiLetterOrDigit(c));

    private static string? GetStringOrNull(DbDataReader reader, int ordinal) =>
        reader.IsDBNull(ordinal) ? null : reader.GetString(ordinal);

    private static bool IsTrue(DbDataReader reader, int ordinal) =>
        !reader.IsDBNull(ordinal) && Convert.ToBoolean(reader.GetValue(ordinal), CultureInfo.InvariantCulture);
}
