using System.Text;
using Milena.Platform;
using Milena.Sql.Integration.Tests.ServerApi.Catalogs;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

[Trait("Set", "Full")]
[Collection(WritesInTest.Collection)]
public sealed class CopyFromTests(WritesInTest servers, RealPostgres postgres)
{
    private const string Columns = "id INT PRIMARY KEY, name STRING, price DECIMAL(9, 2)";

    private static readonly (string Options, string Data)[] Files =
    [
        ("", "1\ta\\tb\\\\c\\x41\\101\\q\t1.005\n2\t\\N\t\\N\n3\t\\\\N\t3"),
        ("", "1\tbroken\\\nline é\t1\r\n2\t\t2\r\n\\.\r\nignored"),
        ("(DELIMITER ';', NULL 'nil')", "1;a\\;b;nil\r2;nil;2\r"),
        ("CSV HEADER", "id,name,price\r\n1,\"a,\"\"b\"\"\r\nc\",1\r\n2,,\r\n3,\"\",3\r\n4, x\"y\"z , 4 "),
        ("(FORMAT csv, QUOTE '''', ESCAPE '\\')", "1,'it\\'s \\\\ \\n',1\n2,\\,2\n"),
        ("(FORMAT csv, FORCE_NOT_NULL (name), FORCE_NULL (price))", "1,,\"\"\n"),
        ("CSV FORCE NOT NULL name", "1,,\n"),
        ("(FORMAT csv, HEADER match)", "id,name,price\n1,a,1\n"),
        ("(FORMAT csv, HEADER match)", "id,price,name\n1,1,1\n"),
        ("(FORMAT csv, ENCODING 'WIN1252')", "1,ä,1\n"),
        ("CSV", ""),
        ("CSV", "1,a,1\n2,b\n"),
        ("CSV", "1,a,1\n2,b,2,2\n"),
        ("CSV", "1,a,1\n2,\"open,2\n"),
        ("CSV", "1,a,1\n2,b\rc,2\n"),
        ("CSV", "1,a,1\nx,b,2\n"),
        ("CSV", "1,a,1\n,b,2\n"),
        ("CSV", "1,a,1e9\n"),
        ("", "1\t\\xff\t1\n"),
        ("", "1\t\\0\t1\n"),
        ("BINARY", "1,a,1\n"),
    ];

    [SkippableFact]
    public async Task Files_load_as_in_PostgreSQL_wherever_their_pieces_end()
    {
        await servers.CreateAsync("loaded", Columns);
        await using var real = await TestSession.OpenAsync(postgres.Port);
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await real.RunAsync("CREATE TEMP TABLE loaded (id int PRIMARY KEY, name text, price numeric(9, 2))");
        foreach (var (options, data) in Files)
        {
            var expected = await LoadAsync(real, options, data, pieceBytes: 1000);
            Assert.Equal((data, expected), (data, await LoadAsync(session, options, data, pieceBytes: 1000)));
            Assert.Equal((data, expected), (data, await LoadAsync(session, options, data, pieceBytes: 1)));
        }

        // PostgreSQL takes a byte order mark for data.
        Assert.Equal("[1|a|1.00]", await LoadAsync(session, "CSV", "\uFEFF\"1\",a,1\r\n", pieceBytes: 1));
    }

    [SkippableFact]
    public async Task Psql_copies_in_all_formats_and_an_error_leaves_no_row()
    {
        await servers.CreateAsync("copied", Columns);
        var file = Path.GetTempFileName();
        var output = await PostgresInTest.PsqlAsync(servers.FirstPort, $"""
            \t on
            COPY copied (name, id) FROM STDIN CSV;
            a,1
            ,2
            \.
            \set VERBOSITY terse
            COPY copied FROM STDIN CSV;
            3,c,3
            4,d,cheap
            \.
            \copy (SELECT id + 10, name, 1.5 FROM copied) TO '{file}' (FORMAT binary)
            \copy copied FROM '{file}' (FORMAT binary)
            SELECT * FROM copied ORDER BY id;
            """);
        File.Delete(file);
        Assert.Matches(
            @"^COPY 2\nERROR: .*cheap.* \(line 2, column price\)\n"
                + @"COPY 2\nCOPY 2\n1\|a\|\n2\|\|\n11\|a\|1.50\n12\|\|1.50$",
            output);
    }

    [Fact]
    public async Task A_copy_above_the_memory_budget_waits_on_disk_for_its_commit()
    {
        var folder = Directory.CreateTempSubdirectory("milena-copy-");
        var memory = new ServiceMemory(8 << 20);
        await using (var sql = await SqlInTest.StartAsync(
            servers.Broker, "spilling", SqlInTest.Defaults with { Memory = memory, StateDirectory = folder.FullName }))
        {
            await sql.RunAsync(
                "CREATE STREAM large (id INT KEY, t STRING) "
                    + "WITH (KAFKA_TOPIC='large', VALUE_FORMAT='JSON', PARTITIONS=3);");
            await using var session = await TestSession.OpenAsync(sql.ListenForPostgres());
            await session.AssertAsync("1", "BEGIN; INSERT INTO large VALUES (0, ''); SAVEPOINT p");
            await ImportAsync(session, rows: 200);
            await session.AssertAsync("[201]", "SELECT count(*) FROM large; ROLLBACK TO p");
            await ImportAsync(session, rows: 1_200);
            await session.AssertAsync("[1201|12000000]", "COMMIT; SELECT count(*), sum(length(t)) FROM large");
        }

        Assert.Empty(folder.EnumerateFiles());
        folder.Delete(recursive: true);

        static async Task ImportAsync(TestSession session, int rows)
        {
            await using var import = await session.Connection.BeginBinaryImportAsync("COPY large FROM STDIN BINARY");
            var text = new string('x', 10_000);
            for (var id = 1; id <= rows; id++)
            {
                await import.WriteRowAsync(CancellationToken.None, id, text);
            }

            Assert.Equal((ulong)rows, await import.CompleteAsync());
        }
    }

    /// <returns>The rows, or the SQLSTATE.</returns>
    private static async Task<string> LoadAsync(TestSession session, string options, string data, int pieceBytes)
    {
        await session.RunAsync("ROLLBACK; BEGIN");
        try
        {
            var copy = $"COPY loaded FROM STDIN {options}";
            await using var stream = options == "BINARY"
                ? await session.Connection.BeginRawBinaryCopyAsync(copy)
                : ((StreamWriter)await session.Connection.BeginTextImportAsync(copy)).BaseStream;
            foreach (var piece in Encoding.UTF8.GetBytes(data).Chunk(pieceBytes))
            {
                await stream.WriteAsync(piece);
                await stream.FlushAsync();
            }
        }
        catch (PostgresException e)
        {
            return e.SqlState;
        }

        return await session.RunAsync("TABLE loaded");
    }
}
