using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Net.Sockets;
using Milena.Connect.Api;

namespace Milena.Connectors.Jdbc;

/// <summary>What differs from database to database.</summary>
internal abstract class Dialect
{
    /// <summary>False leaves plain names without quotes, as <c>quote.sql.identifiers=never</c> wants.</summary>
    public bool QuotesNames { get; init; } = true;

    public abstract string Name { get; }

    public abstract DbProviderFactory Factory { get; }

    /// <summary>Whether open results keep others from writing: they are read in pages then.</summary>
    public virtual bool ReadsInPages => false;

    /// <summary>Whether the server says of a query's column, and not only of a table's, that it is never null.</summary>
    public virtual bool KnowsNullsOfQueries => false;

    /// <summary>Whether a column keeps a value that is not of its type.</summary>
    public virtual bool KeepsAnyValue => false;

    /// <summary>Whether the server takes a time with its offset from UTC. If not, its sessions are in UTC.</summary>
    public virtual bool ReadsOffsets => true;

    public virtual bool HoldsZeroBytes => true;

    /// <summary>A statement for connections that read; null for none.</summary>
    public virtual string? BeforeReading => null;

    /// <summary>Asks how many bytes the server takes at once; null where that is no matter.</summary>
    public virtual string? LongestMessageSql => null;

    /// <summary>What its driver wants of this machine, for the message when it refuses.</summary>
    public virtual string? Needs => null;

    protected abstract (char Open, char Close) Quotes { get; }

    /// <summary>Gives catalog, schema, name, type and <see cref="Reach"/> of all tables.</summary>
    protected abstract string TablesSql { get; }

    /// <summary>Gives the parts of <see cref="Column"/>, for the parameters catalog, schema, name and whole.</summary>
    protected abstract string ColumnsSql { get; }

    /// <summary>
    /// Gives a text that changes when a table is made again, for the parameters of <see cref="ColumnsSql"/>. It may also change when the table is
    /// altered, rebuilt or restored.
    /// </summary>
    protected abstract string IncarnationSql { get; }

    /// <param name="ignored">Takes the names of properties that mean nothing here.</param>
    public abstract DbConnectionStringBuilder BuildConnection(JdbcUrl url, ICollection<string> ignored);

    /// <param name="text">A connection string of .NET.</param>
    public abstract DbConnectionStringBuilder BuildConnection(string text);

    /// <summary>Sets what the connectors rely on.</summary>
    public abstract void Complete(DbConnectionStringBuilder connection, string? user, string? password);

    /// <summary>Names the server and the database.</summary>
    public abstract string Describe(DbConnectionStringBuilder connection);

    /// <summary>Opens a connection, and sets what source and sink rely on in its session.</summary>
    public virtual Task OpenAsync(DbConnection connection, string connectionString, CancellationToken cancellation)
    {
        connection.ConnectionString = connectionString;
        return connection.OpenAsync(cancellation);
    }

    /// <inheritdoc cref="Database.BeforeWriting"/>
    /// <param name="url">Null for a connection string of .NET.</param>
    public virtual string? BeforeWriting(JdbcUrl? url) => null;

    /// <param name="level">As <c>transaction.isolation.mode</c> has it, with spaces: READ COMMITTED.</param>
    /// <returns>Null where it has no meaning.</returns>
    public virtual string? SetIsolation(string level) => null;

    public string Quote(string name)
    {
        var (open, close) = Quotes;
        return QuotesNames || !IsPlain(name) ? $"{open}{name.Replace($"{close}", $"{close}{close}")}{close}" : name;
    }

    public string Quote(TableName table) => string.Join('.', table.Parts.Select(Quote));

    /// <summary>Reads a name as users write it: with quotes or without, and with what stands before it.</summary>
    public virtual TableName ParseName(string text) => SplitName(text) switch
    {
        [var catalog, var schema, var name] => new TableName(catalog, schema, name),
        [var schema, var name] => new TableName(null, schema, name),
        [var name] => new TableName(null, null, name),
        _ => throw new ConfigException($"'{text}' is no name of a table."),
    };

