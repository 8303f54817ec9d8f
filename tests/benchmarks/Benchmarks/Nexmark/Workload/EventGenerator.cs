using System.Text.Json;

namespace Milena.Benchmarks.Nexmark;

/// <summary>A JSON value, and the stream that it belongs to.</summary>
internal readonly record struct AuctionEvent(string Stream, byte[] Json);

/// <summary>
/// The seeded events of an auction site, ordered by time. Of every 50, one is a person, three are auctions and 46 are
/// bids.
/// </summary>
/// <remarks>
/// Bids and auctions refer to recent ids, and to a few that are yet to come, so either side of a join may arrive first.
/// One auction gets half of the bids, one person makes three quarters of them, and another opens three quarters of the
/// auctions. These "hot" ids change every 100 ids.
/// </remarks>
internal sealed class EventGenerator(int count, int eventsPerSecond)
{
    public const int Labels = 10_000;

    private const int EventsPerRound = 50;
    private const int AuctionsPerRound = 3;
    private const int FirstId = 1000;
    private const int OpenAuctions = 100;
    private const int ActivePersons = 1000;
    private const int FutureIds = 10;
    private const int HotPeriod = 100;
    private const int RareChannels = 10_000;
    private const string Letters = "abcdefghijklmnopqrstuvwxyz";

    private static readonly string[] GivenNames =
        ["Ada", "Bruno", "Chen", "Dalia", "Emeka", "Freya", "Goran", "Hana", "Ines", "Jonas"];
    private static readonly string[] FamilyNames =
        ["Alvarez", "Berg", "Costa", "Dubois", "Eriksen", "Fischer", "Gupta", "Horvat"];
    private static readonly string[] PopularChannels = ["Search", "Social", "Mail", "Store"];
    private static readonly (string City, string State)[] Places =
        [("Tucson", "AZ"), ("Fresno", "CA"), ("Nampa", "ID"), ("Eugene", "OR"), ("Spokane", "WA"), ("Laramie", "WY")];

    /// <summary>
    /// Yesterday, so that the default retention keeps all results, and shortly before an hour at which q14's result
    /// changes.
    /// </summary>
    public DateTimeOffset Start { get; } =
        new(DateTime.UtcNow.Date.AddDays(-1) + new TimeSpan(19, 59, 45), TimeSpan.Zero);

    /// <summary>The value of q13's side input for a key below <see cref="Labels"/>.</summary>
    public static string LabelOf(int key) => $"label-{key}";

    public IEnumerable<AuctionEvent> Generate()
    {
        var random = new Random(1);
        var popular = PopularChannels.Select(name => (Name: name, Url: Url())).ToArray();
        var rare = Enumerable.Range(0, RareChannels)
            .Select(
                id => (Name: $"partner-{id}",
                    Url: random.Next(10) == 0 ? Url() : $"{Url()}&channel_id={random.Next()}"))
            .ToArray();

        // On average, an auction lasts until OpenAuctions further ones have begun.
        var meanDurationMs = (int)(1000L * OpenAuctions * EventsPerRound / AuctionsPerRound / eventsPerSecond);
        var persons = 0;
        var auctions = 0;
        for (var number = 0; number < count; number++)
        {
            var timeMs = Start.ToUnixTimeMilliseconds() + (1000L * number / eventsPerSecond);
            yield return (number % EventsPerRound) switch
            {
                0 => Event("person", Person(FirstId + persons++, timeMs)),
                <= AuctionsPerRound => Event("auction", Auction(FirstId + auctions++, timeMs)),
                _ => Event("bid", Bid(number, timeMs)),
            };
        }

        // The "extra" field pads a person to about 200 bytes, an auction to 500, and a bid to 100 (excluding its
        // channel and URL).
        object Person(int id, long timeMs)
        {
            var (city, state) = Pick(Places);
            return new
            {
                id,
                name = $"{Pick(GivenNames)} {Pick(FamilyNames)}",
                email = $"{Text(6)}@example.com",
                credit_card = random.GetString("0123456789", 16),
                city,
                state,
                date_time = timeMs,
                extra = Text(130),
            };
        }

        object Auction(int id, long timeMs)
        {
            var initialBid = Price();
            return new
            {
                id,
                item_name = Text(12),
                description = Text(50),
                initial_bid = initialBid,
                reserve = initialBid + Price(),
                date_time = timeMs,
                expires = timeMs + 1 + random.Next(2 * meanDurationMs),
                seller = random.Next(4) > 0 ? GetHotId(persons) : PickRecentId(persons, ActivePersons),
                category = random.Next(10, 15),
                extra = Text(390),
            };
        }

        object Bid(int id, long timeMs)
        {
            var (channel, url) = Pick(random.Next(2) == 0 ? popular : rare);
            var auction = random.Next(2) > 0 ? GetHotId(auctions) : PickRecentId(auctions, OpenAuctions);
            var bidder = random.Next(4) > 0 ? GetHotId(persons) + 1 : PickRecentId(persons, ActivePersons);
            return new
            {
                id,
                auction,
                bidder,
                price = Price(),
                channel,
                url,
                date_time = timeMs,
                extra = Text(60),
            };
        }

        int PickRecentId(int known, int range) => FirstId + random.Next(Math.Max(0, known - range), known + FutureIds);

        // In cents, from 1 to 1,000,000 dollars. Each power of ten is equally likely.
        long Price() => (long)Math.Pow(10, 2 + (6 * random.NextDouble()));

        string Text(int meanLength) =>
            random.GetString(Letters, random.Next(meanLength * 4 / 5, (meanLength * 6 / 5) + 1));

        string Url() => $"https://www.example.com/{Text(4)}/{Text(4)}/{Text(4)}/item.html?page=1";

        T Pick<T>(T[] choices) => choices[random.Next(choices.Length)];
    }

    private static int GetHotId(int known) => FirstId + ((known - 1) / HotPeriod * HotPeriod);

    private static AuctionEvent Event(string stream, object value) =>
        new(stream, JsonSerializer.SerializeToUtf8Bytes(value, Json));

    /// <summary>The default would escape the <c>&amp;</c> of URLs.</summary>
    private static JsonSerializerOptions Json { get; } = new()
    {
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };
}
