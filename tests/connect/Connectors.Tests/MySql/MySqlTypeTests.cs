using Milena.Connect.Api;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Connectors.Tests.MySql;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class MySqlTypeTests(DatabaseServers servers)
{
    private const string Json =
        """{"a": [1, -70000, 5000000000, 18446744073709551615, true, null, {}], "bb": "é\n\"\u0001😀"}""";
    private const string Doubles =
        "[1.5, 2.0, -0.00001, 1e15, 100000000000000.0, 1.5e-16, 0.000000000000001, 1.2345678901234567e300]";

    private static readonly string MaxDecimal = $"{new string('9', 35)}.{new string('9', 30)}";

    /// <summary>The type, a value in SQL, and the value in a record. The writer's zone is +02:00.</summary>
    private static readonly (string Type, string Sql, string Expected)[] Common =
    [
        ("YEAR", "2155", "2155"),
        ("BIT(1)", "1", "True"),
        ("TINYINT", "-128", "-128"),
        ("TINYINT UNSIGNED", "255", "255"),
        ("YEAR", "0", "0"),
        ("SMALLINT", "-32768", "-32768"),
        ("SMALLINT UNSIGNED", "65535", "65535"),
        ("MEDIUMINT", "-8388608", "-8388608"),
        ("MEDIUMINT UNSIGNED", "16777215", "16777215"),
        ("INT", "-2147483648", "-2147483648"),
        ("INT ZEROFILL", "4294967295", "4294967295"),
        ("BIGINT", "-9223372036854775808", "-9223372036854775808"),
        ("BIGINT UNSIGNED", "18446744073709551615", "18446744073709551615"),
        ("FLOAT", "1.2345678", "1.2345678"),
        ("FLOAT(7,2)", "5.61", "5.610000133514404"),
        ("DOUBLE", "1.7976931348623157e308", "1.7976931348623157E+308"),
        ("DOUBLE", "5e-324", "5E-324"),
        ("DECIMAL(65,30)", $"-{MaxDecimal}", $"-{MaxDecimal}"),
        ("DECIMAL(4,4)", "-0.0012", "-0.0012"),
        ("DECIMAL(10,2) ZEROFILL", "0.5", "0.50"),
        ("DECIMAL(18,0)", "1000000000", "1000000000"),
        ("BIT(10)", "b'1000000001'", "0102"),
        ("BIT(64)", "0x8000000000000001", "0100000000000080"),
        ("DATE", "'1000-01-01'", "-354285"),
        ("DATE", "'0000-00-00'", "null"),
        ("DATE NOT NULL", "'2020-00-15'", "0"),
        ("DATE", "'2025-02-30'", "null"),
        ("DATETIME(3)", "'1900-02-29 10:00:00'", "null"),
        ("DATE NOT NULL", "'2025-04-31'", "0"),
        ("DATE", "'2000-02-29'", "11016"),
        ("DATE", "'0000-11-23'", "-719201"),
        ("TIME", "'-838:59:59'", "-3020399000000"),
        ("TIME(1)", "'-00:00:00.1'", "-100000"),
        ("TIME(3)", "'-01:00:01.123'", "-3601123000"),
        ("TIME(6)", "'100:00:00.000001'", "360000000001"),
        ("TIME(6)", "'-00:00:01.000001'", "-1000001"),
        ("DATETIME", "'1969-12-31 23:59:59'", "-1000"),
        ("DATETIME(3)", "'1970-01-01 00:00:00.123'", "123"),
        ("DATETIME(6)", "'9999-12-31 23:59:59.999999'", "253402300799999999"),
        ("DATETIME NOT NULL", "'0000-00-00'", "0"),
        ("TIMESTAMP(2) NULL", "'2024-06-01 01:00:00.50'", "2024-05-31T23:00:00.50Z"),
        ("TIMESTAMP NULL", "'0000-00-00'", "null"),
        ("POINT", "ST_GeomFromText('POINT(1 2)', 3857)", "1|2|0101000000000000000000F03F0000000000000040|3857"),
        ("GEOMETRY", "POINT(0, 0)", "010100000000000000000000000000000000000000|null"),
        ("CHAR(100)", "'é😀 '", "é😀"),
        ("VARCHAR(5)", "''", ""),
        ("VARCHAR(300)", "'a\\0b '", "a\0b "),
        ("TEXT", "NULL", "null"),
        ("TINYTEXT CHARSET latin1", "'€é'", "€é"),
        ("CHAR(5) CHARSET utf16", "'😀'", "😀"),
        ("MEDIUMTEXT CHARSET utf32", "'😀'", "😀"),
        ("CHAR(5) CHARSET sjis", "'日本〜'", "日本〜"),
        ("LONGTEXT CHARSET koi8r", "'Ёж'", "Ёж"),
        ("VARCHAR(5) COLLATE utf8mb4_bin", "'ß'", "ß"),
        ("BINARY(4)", "0xFF", "FF000000"),
        ("VARBINARY(4)", "0x00FF00", "00FF00"),
        ("BLOB", "''", ""),
        (@"ENUM('a,b', 'it''s \\ é') CHARSET latin1", "2", @"it's \ é"),
        ("ENUM('a')", "'invalid'", ""),
        ("SET('a', 'ö', 'c')", "'c,ö'", "ö,c"),
        ($"SET({string.Join(',', Enumerable.Range(0, 64).Select(i => $"'m{i}'"))})", "'m0,m63'", "m0,m63"),
        ("INT AS (id * 0 + 5) VIRTUAL", "DEFAULT", "5"),
        ("JSON", $"'{Json.Replace(@"\", @"\\", StringComparison.Ordinal)}'", Json),
        ("JSON", $"'{Doubles}'", Doubles),
    ];

    private static readonly (string Type, string Sql, string Expected)[] MariaDbSamples =
    [
        ("UUID", "'123e4567-e89b-12d3-a456-426614174000'", "123e4567-e89b-12d3-a456-426614174000"),
        ("INET4", "'10.1.0.0'", "10.1.0.0"),
        ("INET6", "'2001:db8::'", "2001:db8::"),
        ("TEXT COMPRESSED", "REPEAT('é', 300)", new string('é', 300)),
        ("VARCHAR(255) COMPRESSED CHARSET latin1", "'é'", "é"),
        ("VARCHAR(5) COLLATE utf8mb4_uca1400_ai_ci", "'é'", "é"),
    ];

    private static readonly (string Type, string Sql, string Expected)[] MySqlSamples =
    [
        ("VECTOR(2)", "STRING_TO_VECTOR('[1.5, -2]')", "1.5 -2"), ("CHAR(1) CHARSET latin1", "'é'", "é"),
        ("JSON", "JSON_ARRAY(-1.50, DATE '2020-01-02', TIME '-01:02:03', TIMESTAMP '2020-01-02 03:04:05.6', x'CAFE')",
            """[-1.50, "2020-01-02", "-01:02:03.000000", "2020-01-02 03:04:05.600000", "base64:type15:yv4="]"""),
        ("JSON", "JSON_ARRAY(REPEAT('x', 70000), 70000, -1)", $"[\"{new string('x', 70000)}\", 70000, -1]"),
    ];

    [SkippableTheory]
    [MemberData(nameof(BinlogTests.KindsAndMetadata), MemberType = typeof(BinlogTests))]
    public async Task A_value_is_the_same_in_the_snapshot_and_in_the_log(string kind, string metadata)
    {
        await using var db =
            new CapturedServer(servers.Create(kind), metadata, ("bigint.unsigned.handling.mode", "precise"));
        var samples = Common.Concat(db.IsMariaDb ? MariaDbSamples : MySqlSamples).ToList();
        db.Run(
            $"CREATE TABLE t (id INT PRIMARY KEY, {string.Join(", ", samples.Select((sample, i) => $"c{i} {sample.Type}"))})");
        Insert(1);
        await db.StartAsync();
        var read = Assert.Single(await db.ReadAsync(1));
        Insert(2);
        var logged = Assert.Single(await db.ReadAsync(1));

        Assert.All([read, logged], record =>
        {
            var row = (Struct)((Struct)record.Value!)["after"]!;
            Assert.All(
                samples.Index(),
                entry => Assert.Equal(entry.Item.Expected, CapturedServer.ShowValue(row[$"c{entry.Index}"])));
            ((Struct)record.Value).Validate();
        });
        Assert.Equal(
            read.ValueSchema!.FieldOf("after")!.Schema.Fields, logged.ValueSchema!.FieldOf("after")!.Schema.Fields);
        Assert.Contains($"{db.Name}.t.c{samples.FindIndex(sample => sample.Sql == "'2025-02-30'")}", db.Notes["dates"]);

        void Insert(int id) =>
            db.Run(
                "SET time_zone = '+02:00', sql_mode = 'ALLOW_INVALID_DATES'",
                $"INSERT INTO t VALUES ({id}, {string.Join(", ", samples.Select(sample => sample.Sql))})");
    }

    [SkippableTheory]
    [MemberData(nameof(BinlogTests.Kinds), MemberType = typeof(BinlogTests))]
    public async Task Handling_modes_masks_and_column_filters_apply_and_hidden_columns_are_omitted(string kind)
    {
        await using var db = new CapturedServer(
            servers.Create(kind),
            "FULL",
            ("decimal.handling.mode", "string"),
            ("time.precision.mode", "isostring"),
            ("binary.handling.mode", "base64"),
            ("column.exclude.list", @".*\.secret"),
            ("column.mask.with.3.chars", @".*\.name"),
            ("snapshot.mode", "no_data"));
        db.Run(
            "CREATE TABLE t (n DECIMAL(5,2), at DATETIME(1), b BLOB, secret INT, name TEXT, e ENUM('😀'), big BIGINT UNSIGNED, "
                + (db.IsMariaDb ? "UNIQUE (name))" : "INDEX ((secret + 1)))"),
            "INSERT INTO t (n) VALUES (1)");
        await db.StartAsync();
        await db.WaitForOffsetAsync(_ => true);

        db.Run("INSERT INTO t VALUES (1.5, '2020-01-02 03:04:05.6', 'hi', 1, 'Ann', 1, 1)");
        await db.ExpectAsync("c 1.50|2020-01-02T03:04:05.6Z|aGk=|***|😀|1");

        db.Run("INSERT INTO t (big) VALUES (9223372036854775808)");
        Assert.Contains("bigint.unsigned.handling.mode=precise", await db.ExpectFailureAsync());
    }

    [SkippableTheory]
    [MemberData(nameof(BinlogTests.Kinds), MemberType = typeof(BinlogTests))]
    public async Task A_row_may_be_larger_than_a_packet(string kind)
    {
        const int Bytes = 17 << 20;
        Skip.IfNot(TestProfile.IsNightly, "it moves 34 MiB; PROFILE=nightly has it");
        using var server = new MySqlServer(kind, "--max-allowed-packet=64M");
        await using var db = new CapturedServer(server.Create("large"), "FULL", ("max.batch.size", "1"));
        db.Run("CREATE TABLE t (a LONGTEXT)", $"INSERT INTO t VALUES (REPEAT('x', {Bytes}))");
        await db.StartAsync();
        await db.ExpectAsync($"r {new string('x', Bytes)}");
        db.Run("DELETE FROM t");
        await db.ExpectAsync($"d {new string('x', Bytes)}");
    }
}
