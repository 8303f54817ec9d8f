using Milena.Connectors.Tests.Changes;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Connectors.Tests.Postgres;

/// <summary>
/// Random tables, DML and DDL, during and after the snapshot, with tables that are captured later, and with kills.
/// </summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class PostgresReplayTests(DatabaseServers servers, ITestOutputHelper output)
{
    private const int Steps = 150;

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 4, nightly: 60)];

    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    public async Task Replaying_the_topics_reproduces_the_tables(int seed)
    {
        var random = new Random(seed);
        var isForAllTables = seed % 2 == 0;
        var isViaRoot = seed % 4 < 2;
        await using var database = new CapturedDatabase(
            servers,
            ("skipped.operations", "none"),
            ("max.batch.size", $"{random.Next(3, 40)}"),
            ("incremental.snapshot.chunk.size", $"{random.Next(2, 30)}"),
            ("provide.transaction.metadata", $"{random.Next(4) == 0}"));
        using var tables = new RandomTables(database, random);
        // Version 18 refuses updates under REPLICA IDENTITY FULL unless generated columns are published.
        var generated = database.Query("SELECT current_setting('server_version_num')::int >= 180000") == "True"
            ? ", publish_generated_columns = stored"
            : "";
        database.Run(
            $"CREATE PUBLICATION dbz_publication {(isForAllTables ? "FOR ALL TABLES" : "")} "
            + $"WITH (publish_via_partition_root = {isViaRoot}{generated})");
        var waiting = new Queue<string>(Enumerable.Range(0, 7).Select(_ => tables.Create()));
        var driver = new KillDriver(database, random, isExactlyOnce: random.Next(2) == 0);
        for (var i = 0; i < 3; i++)
        {
            CaptureNext();
        }

        try
        {
            await database.StartAsync();
            await driver.PollUntilAsync(() => database.Offset is not null);
            for (var step = 0; step < Steps; step++)
            {
                await StepAsync();
            }

            tables.CommitSlowTransaction();
            await driver.KillAsync();
            await CompareAsync();
        }
        catch
        {
            output.WriteLine(string.Join('\n', tables.Log));
            throw;
        }
        finally
        {
            await database.DropSlotAsync();
        }

        async Task StepAsync()
        {
            switch (random.Next(100))
            {
                case < 30:
                    tables.Write();
                    break;
                case < 45:
                    tables.Migrate();
                    break;
                case < 51:
                    tables.ToggleSlowTransaction();
                    break;
                case < 53 when isForAllTables:
                    tables.Create();
                    break;
                case < 53:
                    waiting.Enqueue(tables.Create());
                    break;
                case < 57:
                    CaptureNext();
                    break;
                case < 62:
                    tables.Log.Add($"kill after {driver.Records.Count} records");
                    await driver.KillAsync();
                    break;
                default:
                    await driver.PollAsync();
                    break;
            }
        }

        // A change to the exclude list takes effect after the next kill.
        void CaptureNext()
        {
            if (waiting.TryPeek(out var next)
                && (isForAllTables
                    || tables.FindName(next) is not { } name
                    || tables.TryExecute($"ALTER PUBLICATION dbz_publication ADD TABLE {name}")))
            {
                waiting.Dequeue();
                database.Set(
                    ("table.exclude.list", string.Join(',', Excluded().Select(table => $"public.{table}(_.*)?"))));
            }
        }

        IEnumerable<string> Excluded() => isForAllTables ? [.. waiting, "staged"] : [];

        async Task CompareAsync()
        {
            var expected = database.Database.Query(
                    "SELECT tablename, relkind::text FROM pg_publication_tables JOIN pg_class ON relname = tablename").Select(row => row.Split(','))
                .Where(table => !Excluded().Contains(table[0].Split('_')[0]))
                .ToDictionary(
                    table => $"shop.public.{table[0]}",
                    table => tables.Read(table[1] == "p" ? table[0] : $"ONLY {table[0]}"));
            Assert.NotEmpty(expected.SelectMany(table => table.Value));

            // The topics may equal the tables by chance before the end, so compare again after a last change.
            await driver.PollUntilEqualAsync(FindDifferences);
            database.Run("CREATE TABLE last (id INT PRIMARY KEY)");
            database.Run(isForAllTables ? [] : ["ALTER PUBLICATION dbz_publication ADD TABLE last"]);
            database.Run("INSERT INTO last VALUES (1)");
            await driver.PollUntilAsync(
                () => driver.Topics.RowsOf("shop.public.last").Count > 0
                    && database.Notes.GetValueOrDefault("incremental snapshot") is null);
            Assert.Empty(FindDifferences());

            IEnumerable<string> FindDifferences() =>
                expected.SelectMany(table => driver.Topics.FindDifferences(table.Key, table.Value, "row_id"));
        }
    }
}
