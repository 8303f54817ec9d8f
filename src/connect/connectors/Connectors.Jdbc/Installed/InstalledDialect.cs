using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;
using DataException = Milena.Connect.Api.DataException;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Adapts the <see cref="DatabaseDialect"/> of an installed package. Anything that the package does not specify falls
/// back to the ADO.NET provider's metadata or to standard SQL.
/// </summary>
internal sealed partial class InstalledDialect(DatabaseDialect description) : Dialect
{
    /// <summary>The offsets of all time zones are multiples of this.</summary>
    private static readonly TimeSpan ZoneStep = TimeSpan.FromMinutes(15);

    private static readonly string[] AddressKeys = ["Data Source", "DataSource", "Server", "Host", "Port", "Database"];

    private char _parameterMarker = description.ParameterMarker ?? '@';

    /// <summary>The SQL type names that the provider lists. Null until the first connection is open.</summary>
    private IReadOnlySet<string>? _typeNames;

    public override string Name => description.Name;

    public override DbProviderFactory Factory => description.Factory;

    public override bool ReadsInPages => description.Limit(1) is not null;

    public override bool ReadsOffsets => false;

    public override bool LocksOthersOut => description.LocksOthersOut;

    public override bool StoresEmptyAsNull => description.StoresEmptyAsNull;

    /// <remarks>Standard SQL has no <c>NULL</c> in the definition of a column.</remarks>
    public override string NullableColumn => "";

    public override string? VariableDecimalColumn =>
        ColumnFor(LogicalTypes.DecimalSchema(ColumnType.ScaleWithoutLimit), isKey: false, hasMicroseconds: false);

    protected override (char Open, char Close) Quotes { get; } = description.Quotes
        ?? ProviderSchema.GetQuotes(description.Factory);

    protected override string TablesSql => description.TablesSql ?? "";

    protected override string ColumnsSql => description.ColumnsSql ?? "";

    protected override string IncarnationSql => description.TableIdSql ?? "";

    public override DbConnectionStringBuilder BuildConnection(JdbcUrl url, ICollection<string> ignored)
    {
        var connection = BuildConnection("");
        description.SetAddress(connection, new DatabaseUrl(url.Database ?? ""));
        foreach (var (name, value) in url.Properties)
        {
            if (name.ToLowerInvariant() is "user" or "password")
            {
                continue;
            }

            if (!description.TrySetProperty(connection, name, value))
            {
                ignored.Add(name);
            }
        }

        return connection;
    }

    public override DbConnectionStringBuilder BuildConnection(string text)
    {
        var connection = Factory.CreateConnectionStringBuilder() ?? [];
        connection.ConnectionString = text;
        return connection;
    }

    public override void Complete(DbConnectionStringBuilder connection, string? user, string? password)
    {
        // Tasks keep their connections, and a pool would hand out broken ones after an outage.
        if (connection.ContainsKey("Pooling"))
        {
            connection["Pooling"] = false;
        }

        description.Complete(connection, user, password);
    }

    public override string Describe(DbConnectionStringBuilder connection)
    {
        using var unopenedConnection = Factory.CreateConnection()!;
        unopenedConnection.ConnectionString = connection.ConnectionString;
        var parts = AddressKeys.Select(FindSetting)
            .Prepend(unopenedConnection.DataSource)
            .Append(unopenedConnection.Database)
            .Where(part => !string.IsNullOrEmpty(part));
        return $"{Name} at {string.Join('/', parts.Distinct())}";

        string? FindSetting(string key) =>
            connection.TryGetValue(key, out var value) ? Convert.ToString(value, CultureInfo.InvariantCulture) : null;
    }

    public override async Task OpenAsync(
        DbConnection connection, string connectionString, CancellationToken cancellation)
    {
        await base.OpenAsync(connection, connectionString, cancellation);
        foreach (var statement in description.SessionSql)
        {
            await using var command = connection.CreateCommand();
            command.CommandText = statement;
            await command.ExecuteNonQueryAsync(cancellation);
        }

        if (_typeNames is null)
        {
            _parameterMarker = description.ParameterMarker ?? ProviderSchema.GetParameterMarker(connection);
            _typeNames = ProviderSchema.GetTypeNames(connection);
        }
    }

    public override string? SetIsolation(string level) =>
        throw new ConfigException(
            $"{SourceConfig.Isolation} cannot be set for {Name}: the source reads with the provider's default.");

