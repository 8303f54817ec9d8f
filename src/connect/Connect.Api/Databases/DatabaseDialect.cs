using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Milena.Connect.Api.Databases;

/// <summary>
/// Describes a relational database to the JDBC source and sink: its ADO.NET provider, and how its SQL differs from the
/// standard. Every public subclass is a plug-in. Information that a subclass does not supply is taken from the
/// provider's <see cref="DbConnection.GetSchema(string)"/>.
/// </summary>
public abstract class DatabaseDialect
{
    /// <summary>The database's name in messages, such as <c>Firebird</c>.</summary>
    public abstract string Name { get; }

    /// <summary>The words that follow <c>jdbc:</c> in its URLs, in lower case.</summary>
    public abstract IReadOnlyList<string> Schemes { get; }

    /// <summary>The ADO.NET provider.</summary>
    public abstract DbProviderFactory Factory { get; }

    /// <summary>
    /// The characters that quote an identifier. If null, the provider's command builder decides, or else double quotes
    /// are used.
    /// </summary>
    public virtual (char Open, char Close)? Quotes => null;

    /// <summary>
    /// The prefix of parameter names, or <c>?</c> for positional parameters. If null, the provider's marker is used.
    /// </summary>
    public virtual char? ParameterMarker => null;

    /// <summary>
    /// Whether the database converts unquoted identifiers to upper case. If so, the sink also looks for its table under
    /// the upper-case name.
    /// </summary>
    public virtual bool FoldsToCapitals => false;

    /// <summary>
    /// Whether an open connection locks the database for other programs. If so, the connectors close their connections
    /// whenever they are idle.
    /// </summary>
    public virtual bool LocksOthersOut => false;

    /// <summary>
    /// Whether the database stores null in place of an empty text or empty bytes. The sink's status then says so.
    /// </summary>
    public virtual bool StoresEmptyAsNull => false;

    /// <summary>The statements to run on each new connection.</summary>
    public virtual IReadOnlyList<string> SessionSql => [];

    /// <summary>The query for the time that the database's clock shows, without a time zone.</summary>
    public virtual string ClockSql => "SELECT LOCALTIMESTAMP";

    /// <summary>
    /// The query that lists all tables. It returns the catalog, the schema (both may be null), the name, the type
    /// (<c>TABLE</c> or <c>VIEW</c>), and 0 for a table in the default schema or 1 otherwise. If the query is null, the
    /// provider's <c>Tables</c> collection is read instead.
    /// </summary>
    public virtual string? TablesSql => null;

    /// <summary>
    /// The query that lists the columns of the table <c>@name</c> in <c>@schema</c> (null for the default schema). It
    /// returns the name, the type and four flags: nullable, part of the primary key, auto-increment, and set to the
    /// current time by each update. If the query is null, the provider describes the table.
    /// </summary>
    public virtual string? ColumnsSql => null;

    /// <summary>
    /// The query for a value that changes when the table <c>@name</c> in <c>@schema</c> is dropped and made again. If
    /// null, the source notices that only when it sees the table missing.
    /// </summary>
    public virtual string? TableIdSql => null;

    /// <summary>
    /// Fills the connection string from a URL. By default it sets <c>Server</c>, <c>Port</c> and <c>Database</c>.
    /// </summary>
    /// <exception cref="ConfigException">The URL is malformed.</exception>
    public virtual void SetAddress(DbConnectionStringBuilder connection, DatabaseUrl url)
    {
        var (host, port, database) = url.ToServer();
        connection["Server"] = host;
        connection["Database"] = database;
        if (port is not null)
        {
            connection["Port"] = port;
        }
    }

    /// <summary>
    /// Applies a URL property other than user and password. By default, a property is applied only if the provider has
    /// a connection string keyword of the same name.
    /// </summary>
    /// <returns>False if the property is not supported. The connector's status lists such properties.</returns>
    public virtual bool TrySetProperty(DbConnectionStringBuilder connection, string name, string value)
    {
        if (!connection.ContainsKey(name))
        {
            return false;
        }

        connection[name] = value;
        return true;
    }

    /// <summary>
    /// Adds the credentials, and the options that the dialect relies on. By default it sets <c>User ID</c> and
    /// <c>Password</c>.
    /// </summary>
    /// <param name="user">Null if none is given, and likewise the password.</param>
    public virtual void Complete(DbConnectionStringBuilder connection, string? user, string? password)
    {
        if (user is not null)
        {
            connection["User ID"] = user;
        }

        if (password is not null)
        {
            connection["Password"] = password;
        }
    }

    /// <summary>Maps a database type to the kind of values that it holds.</summary>
    /// <returns>Null to use the type's meaning in standard SQL or in the provider.</returns>
    public virtual ColumnType? Classify(TypeName type) => null;

    /// <summary>The type of a column that the sink creates.</summary>
    /// <param name="type">A decimal has the precision 0 if its values have no fixed scale, and otherwise 38.</param>
    /// <returns>Null for the type of standard SQL, or the provider's type for long texts and bytes.</returns>
    public virtual string? ColumnFor(ColumnType type, bool isKey) => null;

    /// <summary>
    /// The SQL expression that reads a column. If the provider cannot read a type without loss, convert the column to
    /// text: a number to its digits, and a date or time to ISO 8601.
    /// </summary>
    /// <param name="column">The name, in quotes.</param>
    public virtual string Select(string column, TypeName type) => column;

    /// <summary>Sets the provider's options for a command that reads a table, such as streaming.</summary>
    public virtual void PrepareReading(DbCommand command)
    {
    }

