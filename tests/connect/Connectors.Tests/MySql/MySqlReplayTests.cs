using Milena.Connect.Api;
using Milena.Connectors.Tests.Changes;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Connectors.Tests.MySql;

/// <summary>
/// Runs random DML and DDL during and after the snapshot, and kills the task at random. Replaying the topics must
/// reproduce the tables.
/// </summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class MySqlReplayTests(DatabaseServers servers)
{
    public static TheoryData<string, int> Seeds
    {
        get
        {
            var seeds = new TheoryData<string, int>();
            foreach (var seed in Enumerable.Range(1, TestProfile.IsNightly ? 30 : 3))
            {
                seeds.Add("mariadb", seed);
                seeds.Add("mysql", seed);
            }

            return seeds;
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    public Task The_topics_equal_the_tables(string kind, int seed) => RunAsync(servers.Create(kind), seed);

    [SkippableFact]
    public async Task The_topics_equal_the_tables_without_GTIDs()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts a server of its own; PROFILE=nightly has it");
        using var server = new MySqlServer("mysql", "--gtid-mode=OFF");
        for (var seed = 101; seed <= 110; seed++)
        {
            await RunAsync(server.Create($"seed{seed}"), seed);
        }
    }

    private static async Task RunAsync(TestDatabase database, int seed)
    {
        var random = new Random(seed);
        // Without the columns in the log, the connector must have read a table's rows before the table is altered.
        var logsColumns = seed % 3 != 0;
        await using var db = new CapturedServer(
            database,
            logsColumns ? "FULL" : "MINIMAL",
            ("table.include.list", @".*\.t\d+"),
            ("skipped.operations", "none"),
            ("bigint.unsigned.handling.mode", "precise"),
            ("max.batch.size", $"{random.Next(1, 20)}"),
            ("incremental.snapshot.chunk.size", $"{random.Next(2, 12)}"));
        await using var writer = await db.OpenAsync();
        var driver = new KillDriver(db, random, isExactlyOnce: !logsColumns || random.Next(2) == 0);
        var tables = new List<RandomTable>();
        var nameCounter = 0;
        var isStarted = false;
        await RunAsync(
            $"USE {db.Name}", "SET sql_mode = 'ALLOW_INVALID_DATES'", "CREATE TABLE t0 (uid INT PRIMARY KEY)");
        foreach (var prefix in new[] { "t", "t", "late", "late", "hidden" })
        {
            await CreateAsync(prefix);
        }

        await db.StartAsync();
        isStarted = true;
        for (var step = 1; step <= 40; step++)
        {
            var table = tables[random.Next(tables.Count)];
            switch (random.Next(12))
            {
                case 0 or 1:
                    await PrepareForDdlAsync();
                    await RunAsync(table.Alter());
                    break;
                case 2:
                    await PrepareForDdlAsync();
                    if (random.Next(2) == 0)
                    {
                        await CreateAsync("t");
                    }
                    else
                    {
                        nameCounter++;
                        await RunAsync(table.Rename($"t{nameCounter}"));
                    }

                    break;
                case 3:
                    var end = random.Next(3) == 0 ? "XA ROLLBACK 'x'" : "XA COMMIT 'x'";
                    await RunAsync("XA START 'x'", table.Change(), table.Change(), "XA END 'x'", "XA PREPARE 'x'");
                    await driver.KillAsync();
                    await RunAsync(end);
                    break;
                case 4:
                    await RunAsync(
                        "BEGIN", table.Change(), "SAVEPOINT s", table.Change(), "ROLLBACK TO s", table.Change(),
                        "COMMIT");
                    break;
                case 5:
                    await RunAsync(random.Next(2) == 0 ? "FLUSH BINARY LOGS" : table.Change());
                    await driver.KillAsync();
                    break;
                default:
                    await RunAsync(
                    [
                        "BEGIN",
                        .. Enumerable.Range(0, 4).Select(_ => tables[random.Next(tables.Count)].Change()),
                        "COMMIT",
                    ]);
                    break;
            }

            if (step == 15)
            {
                db.Set(("table.include.list", @".*\.(t|late)\d+"));
                await driver.KillAsync();
            }

            // A change in each step, so that a poll never waits for one.
            await RunAsync($"INSERT INTO t0 VALUES ({step})");
            await driver.PollAsync();
        }

        await CatchUpAsync();
        var expected = new Dictionary<string, List<Dictionary<string, string>>>();
        await RunAsync("SET sql_mode = ''");
        foreach (var table in tables.Where(table => table.Name[0] != 'h'))
        {
            var (columns, query) = table.Contents;
            expected[$"shop.{db.Name}.{table.Name}"] = (await writer.QueryAsync(query, default))
                .ConvertAll(row => columns.Zip(row).ToDictionary(cell => cell.First, cell => cell.Second ?? "null"));
        }

        await driver.PollUntilEqualAsync(FindDifferences);
        // The topics must still match after all remaining records have been read.
        await CatchUpAsync();
        Assert.Empty(FindDifferences());

        IEnumerable<string> FindDifferences() =>
            expected.SelectMany(table => driver.Topics.FindDifferences(table.Key, table.Value, "uid"));

        async Task RunAsync(params string[] statements)
        {
            foreach (var statement in statements)
            {
                // DDL may block on the snapshot's lock, and the snapshot only advances while the task is polled.
                var running = writer.QueryAsync(statement, default);
                await Task.WhenAny(running, Task.Delay(200));
                while (isStarted && !running.IsCompleted)
                {
                    await driver.PollAsync();
                }

                await running;
            }
        }

        async Task CreateAsync(string prefix)
        {
            tables.Add(new RandomTable($"{prefix}{++nameCounter}", random, db.IsMariaDb));
            await RunAsync(tables[^1].Create(), tables[^1].Insert(random.Next(1, 60)));
        }

        async Task CatchUpAsync()
        {
            // A snapshot can deliver a marker too, while the connector's position in the log is still far behind.
            Struct marker;
            do
            {
                nameCounter++;
                var uid = -nameCounter;
                await RunAsync($"INSERT INTO t0 VALUES ({uid})");
                await driver.PollUntilAsync(() => FindMarker(uid) is not null);
                marker = FindMarker(uid)!;
            }
            while (marker["op"] is not "c");
        }

        Struct? FindMarker(int uid) => driver.Records
            .Where(record => record.Topic == $"shop.{db.Name}.t0")
            .Select(record => record.Value)
            .OfType<Struct>()
            .FirstOrDefault(change => change["after"] is Struct row && uid.Equals(row["uid"]));

        Task PrepareForDdlAsync() => logsColumns ? Task.CompletedTask : CatchUpAsync();
    }
}
