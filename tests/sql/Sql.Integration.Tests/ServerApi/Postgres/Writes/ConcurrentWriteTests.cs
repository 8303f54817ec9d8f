using Milena.Protocol;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

/// <summary>Tests that no update is lost. SQLSTATE 40001 is serialization_failure.</summary>
[Trait("Set", "Full")]
[Collection(WritesInTest.Collection)]
public sealed class ConcurrentWriteTests(WritesInTest servers)
{
    private const string Columns = "id STRING PRIMARY KEY, n INT";

    [Fact]
    public async Task Increments_through_two_servers_are_all_counted()
    {
        await servers.CreateAsync("counter", Columns);
        await RunClientsAsync(
            commits: 4,
            (session, _) => session.RunAsync(
                "INSERT INTO counter VALUES ('a', 1) ON CONFLICT (id) DO UPDATE SET n = counter.n + 1"),
            success: "1");
        await using var reader = await TestSession.OpenAsync(servers.FirstPort);
        await reader.AssertAsync("[a|16]", "TABLE counter");
    }

    [Fact]
    public async Task Transfers_through_two_servers_keep_the_books_in_every_snapshot()
    {
        var bank = new Bank("bank", accounts: 8);
        await servers.CreateAsync(bank.Table, Bank.Columns, properties: "VALUE_FORMAT='JSON', PARTITIONS=12");
        await servers.CreateAsync(bank.Log, Bank.LogColumns, "STREAM");
        await using var auditor = await TestSession.OpenAsync(servers.SecondPort);
        await auditor.AssertAsync("8", bank.Opening);
        await auditor.RunAsync("SET default_transaction_isolation = 'repeatable read'");
        var commits = TestProfile.IsNightly ? 100 : 5;
        var transfers = RunClientsAsync(commits, (session, random) => bank.TransferAsync(session, 0, random), "3");
        while (!transfers.IsCompleted)
        {
            // A stall of the machine can make a commit look like a transaction that hangs.
            auditor.Warnings.Clear();
            var wrongAccounts = await auditor.RunAsync(bank.Audit);
            Assert.True(wrongAccounts == "[0]" || auditor.Warnings.Count > 0, $"{wrongAccounts} {auditor.LastError}");
        }

        await transfers;
        await auditor.AssertAsync("[0]", bank.Audit);
        await auditor.AssertAsync($"[{4 * commits}]", $"SELECT count(*) FROM {bank.Log}");
    }

    [Theory]
    [InlineData("early", false)]
    [InlineData("late", true)]
    public async Task A_plain_producer_in_any_partition_fails_only_an_update_of_its_key(
        string name, bool isDuringCommit)
    {
        await servers.CreateAsync(name, Columns);
        await using var session = await TestSession.OpenAsync(servers.SecondPort);
        await session.AssertAsync("1", $"INSERT INTO {name} VALUES ('a', 0)");
        foreach (var (key, partition) in new[] { ("a", 0), ("a", 1), ("a", 2), ("b", 1) })
        {
            await session.AssertAsync("1", $"BEGIN; UPDATE {name} SET n = -1 WHERE id = 'a'");
            var send = new Lazy<Task>(() => servers.SendAsync(name, key, """{"n":7}""", partition));
            if (isDuringCommit)
            {
                // The record arrives after the first check, so only the check before EndTxn can find it.
                servers.BeforeResponse = request =>
                    request is ListOffsetsRequest { IsolationLevel: 0 } ? send.Value : Task.CompletedTask;
            }
            else
            {
                await send.Value;
            }

            await session.AssertAsync(key == "a" ? "40001" : "-1", "COMMIT");
            servers.BeforeResponse = null;
            await session.AssertAsync(key == "a" ? "[7]" : "[-1]", $"SELECT n FROM {name} WHERE id = 'a'");
        }
    }

    [Theory]
    [InlineData("skewed", "REPEATABLE READ", "-1")]
    [InlineData("serial", "SERIALIZABLE", "40001")]
    public async Task Only_serializable_transactions_prevent_write_skew(string name, string level, string outcome)
    {
        await servers.CreateAsync(name, Columns);
        await using var left = await TestSession.OpenAsync(servers.FirstPort);
        await using var right = await TestSession.OpenAsync(servers.SecondPort);
        await left.AssertAsync("2", $"INSERT INTO {name} VALUES ('a', 1), ('b', 1)");
        await left.AssertAsync("[1]", $"BEGIN ISOLATION LEVEL {level}; SELECT n FROM {name} WHERE id = 'b'");
        await right.AssertAsync("[2]", $"BEGIN ISOLATION LEVEL {level}; SELECT sum(n) FROM {name}");
        await left.AssertAsync("1", $"UPDATE {name} SET n = 0 WHERE id = 'a'; COMMIT");
        await right.AssertAsync("1", $"UPDATE {name} SET n = 0 WHERE id = 'b'");
        await right.AssertAsync(outcome, "COMMIT");
    }

    [Fact]
    public async Task A_serializable_reader_of_a_stream_conflicts_with_transactions_but_not_with_plain_records()
    {
        await servers.CreateAsync("seats", "id STRING KEY, n INT", "STREAM");
        await using var left = await TestSession.OpenAsync(servers.FirstPort);
        await using var right = await TestSession.OpenAsync(servers.SecondPort);
        const string Book = "BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO seats SELECT 'a', count(*) FROM seats";
        await left.AssertAsync("1", Book);
        await right.AssertAsync("1", Book);
        await servers.SendAsync("seats", "plain", "{}");
        await left.AssertAsync("-1", "COMMIT");
        await right.AssertAsync("40001", "COMMIT");
    }

    /// <summary>Runs two clients on each server, which repeat a transaction that fails to serialize.</summary>
    private Task RunClientsAsync(int commits, Func<TestSession, Random, Task<string>> run, string success) =>
        Task.WhenAll(Enumerable.Range(0, 4).Select(async client =>
        {
            await using var session = await TestSession.OpenAsync(
                client % 2 == 0 ? servers.FirstPort : servers.SecondPort);
            var random = new Random(client);
            var timeout = Wait.Token();
            var count = 0;
            while (count < commits)
            {
                timeout.ThrowIfCancellationRequested();
                var outcome = await run(session, random);
                Assert.True(outcome == success || outcome == "40001", $"{outcome} {session.LastError}");
                count += outcome == success ? 1 : 0;
            }
        }));
}
