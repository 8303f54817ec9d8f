using Milena.Connect.Api;
using Milena.Connect.Api.Databases;
using Milena.Connect.Runtime;
using Milena.Connectors.Jdbc;
using Milena.Connectors.Oracle;
using Milena.Support;
using Oracle.ManagedDataAccess.Client;
using Oracle.ManagedDataAccess.Types;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>Tests the database dialects that are installed as packages, without a database server.</summary>
public sealed class DatabasePackageTests : IDisposable
{
    private readonly string _plugins = Directory.CreateTempSubdirectory("milena-dialects-").FullName;

    [Fact]
    public async Task A_running_worker_supports_a_database_as_soon_as_its_package_is_installed()
    {
        var connector = new PluginCatalog([typeof(JdbcSinkConnector).Assembly], [_plugins])
            .FindConnector("JdbcSink")!.Create<Connector>();
        var config = Config("jdbc:firebirdsql://asgard/demo");
        var problem = Assert.Single(await connector.FindProblemsAsync(config, default));
        Assert.Contains("milena connect install Milena.Connectors.Firebird", problem.Message, StringComparison.Ordinal);

        TestDatabase.Install("firebird", _plugins);

        Assert.Empty(await connector.FindProblemsAsync(config, default));
    }

    [Theory]
    [InlineData("thin:@//asgard:1521/shop", "asgard:1521/shop", "", "")]
    [InlineData("thin:@asgard/shop?user=thor&password=h%26mmer", "asgard/shop", "thor", "h&mmer")]
    [InlineData("thin:thor/hammer@tcps://asgard:2484/shop", "tcps://asgard:2484/shop", "thor", "hammer")]
    [InlineData("thin:thor/\"h@m?er\"@shop_high?TNS_ADMIN=/wallet", "shop_high", "thor", "h@m?er")]
    [InlineData(
        "thin:@asgard:1521:orcl",
        "(DESCRIPTION=(ADDRESS=(PROTOCOL=TCP)(HOST=asgard)(PORT=1521))(CONNECT_DATA=(SID=orcl)))",
        "",
        "")]
    [InlineData("thin:@(DESCRIPTION=(ADDRESS=(HOST=asgard)))", "(DESCRIPTION=(ADDRESS=(HOST=asgard)))", "", "")]
    public void An_Oracle_url_is_parsed_into_data_source_user_and_password(
        string url, string source, string user, string password)
    {
        var database = ParseDatabaseUrl($"jdbc:oracle:{url}");

        var connection = new OracleConnectionStringBuilder(database.ConnectionString);
        Assert.Equal(
            (source, user, password, false),
            (connection.DataSource, connection.UserID, connection.Password, connection.Pooling));
        Assert.Equal($"Oracle at {source}", database.Where);
        Assert.Empty(database.Ignored);
    }

    [Theory]
    [InlineData(
        "jdbc:firebirdsql://asgard:3051//data/shop.fdb?user=thor&password=hammer", "Firebird at asgard//data/shop.fdb")]
    [InlineData("jdbc:firebird:asgard/3051:shop", "Firebird at asgard/shop")]
    [InlineData("jdbc:duckdb:/data/./shop.duckdb", "DuckDB at /data/shop.duckdb")]
    public void Messages_name_the_database(string url, string where) =>
        Assert.Equal(where, ParseDatabaseUrl(url).Where);

    [Fact]
    public void A_native_connection_string_is_accepted_with_a_dialect_name() => Assert.Equal(
        "Oracle at asgard/shop",
        Database.From(
            Config("Data Source=asgard/shop;User Id=thor;Password=hammer", "OracleDatabaseDialect"),
            TestDatabase.Installed).Where);