    public override string Marker(int index) =>
        _parameterMarker == '?' ? "?" : $"{_parameterMarker}{ParameterName(index)}";

    public override string ParameterName(int index) => string.Create(CultureInfo.InvariantCulture, $"p{index}");

    public override TableName Folded(TableName table)
    {
        if (!description.FoldsToCapitals)
        {
            return table;
        }

        return new TableName(
            table.Catalog?.ToUpperInvariant(), table.Schema?.ToUpperInvariant(), table.Name.ToUpperInvariant());
    }

    public override Task<IReadOnlyList<TableEntry>> ListTablesAsync(
        DbConnection connection, CancellationToken cancellation)
    {
        if (description.TablesSql is not null)
        {
            return base.ListTablesAsync(connection, cancellation);
        }

        return Task.FromResult(ProviderSchema.ListTables(connection, Name));
    }

    public override async Task<IReadOnlyList<Column>> ListColumnsAsync(
        DbConnection connection, TableName table, CancellationToken cancellation)
    {
        if (description.ColumnsSql is not null)
        {
            return await base.ListColumnsAsync(connection, table, cancellation);
        }

        try
        {
            return await ProviderSchema.ListColumnsAsync(
                connection, Quote(table), isTable: true, description, cancellation);
        }
        catch (DbException e) when (!IsTransient(e))
        {
            if (!IsMissingTable(e) && await IsTableListedAsync(connection, table, cancellation))
            {
                throw;
            }

            return [];
        }
    }

    public override Task<IReadOnlyList<Column>> DescribeQueryAsync(
        DbConnection connection, string query, CancellationToken cancellation) =>
        ProviderSchema.ListColumnsAsync(
            connection, $"(\n{query}\n) milena_query", isTable: false, description, cancellation);

    public override async Task<string> FindIncarnationAsync(
        DbConnection connection, TableName table, CancellationToken cancellation)
    {
        if (description.TableIdSql is null)
        {
            return "";
        }

        await using var command = CommandAbout(table, connection, IncarnationSql);
        return Convert.ToString(await command.ExecuteScalarAsync(cancellation), CultureInfo.InvariantCulture) ?? "";
    }

    public override ColumnType Classify(TypeName type) => description.Classify(type) ?? StandardTypes.Classify(type);

    public override string Select(Column column) => description.Select(Quote(column.Name), TypeName.Parse(column.Type));

    public override void Expect(DbCommand command, IReadOnlyList<Column> columns) =>
        description.PrepareReading(command);

    public override object ReadValue(DbDataReader reader, int ordinal)
    {
        var value = reader.GetValue(ordinal);
        if (value is not Stream stream)
        {
            // Reject other objects, such as lists: converting them to a string would yield only their type name.
            if (value is not (byte[] or IConvertible or IFormattable))
            {
                throw new DataException($"Its provider gives a {value.GetType().Name}.");
            }

            return value;
        }

        using (stream)
        {
            using var bytes = new MemoryStream();
            stream.CopyTo(bytes);
            return bytes.ToArray();
        }
    }

    /// <remarks>
    /// Normalizes the number, because the database may return forms such as <c>.5</c> or <c>1E+40</c>.
    /// </remarks>
    public override string ReadNumber(DbDataReader reader, int ordinal)
    {
        var text = base.ReadNumber(reader, ordinal);
        return BigDecimal.TryParse(text, out var number) ? number.ToString() : text;
    }

    public override WideTime? ReadTime(DbDataReader reader, int ordinal)
    {
        if (reader.GetValue(ordinal) is not string text)
        {
            return base.ReadTime(reader, ordinal);
        }

        if (!WideTime.TryParse(text, out var time, out var offset))
        {
            throw new DataException($"{Reasons.FormatValue(text)} is no time.");
        }

        return time - (offset ?? TimeSpan.Zero);
    }

    public override TimeSpan ReadTimeOfDay(DbDataReader reader, int ordinal) => reader.GetValue(ordinal) switch
    {
        TimeOnly time => time.ToTimeSpan(),
        DateTime time => time.TimeOfDay,
        string text => ColumnValues.FindTimeOfDay(text)
            ?? throw new DataException($"{Reasons.FormatValue(text)} is no time of day."),
        var value => (TimeSpan)value,
    };

