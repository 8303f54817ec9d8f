namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>Makes statements that change the rows and the definition of one table, in PostgreSQL or MariaDB.</summary>
internal sealed class RandomChanges(string table, bool isPostgres, Random random)
{
    private int _lastId;

    public string CreateTable()
    {
        var timestamp = isPostgres ? "timestamp" : "datetime(6)";
        var create = $"CREATE TABLE {table} (tenant int, id int, grp int, amount numeric(8,2), qty int, "
            + $"began {timestamp}, note text, spare int, extra int, PRIMARY KEY (tenant, id))";
        // Without compression, PostgreSQL stores a long note apart, and omits it from updates of other columns.
        return isPostgres ? $"{create}; ALTER TABLE {table} ALTER note SET STORAGE EXTERNAL" : create;
    }

    /// <summary>Every kind of DDL that leaves all columns readable, in a random order.</summary>
    public string[] ShuffleDefinitions()
    {
        string[] statements =
        [
            $"TRUNCATE TABLE {table}",
            $"ALTER TABLE {table} ADD COLUMN added int DEFAULT 7",
            Retype("qty", "bigint", "qty + 1"),
            Retype("amount", "numeric(14,4)", "amount"),
            Retype("id", "bigint", "id + 100000"),
            ReplaceWithSomeRows(),
        ];
        random.Shuffle(statements);
        return statements;
    }

    public string RemoveColumns() =>
        $"ALTER TABLE {table} DROP COLUMN spare; ALTER TABLE {table} RENAME COLUMN extra TO renamed";

    /// <summary>The statements end with an insert, so the table is never empty.</summary>
    public string ChangeRows(int count) =>
        string.Join("; ", Enumerable.Range(0, count).Select(_ => ChangeSomeRows()).Append(Insert()));

    private string Retype(string column, string type, string value) => isPostgres
        ? $"ALTER TABLE {table} ALTER {column} TYPE {type} USING {value}"
        : $"ALTER TABLE {table} MODIFY {column} {type}";

    private string ReplaceWithSomeRows()
    {
        var like = isPostgres ? $"(LIKE {table} INCLUDING ALL)" : $"LIKE {table}";
        return $"CREATE TABLE next_{table} {like}; INSERT INTO next_{table} SELECT * FROM {table} WHERE id % 2 = 0; "
            + $"DROP TABLE {table}; ALTER TABLE next_{table} RENAME TO {table}";
    }

    private string ChangeSomeRows()
    {
        var some = $"WHERE id % 7 = {random.Next(7)}";
        return random.Next(8) switch
        {
            0 => $"DELETE FROM {table} {some} AND tenant = {random.Next(3)}",
            1 => $"UPDATE {table} SET tenant = (tenant + 1) % 3 {some}",
            2 => $"UPDATE {table} SET grp = {random.Next(4)}, qty = qty + 1 {some}",
            3 => $"UPDATE {table} SET amount = {CreateAmount()} {some}",
            _ => Insert(),
        };
    }

    private string Insert()
    {
        // The last digit is not 0, because only MariaDB shows trailing zeros.
        var began = $"'{random.Next(1960, 2040)}-03-01 10:00:00.{random.Next(10_000, 100_000)}7'";
        var noteLength = random.Next(3) == 0 ? 5000 : 5;
        return $"INSERT INTO {table} (tenant, id, grp, amount, qty, began, note) "
            + $"VALUES ({random.Next(3)}, {++_lastId}, {random.Next(4)}, {CreateAmount()}, {random.Next(100)}, "
            + $"{began}, repeat('n', {noteLength}))";
    }

    private string CreateAmount() =>
        random.Next(5) == 0 ? "NULL" : FormattableString.Invariant($"{random.Next(-999_999, 999_999) / 100m}");
}
