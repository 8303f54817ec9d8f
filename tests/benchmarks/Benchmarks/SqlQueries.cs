using System.Diagnostics;
using System.Globalization;
using Milena.Client.Sql;

namespace Milena.Benchmarks;

/// <summary>
/// Sends a SQL server 1,000 single-key table lookups per second, and reports their latency.
/// </summary>
internal static class SqlQueries
{
    public const string Name = "sql-questions";

    private const int Keys = 1000;
    private const int PerSecond = 1000;

    /// <summary>A cold server falls behind, and would close the connections beyond its limit.</summary>
    private const int MaxInFlight = 100;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MeasurementDuration = TimeSpan.FromSeconds(12);

    /// <param name="server">The address of <c>milena</c> or ksqlDB.</param>
    public static async Task RunAsync(string server)
    {
        using var client = new SqlClient(server);
        await client.ExecuteAsync(
            "CREATE STREAM IF NOT EXISTS questions (id STRING KEY, v INT) WITH (KAFKA_TOPIC='questions', VALUE_FORMAT='JSON', PARTITIONS=1);");
        await client.ExecuteAsync(
            "CREATE TABLE IF NOT EXISTS questions_counted AS SELECT id, COUNT(*) AS n FROM questions GROUP BY id;");
        for (var key = 0; key < Keys; key++)
        {
            await client.ExecuteAsync($"INSERT INTO questions VALUES ({$"k{key}"}, {key});");
        }

        await QueryAsync(client, WarmUp);
        var times = await QueryAsync(client, MeasurementDuration);
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{times.Length} answers: p50 {times[times.Length / 2]:F1} ms, p99 {times[times.Length * 99 / 100]:F1} ms"));
    }

    /// <summary>Queries are due whatever earlier ones take. A query's latency includes its wait for a slot.</summary>
    private static async Task<double[]> QueryAsync(SqlClient client, TimeSpan time)
    {
        using var slots = new SemaphoreSlim(MaxInFlight);
        var responses = new List<Task<double>>();
        for (var began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < time;)
        {
            while (responses.Count < Stopwatch.GetElapsedTime(began).TotalSeconds * PerSecond)
            {
                responses.Add(QueryAsync(client, slots));
            }

            await Task.Delay(1);
        }

        return [.. (await Task.WhenAll(responses)).Order()];
    }

    private static async Task<double> QueryAsync(SqlClient client, SemaphoreSlim slots)
    {
        var sentAt = Stopwatch.GetTimestamp();
        await slots.WaitAsync();
        try
        {
            var key = $"k{Random.Shared.Next(Keys)}";
            await foreach (var _ in client.QueryAsync($"SELECT * FROM questions_counted WHERE id = {key};"))
            {
            }
        }
        finally
        {
            slots.Release();
        }

        return Stopwatch.GetElapsedTime(sentAt).TotalMilliseconds;
    }
}