    public async Task<IReadOnlyList<TableEntry>> ListTablesAsync(DbConnection connection, CancellationToken cancellation)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = TablesSql;
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var tables = new List<TableEntry>();
        while (await reader.ReadAsync(cancellation))
        {
            tables.Add(new TableEntry(new TableName(TextOf(reader, 0), TextOf(reader, 1), reader.GetString(2)), reader.GetString(3), (Reach)Convert.ToInt32(reader.GetValue(4), CultureInfo.InvariantCulture)));
        }

        return tables;
    }

    /// <returns>Empty where there is no such table.</returns>
    public async Task<IReadOnlyList<Column>> ListColumnsAsync(DbConnection connection, TableName table, CancellationToken cancellation)
    {
        await using var command = CommandAbout(table, connection, ColumnsSql);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var columns = new List<Column>();
        while (await reader.ReadAsync(cancellation))
        {
            columns.Add(new Column(reader.GetString(0), reader.GetString(1).ToLowerInvariant(), IsTrue(reader, 2), IsTrue(reader, 3), IsTrue(reader, 4), IsTrue(reader, 5)));
        }

        return columns;
    }

    /// <inheritdoc cref="IncarnationSql"/>
    public async Task<string> FindIncarnationAsync(DbConnection connection, TableName table, CancellationToken cancellation)
    {
        // It names the table, so that it waits for a transaction that replaces the table, as the query for the rows would.
        await using var command = CommandAbout(table, connection, $"SELECT ({IncarnationSql}), (SELECT COUNT(*) FROM {Quote(table)} WHERE 1 = 0)");
        return Convert.ToString(await command.ExecuteScalarAsync(cancellation), CultureInfo.InvariantCulture) ?? "";
    }

    /// <summary>The type of a query's column, written as <see cref="Column.Type"/>.</summary>
    public virtual string TypeOf(DbColumn column) =>
        column.DataTypeName is { } name && !name.Contains('(') && column.NumericScale is { } scale && name.ToLowerInvariant() is "decimal" or "numeric"
            ? string.Create(CultureInfo.InvariantCulture, $"{column.DataTypeName}({column.NumericPrecision},{column.NumericScale})").ToLowerInvariant()
            : (column.DataTypeName ?? "").ToLowerInvariant();

    public abstract ColumnType Classify(TypeName type);

    /// <summary>What stands after SELECT for a column, so that the driver gets its whole value.</summary>
    public virtual string Select(Column column) => column.Formula ?? Quote(column.Name);

    /// <summary>Says how the columns of a command's result are to be sent.</summary>
    public virtual void Expect(DbCommand command, IReadOnlyList<Column> columns)
    {
    }

    /// <summary>A decimal number with all of its digits.</summary>
    public virtual string ReadNumber(DbDataReader reader, int ordinal) => Convert.ToString(reader.GetValue(ordinal), CultureInfo.InvariantCulture) ?? "";

    /// <returns>Null for a date that does not exist, such as MySQL's 0000-00-00.</returns>
    public virtual WideTime? ReadTime(DbDataReader reader, int ordinal) => (WideTime)(reader.GetValue(ordinal) switch
    {
        DateTimeOffset moment => moment.UtcDateTime,
        DateOnly date => date.ToDateTime(TimeOnly.MinValue),
        var value => Convert.ToDateTime(value, CultureInfo.InvariantCulture),
    });

    /// <summary>The time since midnight. It may be 24:00, and in MySQL any duration.</summary>
    public virtual TimeSpan ReadTimeOfDay(DbDataReader reader, int ordinal) => reader.GetFieldValue<TimeSpan>(ordinal);

    /// <summary>Columns whose times can be compared with each other, in place of those that tell the time of the last change.</summary>
    public virtual IReadOnlyList<Column> Align(IReadOnlyList<Column> times) => times;

    /// <summary>Whether a column may tell the time of the last change.</summary>
    public virtual bool IsTime(ColumnKind kind) => kind is ColumnKind.Timestamp or ColumnKind.Moment or ColumnKind.Date;

    /// <summary>The present time as a column of this type has it, less a delay, in SQL.</summary>
    /// <param name="zone">Null where the user has named none.</param>
    /// <param name="isEarly">Whether a time that is ahead of the column would leave out changes, and one behind it only delays them. It counts where no zone is named.</param>
    public abstract string Now(string columnType, TimeSpan delay, TimeZoneInfo? zone, bool isEarly);

    /// <summary>A column's time in a form that can be compared with <see cref="SetTime"/>.</summary>
    public virtual string TimeIn(string quotedColumn) => quotedColumn;

    public virtual void SetTime(DbParameter parameter, WideTime time, string columnType) =>
        parameter.Value = DateTime.SpecifyKind(time.Clamped, DateTimeKind.Unspecified);

    /// <summary>Ends a query after so many rows.</summary>
    public virtual string Limit(int rows) => string.Create(CultureInfo.InvariantCulture, $" LIMIT {rows}");

    /// <summary>A new column's type for values of a schema.</summary>
    /// <returns>Null where none can hold them.</returns>
    public abstract string? ColumnFor(Schema schema, bool isKey);

    public static string Insert(string table, IEnumerable<string> columns, IEnumerable<string> values) =>
        $"INSERT INTO {table} ({string.Join(", ", columns)}) VALUES ({string.Join(", ", values)})";

    /// <param name="values">One for each key and then for each other column, ready to be written after VALUES.</param>
    public abstract string Upsert(string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values);

    /// <summary>Whether columns hold this NaN or infinity.</summary>
    public virtual bool Holds(double notFinite) => false;

    /// <summary>Writes a date or time that the driver's own types cannot hold.</summary>
    /// <param name="offset">Of the time from UTC; null for a date.</param>
    /// <returns>Null where the database has no such year.</returns>
    public virtual string? WriteTime(WideTime time, TimeSpan? offset) => null;

    /// <param name="value">As its schema has it, or as <see cref="ColumnWriter"/> has fitted it: moments are <see cref="DateTimeOffset"/>s.</param>
    public virtual void SetValue(DbParameter parameter, Schema schema, object? value) => parameter.Value = value switch
    {
        null => DBNull.Value,
        BigDecimal number => number.ToString(),
        sbyte number => (short)number,
        DateTimeOffset moment => moment.DateTime,
        _ => value,
    };

    /// <summary>Whether the same call may work later: the server is away, or others are in the way.</summary>
    public virtual bool IsPassing(Exception error) =>
        error is DbException { IsTransient: true } or TimeoutException or SocketException or IOException || (error.InnerException is { } inner && IsPassing(inner));

    public abstract bool IsMissingTable(DbException error);

    /// <summary>Splits at dots that stand outside of quotes.</summary>
    protected static IReadOnlyList<string> SplitName(string text)
    {
        var parts = new List<string>();
        var part = new System.Text.StringBuilder();
        char? closing = null;
        for (var i = 0; i < text.Length; i++)
        {
            var c = text[i];
            if (closing is { } end)
            {
                if (c != end)
                {
                    part.Append(c);
                }
                else if (i + 1 < text.Length && text[i + 1] == end)
                {
                    part.Append(c);
                    i++;
                }
                else
                {
                    closing = null;
                }
            }
            else if (part.Length == 0 && c is '"' or '`' or '[')
            {
                closing = c == '[' ? ']' : c;
            }
            else if (c == '.')
            {
                parts.Add(part.ToString());
                part.Clear();
            }
            else
            {
                part.Append(c);
            }
        }

        parts.Add(part.ToString());
        return parts.Any(one => one.Length == 0) ? [] : parts;
    }

    private DbCommand CommandAbout(TableName table, DbConnection connection, string sql)
    {
        var command = connection.CreateCommand();
        command.CommandText = sql;
        foreach (var (name, value) in new[] { ("catalog", table.Catalog), ("schema", table.Schema), ("name", table.Name), ("whole", Quote(table)) })
        {
            if (sql.Contains("@" + name, StringComparison.Ordinal))
            {
                var parameter = command.CreateParameter();
                (parameter.ParameterName, parameter.DbType, parameter.Value) = (name, DbType.String, value ?? (object)DBNull.Value);
                command.Parameters.Add(parameter);
            }
        }

        return command;
    }

    private static bool IsPlain(string name) => name.Length > 0 && !char.IsAsciiDigit(name[0]) && name.All(c => c == '_' || char.IsAsciiLetterOrDigit(c));

    private static string? TextOf(DbDataReader reader, int ordinal) => reader.IsDBNull(ordinal) ? null : reader.GetString(ordinal);

    private static bool IsTrue(DbDataReader reader, int ordinal) => !reader.IsDBNull(ordinal) && Convert.ToBoolean(reader.GetValue(ordinal), CultureInfo.InvariantCulture);
}