    public override async Task<WideTime?> ReadNowAsync(
        DbConnection connection,
        string columnType,
        TimeSpan delay,
        TimeZoneInfo? zone,
        bool isEarly,
        CancellationToken cancellation)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = description.ClockSql;
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        if (!await reader.ReadAsync(cancellation) || await reader.IsDBNullAsync(0, cancellation))
        {
            throw new ConnectException($"{Name} gives no time for {description.ClockSql}.");
        }

        var serverTime = ReadTime(reader, 0)!.Value.Clamped;

        // The worker's clock is used only to infer the server's UTC offset. The time itself comes from the server,
        // because the server's clock sets the rows' timestamps.
        var serverOffset = Math.Round((serverTime - DateTime.UtcNow) / ZoneStep) * ZoneStep;
        var utc = serverTime - serverOffset;
        var now = serverTime;
        if (Classify(TypeName.Parse(columnType)).Kind == ColumnKind.Moment)
        {
            now = utc;
        }
        else if (zone is not null)
        {
            now = utc + zone.GetUtcOffset(utc);
        }
        else if (isEarly && utc < serverTime)
        {
            now = utc;
        }

        // Truncate to whole seconds, because a column may store only seconds: a row written later in the same second
        // would have the timestamp of rows already read, and be missed.
        now -= delay;
        return (WideTime)now.AddTicks(-(now.Ticks % TimeSpan.TicksPerSecond));
    }

    public override string TimeIn(Column column) => Quote(column.Name);

    public override void SetTime(DbParameter parameter, WideTime time, string columnType)
    {
        var type = TypeName.Parse(columnType);
        var kind = Classify(type).Kind;
        var value = kind == ColumnKind.Date ? WideTime.OfDays(time.Days) : time;
        description.SetValue(parameter, value, type, kind);
    }

    public override string Limit(int rows) => $" {description.Limit(rows)}";

    public override string? ColumnFor(Schema schema, bool isKey, bool hasMicroseconds)
    {
        var type = StandardTypes.GetColumnType(schema);
        return description.ColumnFor(type, isKey)
            ?? StandardTypes.GetSqlType(type, isKey, _typeNames ?? new HashSet<string>());
    }

    public override string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values) =>
        description.Upsert(table, keys, others, values);

    /// <remarks>
    /// <see cref="DatabaseDialect.SetValue"/> rejects the numbers and years that the database cannot store.
    /// </remarks>
    public override bool Holds(double notFinite) => true;

    public override string? WriteTime(WideTime time, TimeSpan? offset)
    {
        if (offset is not { } utcOffset || time.IsInfinite)
        {
            return time.ToString("");
        }

        var sign = utcOffset < TimeSpan.Zero ? '-' : '+';
        return string.Create(CultureInfo.InvariantCulture, $"{time}{sign}{utcOffset:hh\\:mm}");
    }

    public override void SetValue(
        DbParameter parameter, Schema schema, object? value, TypeName name, ColumnType column) =>
        description.SetValue(parameter, ColumnValues.ConvertForColumn(column, value), name, column.Kind);

    public override bool IsTransient(Exception error) =>
        (error is DbException rejection && description.IsPassing(rejection)) || base.IsTransient(error);

    public override bool IsDataError(DbException error) => description.IsDataError(error);

    public override bool IsMissingTable(DbException error) => description.IsMissingTable(error);

    protected override DbCommand CommandAbout(TableName table, DbConnection connection, string sql)
    {
        var command = connection.CreateCommand();
        var parameters = new Parameters(this, command);
        command.CommandText = TableParameter().Replace(sql, match => parameters.Add(parameter =>
        {
            var name = match.Value == "@name" ? table.Name : table.Schema;
            parameter.DbType = DbType.String;
            parameter.Value = name is null ? DBNull.Value : GetStoredName(name);
        }));
        return command;
    }

    /// <summary>Returns a name as the catalog stores it. Some databases convert unquoted names to upper case.</summary>
    private string GetStoredName(string name)
    {
        var isFolded = description.FoldsToCapitals && Quote(name) == name;
        return isFolded ? name.ToUpperInvariant() : name;
    }

    private async Task<bool> IsTableListedAsync(
        DbConnection connection, TableName table, CancellationToken cancellation)
    {
        var tables = await ListTablesAsync(connection, cancellation);
        return tables
            .Where(entry => entry.Name.Name == table.Name)
            .Any(entry => table.Schema is null || table.Schema == entry.Name.Schema);
    }

    [GeneratedRegex(@"@(schema|name)\b")]
    private static partial Regex TableParameter();
}
