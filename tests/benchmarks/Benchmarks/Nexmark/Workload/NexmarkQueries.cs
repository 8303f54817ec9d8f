namespace Milena.Benchmarks.Nexmark;

/// <summary>Nexmark's queries. Bid ids increase in arrival order, so the queries use them to break ties.</summary>
internal static class NexmarkQueries
{
    private const string Day = "to_char(date_time, 'YYYY-MM-DD')";
    private const string Minute = "to_char(date_time, 'HH24:MI')";
    private const string ValidBids =
        "auction a JOIN bid b ON b.auction = a.id AND b.date_time >= a.date_time AND b.date_time <= a.expires";

    private static readonly string BidCounts = CountsByPrice("*", "bids");
    private static readonly string DistinctCounts =
        $"{CountsByPrice("DISTINCT bidder", "bidders")}, {CountsByPrice("DISTINCT auction", "auctions")}";

    public static IReadOnlyList<NexmarkQuery> All { get; } =
    [
        new("q0", "pass through", "SELECT auction, bidder, price, date_time, extra FROM bid"),
        new("q1", "currency conversion", "SELECT auction, bidder, price * 0.908 AS euros, date_time, extra FROM bid"),
        new("q2", "selection", "SELECT auction, price FROM bid WHERE auction % 123 = 0"),
        new("q3", "local sellers", """
            SELECT a.id, p.name, p.city, p.state FROM person p JOIN auction a ON a.seller = p.id
            WHERE p.state IN ('CA', 'ID', 'OR') AND a.category = 10
            """),
        new("q4", "average price by category", $"""
            WITH sale AS (SELECT a.id, a.category, max(b.price) AS price FROM {ValidBids} GROUP BY a.id, a.category)
            SELECT category, floor(avg(price)) AS average FROM sale GROUP BY category
            """) { KeyColumns = 1 },
        new("q5", "hot items", """
            WITH activity AS (
                SELECT window_start, window_end, auction, count(*) AS bids FROM hop(bid, date_time, interval '2 seconds', interval '10 seconds')
                GROUP BY window_start, window_end, auction),
            peak AS (SELECT window_start, window_end, max(bids) AS bids FROM activity GROUP BY window_start, window_end)
            SELECT a.window_start, a.auction, a.bids FROM activity a
            JOIN peak p ON p.window_start = a.window_start AND p.window_end = a.window_end AND p.bids = a.bids
            """) { HasWindows = true },
        new("q6", "average price by seller", $"""
            WITH sale AS (SELECT a.id, a.seller, a.expires, max(b.price) AS price FROM {ValidBids} GROUP BY a.id, a.seller, a.expires),
            ranked AS (SELECT seller, price, row_number() OVER (PARTITION BY seller ORDER BY expires DESC, id DESC) AS place FROM sale)
            SELECT seller, floor(avg(price)) AS average FROM ranked WHERE place <= 10 GROUP BY seller
            """) { KeyColumns = 1 },
        new("q7", "highest bid", """
            WITH timed AS (SELECT * FROM tumble(bid, date_time, interval '10 seconds')),
            peak AS (SELECT window_start, window_end, max(price) AS price FROM timed GROUP BY window_start, window_end)
            SELECT b.auction, b.bidder, b.price, b.date_time, b.extra FROM timed b
            JOIN peak p ON p.window_start = b.window_start AND p.window_end = b.window_end AND p.price = b.price
            """) { HasWindows = true },
        new("q8", "new sellers", """
            WITH newcomer AS (
                SELECT window_start, window_end, id, name FROM tumble(person, date_time, interval '10 seconds')
                GROUP BY window_start, window_end, id, name),
            selling AS (
                SELECT window_start, window_end, seller FROM tumble(auction, date_time, interval '10 seconds')
                GROUP BY window_start, window_end, seller)
            SELECT n.window_start, n.id, n.name FROM newcomer n
            JOIN selling s ON s.window_start = n.window_start AND s.window_end = n.window_end AND s.seller = n.id
            """) { HasWindows = true },
        new("q9", "winning bids", $"""
            WITH ranked AS (
                SELECT a.*, b.bidder, b.price, b.date_time AS bid_time, b.extra AS bid_extra,
                    row_number() OVER (PARTITION BY a.id ORDER BY b.price DESC, b.id) AS place
                FROM {ValidBids})
            SELECT id, item_name, description, initial_bid, reserve, date_time, expires, seller, category, extra, bidder, price, bid_time, bid_extra
            FROM ranked WHERE place <= 1
            """) { KeyColumns = 1 },
        new("q10", "log to disk", $"SELECT auction, bidder, price, date_time, extra, {Day} AS bid_day, {Minute} AS bid_minute FROM bid")
        {
            FlinkOutput = FlinkOutput.Files,
        },
        new("q11", "sessions", """
            WITH gap AS (SELECT bidder, id, date_time, date_time - lag(date_time) OVER (PARTITION BY bidder ORDER BY id) AS pause FROM bid),
            numbered AS (
                SELECT bidder, date_time, count(*) FILTER (WHERE pause > interval '10 seconds') OVER (PARTITION BY bidder ORDER BY id) AS visit
                FROM gap)
            SELECT bidder, min(date_time), max(date_time), count(*) FROM numbered GROUP BY bidder, visit
            """)
        {
            Statement = """
                CREATE TABLE {0} WITH (RETENTION_MS=-1) AS
                SELECT bidder, COUNT(*) AS bids FROM bid WINDOW SESSION (10 SECONDS, RETENTION 1 DAY, GRACE PERIOD 4 SECONDS) GROUP BY bidder
                """,
            Columns = "bidder, windowstart, windowend, bids",
            FlinkSql = """
                SELECT bidder, SESSION_START(date_time, INTERVAL '10' SECOND) AS first_bid,
                    SESSION_END(date_time, INTERVAL '10' SECOND) - INTERVAL '10' SECOND AS last_bid, count(*) AS bids
                FROM bid GROUP BY bidder, SESSION(date_time, INTERVAL '10' SECOND)
                """,
        },
        new("q12", "processing-time windows", """
            SELECT bidder, window_start, count(*) AS bids FROM tumble(arriving_bid, rowtime, interval '10 seconds')
            GROUP BY bidder, window_start
            """)
        {
            HasWindows = true,
            FlinkSql = """
                SELECT bidder, window_start, count(*) AS bids FROM TUMBLE(TABLE arriving_bid, DESCRIPTOR(arrival), INTERVAL '10' SECOND)
                GROUP BY bidder, window_start, window_end
                """,
            FlinkOutput = FlinkOutput.Unrepeatable,
        },
        new("q13", "side input", "SELECT s.id, b.auction, b.bidder, b.price, b.date_time, s.label FROM bid b JOIN side s ON b.auction % 10000 = s.id")
        {
            Statement = """
                CREATE STREAM {0} AS
                SELECT s.id, b.auction, b.bidder, b.price, b.date_time, s.label FROM bid b JOIN side s ON b.auction % 10000 = s.id
                """,
            IsSingleTask = true,
            FlinkSql = """
                SELECT s.id, b.auction, b.bidder, b.price, b.date_time, s.label FROM arriving_bid b
                JOIN side FOR SYSTEM_TIME AS OF b.arrival AS s ON b.auction % 10000 = s.id
                """,
        },
        new("q14", "calculation", """
            SELECT auction, bidder, price * 0.908 AS euros,
                CASE WHEN extract(hour FROM date_time) BETWEEN 8 AND 18 THEN 'day'
                    WHEN extract(hour FROM date_time) NOT BETWEEN 7 AND 19 THEN 'night' ELSE 'twilight' END AS time_of_day,
                date_time, extra, char_length(extra) - char_length(replace(extra, 'c', '')) AS letters
            FROM bid WHERE price * 0.908 > 1000000 AND price * 0.908 < 50000000
            """),
        new("q15", "statistics by day", $"SELECT {Day} AS bid_day, {BidCounts}, {DistinctCounts} FROM bid GROUP BY {Day}") { KeyColumns = 1 },
        new("q16", "statistics by channel", $"""
            SELECT channel, {Day} AS bid_day, max({Minute}) AS last_minute, {BidCounts}, {DistinctCounts} FROM bid GROUP BY channel, {Day}
            """) { KeyColumns = 2 },
        new("q17", "statistics by auction", $"""
            SELECT auction, {Day} AS bid_day, {BidCounts},
                min(price) AS lowest, max(price) AS highest, floor(avg(price)) AS average, sum(price) AS total
            FROM bid GROUP BY auction, {Day}
            """) { KeyColumns = 2 },
        new("q18", "last bid", LastBids("date_time DESC, id DESC"))
        {
            KeyColumns = 2,

            // Flink uses its deduplication operator only for this order. Among equal times, that operator keeps the
            // later row.
            FlinkSql = LastBids("date_time DESC"),
        },
        new("q19", "top ten bids", """
            WITH ranked AS (SELECT *, row_number() OVER (PARTITION BY auction ORDER BY price DESC, id) AS place FROM bid)
            SELECT auction, place, bidder, price, channel, url, date_time, extra FROM ranked WHERE place <= 10
            """) { KeyColumns = 2 },
        new("q20", "bids with their auctions", """
            SELECT b.auction, b.bidder, b.price, b.channel, b.url, b.date_time AS bid_time, b.extra AS bid_extra,
                a.item_name, a.description, a.initial_bid, a.reserve, a.date_time, a.expires, a.seller, a.category, a.extra
            FROM bid b JOIN auction a ON a.id = b.auction WHERE a.category = 10
            """),
        new("q21", "channel ids", """
            WITH identified AS (
                SELECT auction, bidder, price, channel,
                    CASE lower(channel) WHEN 'search' THEN '0' WHEN 'social' THEN '1' WHEN 'mail' THEN '2' WHEN 'store' THEN '3'
                        ELSE substring(url FROM '[?&]channel_id=([^&]*)') END AS channel_id
                FROM bid)
            SELECT * FROM identified WHERE channel_id IS NOT NULL
            """),
        new("q22", "URL directories", """
            SELECT auction, bidder, price, channel,
                split_part(url, '/', 4) AS directory1, split_part(url, '/', 5) AS directory2, split_part(url, '/', 6) AS directory3
            FROM bid
            """),
    ];

    private static string CountsByPrice(string counted, string name) => $"""
        count({counted}) AS {name}, count({counted}) FILTER (WHERE price < 10000) AS low_{name},
        count({counted}) FILTER (WHERE price >= 10000 AND price < 1000000) AS middle_{name},
        count({counted}) FILTER (WHERE price >= 1000000) AS high_{name}
        """;

    private static string LastBids(string order) => $"""
        WITH ranked AS (SELECT *, row_number() OVER (PARTITION BY auction, bidder ORDER BY {order}) AS place FROM bid)
        SELECT auction, bidder, price, channel, url, date_time, extra FROM ranked WHERE place <= 1
        """;
}
