namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

/// <summary>Transfers between the accounts of a table. Each also adds a row to a stream, and counts itself.</summary>
internal sealed class Bank(string name, int accounts)
{
    public const string Columns = "id INT PRIMARY KEY, balance INT, moves INT";
    public const string LogColumns = "id BIGINT KEY, sender INT, receiver INT, amount INT";

    public string Table => name;

    public string Log => $"{name}_log";

    public string Opening => $"INSERT INTO {Table} SELECT g, 100, 0 FROM generate_series(1, {accounts}) g";

    /// <summary>Gives <c>[0]</c> if the stream explains the balance and the count of every account.</summary>
    public string Audit =>
        $"SELECT {accounts} - count(*) FROM {Table} a WHERE "
            + $"balance = 100 + (SELECT coalesce(sum(amount), 0) FROM {Log} WHERE receiver = a.id) "
            + $"- (SELECT coalesce(sum(amount), 0) FROM {Log} WHERE sender = a.id) "
            + $"AND moves = (SELECT count(*) FROM {Log} WHERE sender = a.id)";

    /// <returns>3 if the transfer has committed; otherwise the SQLSTATE.</returns>
    public Task<string> TransferAsync(TestSession session, long id, Random random)
    {
        var sender = random.Next(1, accounts + 1);
        var receiver = random.Next(1, accounts + 1);
        var amount = random.Next(1, 10);
        return session.RunAsync(
            $"UPDATE {Table} SET balance = balance - {amount}, moves = moves + 1 WHERE id = {sender};"
                + $"UPDATE {Table} SET balance = balance + {amount} WHERE id = {receiver};"
                + $"INSERT INTO {Log} VALUES ({id}, {sender}, {receiver}, {amount})");
    }
}