    [Theory]
    [InlineData("jdbc:oracle:thin:thor/hammer", "must look like jdbc:oracle:thin:@")]
    [InlineData("jdbc:firebirdsql://asgard", "must end in //host:port/database")]
    [InlineData("jdbc:firebirdsql://asgard:0/shop", "is no port")]
    [InlineData("jdbc:firebirdsql:embedded:/data/shop.fdb", "over TCP")]
    [InlineData("jdbc:duckdb:", "needs a file")]
    [InlineData("jdbc:duckdb:/data/shop.duckdb?nonsense=1", "nonsense")]
    [InlineData("jdbc:db2://asgard/shop", "jdbc:sqlite:, jdbc:bare:")]
    public void An_invalid_url_is_rejected_with_a_reason(string url, string expected) =>
        Assert.Contains(
            expected, Assert.Throws<ConfigException>(() => ParseDatabaseUrl(url)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("jdbc:oracle:thin:thor/hammer@//127.0.0.1:PORT/shop")]
    [InlineData("jdbc:firebirdsql://127.0.0.1:PORT/shop?user=thor&password=hammer")]
    public async Task A_refused_connection_is_a_transient_error(string url)
    {
        var database = ParseDatabaseUrl(url.Replace("PORT", $"{FreePorts.One()}", StringComparison.Ordinal));
        var error = await Record.ExceptionAsync(() => database.OpenAsync(default));
        Assert.True(database.Dialect.IsTransient(error), error.ToString());
    }

    [Fact]
    public void The_Oracle_upsert_is_a_MERGE_that_does_not_update_key_columns() => Assert.Equal(
        "MERGE INTO T existing USING (SELECT :p0 K, :p1 V FROM DUAL) incoming ON (existing.K = incoming.K) "
        + "WHEN MATCHED THEN UPDATE SET V = incoming.V WHEN NOT MATCHED THEN INSERT (K, V) VALUES (incoming.K, incoming.V)",
        new OracleDatabaseDialect().Upsert("T", ["K"], ["V"], [":p0", ":p1"]));

    [Theory]
    [InlineData("number", ColumnKind.Decimal, 0, 127)]
    [InlineData("number(5,-2)", ColumnKind.Decimal, 5, -2)]
    [InlineData("single(7,2)", ColumnKind.Decimal, 7, 2)]
    [InlineData("decimal(38,127)", ColumnKind.Decimal, 0, 127)]
    [InlineData("float(126)", ColumnKind.Decimal, 0, 127)]
    [InlineData("date", ColumnKind.Timestamp, 0, 0)]
    [InlineData("timestamp(6)", ColumnKind.Timestamp, 0, 0)]
    [InlineData("timestamp(6) with local time zone", ColumnKind.Moment, 0, 0)]
    [InlineData("clob", ColumnKind.String, 0, 0)]
    [InlineData("raw", ColumnKind.Bytes, 0, 0)]
    public void Oracle_types_map_to_lossless_column_types(string type, ColumnKind kind, int precision, int scale) =>
        Assert.Equal(
            new ColumnType(kind, precision, scale),
            ParseDatabaseUrl("jdbc:oracle:thin:@asgard").Dialect.Classify(TypeName.Parse(type)));

    [Theory]
    [InlineData("number", "-0.50", "Varchar2 -0.5")]
    [InlineData("number(1,0)", true, "Varchar2 1")]
    [InlineData("date", "2024-07-01T12:00:01", "Date 07/01/2024 12:00:01")]
    [InlineData("timestamp(6)", "24:00:00", "TimeStamp 01/02/1970 00:00:00")]
    [InlineData("binary_double", double.NaN, "BinaryDouble NaN")]
    [InlineData("clob", "a", "Clob a")]
    [InlineData("blob", null, "Blob ")]
    [InlineData("varchar2", "", "Varchar2 ")]
    [InlineData("float(5)", "-0.0120", "Varchar2 -0.012")]
    [InlineData("float(5)", "1200", "Varchar2 1200")]
    public void Oracles_parameters_have_the_types_of_their_columns(string type, object? value, string expected)
    {
        using var parameter = Bind(type, value);
        Assert.Equal(expected, FormattableString.Invariant($"{parameter.OracleDbType} {parameter.Value}"));
    }

    [Theory]
    [InlineData("timestamp(9) with time zone")]
    [InlineData("timestamp(9) with local time zone")]
    public void A_zoned_timestamp_is_sent_to_Oracle_in_UTC_at_full_precision(string type)
    {
        using var parameter = Bind(type, "2024-07-01T12:00:00.1234567+02:00");

        var sent = Assert.IsType<OracleTimeStampTZ>(parameter.Value);
        Assert.Equal(
            (OracleDbType.TimeStampTZ, 1, 10, 123_456_700, TimeSpan.Zero),
            (parameter.OracleDbType, sent.Day, sent.Hour, sent.Nanosecond, sent.GetTimeZoneOffset()));
    }

    [Theory]
    [InlineData("number", "best_fit", SchemaType.Bytes)]
    [InlineData("float(126)", "best_fit_eager_double", SchemaType.Bytes)]
    [InlineData("number(10,2)", "best_fit", SchemaType.Float64)]
    [InlineData("number(18,0)", "best_fit", SchemaType.Int64)]
    public void Best_fit_mapping_applies_only_to_Oracle_numbers_with_a_declared_scale(
        string type, string mapping, SchemaType expected)
    {
        var config = new JdbcSourceConnector().Config.Parse(
            new Dictionary<string, string?>
            {
                ["connection.url"] = "jdbc:oracle:thin:@asgard",
                ["numeric.mapping"] = mapping,
            });
        var dialect = Database.From(config, TestDatabase.Installed).Dialect;

        var reader =
            new ColumnReader(dialect, new Column("ID", type, IsNullable: false), 0, SourceSettings.From(config));

        Assert.Equal(expected, reader.Field.Schema.Type);
    }

    [Theory]
    [InlineData("date", "2024-07-01T12:00:01.5", "drops the fraction")]
    [InlineData("date", "2024-07-01T12:00:01", null)]
    [InlineData("timestamp(6)", "2024-07-01T12:00:01.5", null)]
    [InlineData("varchar2", "", "holds null")]
    public async Task The_status_reports_values_that_Oracle_will_alter(string type, string value, string? expected)
    {
        const string Url = "jdbc:oracle:thin:@asgard";
        await using var status = new TestSource(Url);
        using var parameter = new OracleParameter();
        var table = new TableName(null, null, "T");
        var column = new Column("C", type, IsNullable: true);

        new ColumnWriter(
            ParseDatabaseUrl(Url).Dialect, table, column, Schema.String, SinkSettings.From(Config(Url)), status)
            .Set(parameter, value);

        Assert.Matches(expected ?? "^$", string.Concat(status.Reported.Values));
    }

    [Fact]
    public void A_number_that_Oracle_would_round_is_refused()
    {
        Bind("number", $"0.{new string('3', 40)}").Dispose();
        Assert.Throws<DataException>(() => Bind("number", $"3.{new string('3', 39)}"));
        Bind("number", "9E125").Dispose();
        Assert.Throws<DataException>(() => Bind("number", "1E126"));
        Bind("float(126)", $"0.{new string('3', 38)}").Dispose();
        Assert.Throws<DataException>(() => Bind("float(126)", $"0.{new string('3', 39)}"));
        Assert.Throws<DataException>(() => Bind("float(5)", "123"));
    }

    public void Dispose()
    {
        // Windows locks the files of loaded assemblies, so they cannot be deleted.
        if (!OperatingSystem.IsWindows())
        {
            Directory.Delete(_plugins, recursive: true);
        }
    }

    private static OracleParameter Bind(string type, object? value)
    {
        var dialect = ParseDatabaseUrl("jdbc:oracle:thin:@asgard").Dialect;
        var name = TypeName.Parse(type);
        var parameter = new OracleParameter();
        dialect.SetValue(parameter, Schema.String, value, name, dialect.Classify(name));
        return parameter;
    }

    private static Database ParseDatabaseUrl(string url) => Database.From(Config(url), TestDatabase.Installed);

    private static ConfigValues Config(string url, string? dialect = null) =>
        new JdbcSinkConnector().Config.Parse(
            new Dictionary<string, string?> { ["connection.url"] = url, ["dialect.name"] = dialect });
}
