using System.Text.RegularExpressions;

namespace Milena.Benchmarks.Nexmark;

/// <summary>Nexmark's tables and queries in Flink SQL.</summary>
internal static class FlinkDialect
{
    /// <summary>Regex replacements that translate PostgreSQL's functions and intervals to Flink SQL.</summary>
    private static readonly (string Pattern, string Replacement)[] Spellings =
    [
        (@"\b(tumble|hop)\((\w+), date_time,", "$1(TABLE $2, DESCRIPTOR(date_time),"),
        (@"interval '(\d+) seconds'", "INTERVAL '$1' SECOND"),
        (@"to_char\(date_time, 'YYYY-MM-DD'\)", "DATE_FORMAT(date_time, 'yyyy-MM-dd')"),
        (@"to_char\(date_time, 'HH24:MI'\)", "DATE_FORMAT(date_time, 'HH:mm')"),
        (@"substring\(url FROM ('[^']*')\)", "REGEXP_EXTRACT(url, $1, 1)"),
        (@"split_part\(url, '/', (\d)\)", "SPLIT_INDEX(url, '/', $1 - 1)"),
    ];

    /// <summary>
    /// The files have times in milliseconds, which Flink's JSON format reads only as numbers. The views convert them.
    /// </summary>
    /// <param name="folder">Has a file for each stream, and the side input.</param>
    public static string[] Definitions(string folder) =>
    [
        Table(folder, "person", "name STRING, email STRING, credit_card STRING, city STRING, state STRING"),
        Table(
            folder,
            "auction",
            "item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, expires BIGINT, seller BIGINT, category BIGINT"),
        Table(folder, "bid", "auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING"),
        "CREATE VIEW person AS SELECT id, name, email, credit_card, city, state, event_time AS date_time, extra FROM person_file",
        """
        CREATE VIEW auction AS SELECT id, item_name, description, initial_bid, reserve, event_time AS date_time,
            TO_TIMESTAMP_LTZ(expires, 3) AS expires, seller, category, extra FROM auction_file
        """,
        "CREATE VIEW bid AS SELECT id, auction, bidder, price, channel, url, event_time AS date_time, extra FROM bid_file",
        "CREATE VIEW arriving_bid AS SELECT *, PROCTIME() AS arrival FROM bid",
        $"CREATE TABLE side (id BIGINT, label STRING) WITH ('connector' = 'nexmark', 'path' = '{Path.Combine(folder, "side")}')",
    ];

    public static string SqlOf(NexmarkQuery query) =>
        query.FlinkSql
        ?? Spellings.Aggregate(
            query.Sql, (sql, spelling) => Regex.Replace(sql, spelling.Pattern, spelling.Replacement));

    private static string Table(string folder, string stream, string columns) => $"""
        CREATE TABLE {stream}_file (id BIGINT, {columns}, date_time BIGINT, extra STRING,
            event_time AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR event_time AS event_time - INTERVAL '4' SECOND)
        WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '{Path.Combine(folder, stream)}')
        """;
}
