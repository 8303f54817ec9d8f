using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Data.Sqlite;
using Milena.Sql.Testing;

namespace Milena.Sql.Tests.PullQueries;

/// <summary>Compares Milena with SQLite on random queries over random tables.</summary>
[Trait("Set", "Full")]
public sealed class SqliteComparisonTests
{
    private const int Queries = 60;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 40)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Queries_have_the_results_of_SQLite(int seed)
    {
        var random = new RandomQueries(seed);
        var tables = new Dictionary<string, List<object?[]>>
        {
            ["T"] = random.GenerateTable(),
            ["U"] = random.GenerateTable(),
        };
        var queries = Enumerable.Range(0, Queries).Select(_ => random.GenerateQuery()).ToList();
        var results = QueryMilena(tables, [.. queries.Select(query => query.Sql)]);
        using var sqlite = CreateSqliteDatabase(tables);
        for (var i = 0; i < queries.Count; i++)
        {
            var (sql, isOrdered) = queries[i];
            var wanted = QuerySqlite(sqlite, sql);
            var text = $"Seed {seed}: {sql}";
            Assert.True(results[i].TryGetProperty("rows", out var rows), $"{text}\n{results[i]}");
            var actual = rows.EnumerateArray()
                .Select(row => string.Join(" ", row.EnumerateArray().Select(TextOf)))
                .ToList();
            if (!isOrdered)
            {
                wanted.Sort(StringComparer.Ordinal);
                actual.Sort(StringComparer.Ordinal);
            }

            Assert.True(
                wanted.SequenceEqual(actual),
                $"{text}\nSQLite: {string.Join(", ", wanted)}\nMilena: {string.Join(", ", actual)}");
        }
    }

    private static List<JsonElement> QueryMilena(Dictionary<string, List<object?[]>> tables, List<string> queries)
    {
        var columns = string.Join(", ", RandomQueries.Columns.Select(column => $"{column.Name} {column.Type}"));
        var statements = tables.Keys.Select(name =>
            $"CREATE STREAM {name} ({columns}) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=1);");
        var inputs = tables.SelectMany(table => table.Value.Select(row => new JsonObject
        {
            ["topic"] = table.Key,
            ["value"] = new JsonObject(
                RandomQueries.Columns.Select(
                    (column, index) =>
                        KeyValuePair.Create(
                            column.Name,
                            row[index] is null ? null : (JsonNode?)JsonSerializer.SerializeToNode(row[index])))),
        }));
        var jsonObject = new JsonObject
        {
            ["statements"] = JsonSerializer.SerializeToNode(statements),
            ["inputs"] = new JsonArray([.. inputs]),
            ["requests"] = JsonSerializer.SerializeToNode(queries)
        };
        using var result = JsonDocument.Parse(SqlTests.Run(jsonObject.ToJsonString()));
        Assert.Equal(JsonValueKind.Null, result.RootElement.GetProperty("error").ValueKind);
        return [.. result.RootElement.GetProperty("responses").Clone().EnumerateArray()];
    }

    private static SqliteConnection CreateSqliteDatabase(Dictionary<string, List<object?[]>> tables)
    {
        var connection = new SqliteConnection("Data Source=:memory:");
        connection.Open();
        foreach (var (name, rows) in tables)
        {
            var columns = RandomQueries.Columns
                .Select(column => $"{column.Name} {column.Type.Replace("STRING", "TEXT", StringComparison.Ordinal)}");
            CreateCommand(connection, $"CREATE TABLE {name} ({string.Join(", ", columns)})").ExecuteNonQuery();
            foreach (var row in rows)
            {
                var insert = CreateCommand(
                    connection,
                    $"INSERT INTO {name} VALUES ({string.Join(", ", row.Select((_, index) => $"$v{index}"))})");
                for (var i = 0; i < row.Length; i++)
                {
                    insert.Parameters.AddWithValue($"$v{i}", row[i] ?? DBNull.Value);
                }

                insert.ExecuteNonQuery();
            }
        }

        // SQLite's LIKE is case-insensitive by default.
        CreateCommand(connection, "PRAGMA case_sensitive_like = ON").ExecuteNonQuery();
        return connection;
    }

    private static SqliteCommand CreateCommand(SqliteConnection connection, string sql)
    {
        var command = connection.CreateCommand();
        command.CommandText = sql;
        return command;
    }

    private static List<string> QuerySqlite(SqliteConnection connection, string sql)
    {
        using var reader = CreateCommand(connection, sql).ExecuteReader();
        var rows = new List<string>();
        while (reader.Read())
        {
            rows.Add(
                string.Join(" ", Enumerable.Range(0, reader.FieldCount).Select(index => reader.GetValue(index) switch
                {
                    DBNull => "null",
                    string text => $"'{text}'",
                    var number => TextOf(Convert.ToDouble(number, CultureInfo.InvariantCulture)),
                })));
        }

        return rows;
    }

    private static string TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => "null",
        JsonValueKind.String => $"'{value.GetString()}'",
        _ => TextOf(value.GetDouble()),
    };

    /// <summary>Rounds, because averages may differ in the last digit. Adding 0.0 turns -0 into 0.</summary>
    private static string TextOf(double number) =>
        (Math.Round(number, 9) + 0.0).ToString("R", CultureInfo.InvariantCulture);
}