    /// <summary>
    /// The clause behind <c>ORDER BY</c> that limits the rows. The source then reads in pages, which suits a provider
    /// that holds whole results in memory. If null, one query streams all rows.
    /// </summary>
    public virtual string? Limit(int rows) => null;

    /// <summary>
    /// The statement that inserts a row, or updates the row with its key. By default, the <c>MERGE</c> of standard SQL.
    /// </summary>
    /// <param name="table">The quoted table name.</param>
    /// <param name="keys">The quoted names of the key columns.</param>
    /// <param name="others">The quoted names of the non-key columns.</param>
    /// <param name="values">
    /// The parameters of the keys, and then of the other columns. Use each once, and in this order.
    /// </param>
    public virtual string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values)
    {
        var source = $"(VALUES ({string.Join(", ", values)})) incoming ({string.Join(", ", keys.Concat(others))})";
        return Merge(table, source, keys, others);
    }

    /// <summary>Gives a parameter its value.</summary>
    /// <param name="value">
    /// Null, or converted for the column: a <see cref="bool"/>, <see cref="short"/>, <see cref="int"/>,
    /// <see cref="long"/>, <see cref="float"/>, <see cref="double"/>, <see cref="BigDecimal"/>, <see cref="string"/>,
    /// bytes, a <see cref="TimeSpan"/> since midnight, or a <see cref="WideTime"/>, which is in UTC for a
    /// <see cref="ColumnKind.Moment"/>.
    /// </param>
    /// <param name="type">The column's type.</param>
    /// <param name="kind">What that type holds.</param>
    /// <exception cref="DataException">
    /// The database cannot hold the value. By default: NaN, infinity, 24:00, years outside of 1 to 9999.
    /// </exception>
    public virtual void SetValue(DbParameter parameter, object? value, TypeName type, ColumnKind kind)
    {
        parameter.Value = value switch
        {
            null => DBNull.Value,
            float or double when !double.IsFinite(Convert.ToDouble(value, CultureInfo.InvariantCulture)) =>
                throw new DataException($"{Name} has no such number."),
            TimeSpan { Ticks: < 0 or >= TimeSpan.TicksPerDay } =>
                throw new DataException($"{Name} has no such time of day."),
            WideTime { FitsDateTime: false } => throw new DataException($"{Name} has no such year."),
            WideTime time when kind == ColumnKind.Moment => new DateTimeOffset(time.Clamped),
            WideTime time => DateTime.SpecifyKind(time.Clamped, DateTimeKind.Unspecified),
            BigDecimal number when TryConvertExactly(number, out var exactDecimal) => exactDecimal,
            BigDecimal number => number.ToString(),
            _ => value,
        };
        if (value is null)
        {
            // A null without a type is sent as a text, which not every database converts.
            parameter.DbType = kind switch
            {
                ColumnKind.Boolean => DbType.Boolean,
                >= ColumnKind.Int8 and <= ColumnKind.Int64 => DbType.Int64,
                ColumnKind.Float32 or ColumnKind.Float64 => DbType.Double,
                ColumnKind.Decimal => DbType.Decimal,
                ColumnKind.Bytes => DbType.Binary,
                ColumnKind.Date => DbType.Date,
                ColumnKind.Time => DbType.Time,
                ColumnKind.Timestamp or ColumnKind.Moment => DbType.DateTime,
                _ => DbType.String,
            };
        }
    }

    /// <summary>
    /// Whether the error is transient, such as a lost connection, a deadlock or a full disk. An override need not cover
    /// socket errors, or errors that the provider already marks as transient.
    /// </summary>
    public virtual bool IsPassing(DbException error) => false;

    /// <summary>
    /// Whether the error is known to be caused by a row's values. The sink rejects a record only for such errors. The
    /// default covers the SQLSTATE classes 22 (data exception) and 23 (constraint violation), and 42804 (type
    /// mismatch).
    /// </summary>
    public virtual bool IsDataError(DbException error) => error.SqlState is ['2', '2' or '3', ..] or "42804";

    /// <summary>Whether a query failed because a table does not exist. The source then waits for the table.</summary>
    public virtual bool IsMissingTable(DbException error) => false;

    /// <summary>A <c>MERGE</c> statement for <see cref="Upsert"/>.</summary>
    /// <param name="source">
    /// What follows <c>USING</c>: one row with the table's column names, and the alias <c>incoming</c>.
    /// </param>
    protected static string Merge(string table, string source, IReadOnlyList<string> keys, IReadOnlyList<string> others)
    {
        var columns = keys.Concat(others).ToList();
        var updateClause = "";
        if (others.Count > 0)
        {
            var assignments = others.Select(column => $"{column} = incoming.{column}");
            updateClause = $" WHEN MATCHED THEN UPDATE SET {string.Join(", ", assignments)}";
        }

        var keyConditions = keys.Select(key => $"existing.{key} = incoming.{key}");
        var insertedValues = columns.Select(column => $"incoming.{column}");
        return $"MERGE INTO {table} existing USING {source}"
            + $" ON ({string.Join(" AND ", keyConditions)}){updateClause}"
            + $" WHEN NOT MATCHED THEN INSERT ({string.Join(", ", columns)})"
            + $" VALUES ({string.Join(", ", insertedValues)})";
    }

    /// <returns>
    /// False if the number is too large for a <see cref="decimal"/>, or its digits or scale would change.
    /// </returns>
    private static bool TryConvertExactly(BigDecimal number, out decimal result) =>
        decimal.TryParse(number.ToString(), CultureInfo.InvariantCulture, out result) && (BigDecimal)result == number;
}
