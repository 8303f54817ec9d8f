using System.Globalization;
using Milena.Connect.Api;
using static Milena.Connectors.Files.SampleParts;

namespace Milena.Connectors.Files;

/// <summary>Sample records about the visitors of web sites, and what they do there.</summary>
internal static class WebSamples
{
    private static readonly (int Code, string Meaning)[] Codes =
        [
            (200, "OK"),
            (301, "Moved Permanently"),
            (304, "Not Modified"),
            (403, "Forbidden"),
            (404, "Not Found"),
            (503, "Service Unavailable"),
        ];
    private static readonly string[] Pages =
        ["/", "/products", "/cart", "/search", "/about", "/account", "/static/shop.css"];
    private static readonly string[] Agents =
        [
            "Mozilla/5.0 (X11; Linux x86_64)",
            "Mozilla/5.0 (Macintosh; Intel Mac OS X 14_0)",
            "Mozilla/5.0 (Windows NT 10.0; Win64; x64)",
        ];

    private static readonly string[] Opinions =
    [
        "The seats were fine, the coffee was not",
        "Two hours late and no word about it",
        "Friendly crew, I would fly again",
        "My bag took another route",
        "Boarding was quick for once",
        "More room for the knees, please",
        "Best landing in years",
    ];

    private static readonly Field[] UserFields =
        [Long("registertime"), Text("userid"), Text("regionid"), Text("gender")];

    public static IReadOnlyDictionary<string, SampleKind> All { get; } = new Dictionary<string, SampleKind>
    {
        ["users"] = DefineUsers(),
        ["users_"] = DefineUsersWithContacts(),
        ["pageviews"] = DefinePageviews(),
        ["ratings"] = DefineRatings(),
        ["clickstream"] = DefineClickstream(),
        ["clickstream_codes"] = DefineClickstreamCodes(),
        ["clickstream_users"] = DefineClickstreamUsers(),
    };

    private static SampleKind DefineUsers() => SampleKind.Of(
        "ksql.users",
        keyField: "userid",
        UserFields,
        (_, random) => GenerateUser(random));

    private static SampleKind DefineUsersWithContacts() => SampleKind.Of(
        "ksql.users",
        keyField: "userid",
        [
            .. UserFields,
            new("interests", Schema.OfArray(Schema.String)),
            new("contactinfo", Schema.OfMap(Schema.String, Schema.String)),
        ],
        (_, random) =>
        {
            var place = random.Pick(Person.Places);
            return
            [
                .. GenerateUser(random),
                new List<object?>
                {
                    random.Pick("Chess", "Cooking", "Gardening"),
                    random.Pick("Cycling", "Jazz", "Sailing"),
                },
                new Dictionary<object, object?>
                {
                    ["phone"] = $"555-01{random.Next(100):00}",
                    ["city"] = place.City,
                    ["state"] = place.State,
                    ["zipcode"] = place.Zip,
                },
            ];
        });

    private static SampleKind DefinePageviews() => SampleKind.Of(
        "ksql.pageviews",
        keyField: "viewtime",
        [Long("viewtime"), Text("userid"), Text("pageid")],
        (number, random) =>
        [
            (number * 10) + 1, // viewtime
            $"User_{random.Between(1, 9)}", // userid
            $"Page_{random.Between(10, 99)}", // pageid
        ]);

    private static SampleKind DefineRatings() => SampleKind.Of(
        "ksql.ratings",
        keyField: "rating_id",
        [
            Long("rating_id"),
            Int("user_id"),
            Int("stars"),
            Int("route_id"),
            Long("rating_time"),
            Text("channel"),
            Text("message"),
        ],
        (number, random) =>
        [
            number + 1, // rating_id
            random.Between(1, 20), // user_id
            random.Between(1, 5), // stars
            random.Between(1, 9999), // route_id
            EpochMs(TimeAtStep(number, 1000)), // rating_time
            random.Pick("app", "browser", "kiosk", "email", "app-test"), // channel
            random.Pick(Opinions), // message
        ]);

    private static SampleKind DefineClickstream() => SampleKind.Of(
        "clickstream.events",
        keyField: "ip",
        [
            Text("ip"),
            Int("userid"),
            Text("remote_user"),
            Text("time"),
            Long("_time"),
            Text("request"),
            Text("status"),
            Text("bytes"),
            Text("referrer"),
            Text("agent"),
        ],
        (_, random) =>
        {
            var now = DateTimeOffset.UtcNow;
            return
            [
                random.IpAddress(), // ip
                random.Between(1, 40), // userid
                "-", // remote_user
                now.ToString("dd/MMM/yyyy:HH:mm:ss +0000", CultureInfo.InvariantCulture), // time
                now.ToUnixTimeMilliseconds(), // _time
                $"GET {random.Pick(Pages)} HTTP/1.1", // request
                (random.Next(2) == 0 ? 200 : random.Pick(Codes).Code).ToString(CultureInfo.InvariantCulture), // status
                random.Between(200, 15_000).ToString(CultureInfo.InvariantCulture), // bytes
                "-", // referrer
                random.Pick(Agents), // agent
            ];
        });

    private static SampleKind DefineClickstreamCodes() => SampleKind.Of(
        "clickstream.codes",
        keyField: "code",
        [Int("code"), Text("definition")],
        (_, random) =>
        {
            var (code, meaning) = random.Pick(Codes);
            return
            [
                code, // code
                meaning, // definition
            ];
        });

    private static SampleKind DefineClickstreamUsers() => SampleKind.Of(
        "clickstream.users",
        keyField: "user_id",
        [
            Int("user_id"),
            Text("username"),
            Long("registered_at"),
            Text("first_name"),
            Text("last_name"),
            Text("city"),
            Text("level"),
        ],
        (number, random) =>
        {
            var person = Person.Of((int)number + 1);
            return
            [
                person.Number, // user_id
                $"{person.FirstName}_{person.Number}".ToLowerInvariant(), // username
                random.TimeMs(), // registered_at
                person.FirstName, // first_name
                person.LastName, // last_name
                random.Pick(Person.Places).City, // city
                random.Pick("Trial", "Member", "Patron"), // level
            ];
        });

    private static object?[] GenerateUser(Random random) =>
        [random.TimeMs(), $"User_{random.Between(1, 9)}", $"Region_{random.Between(1, 9)}",
            random.Pick("MALE", "FEMALE", "OTHER")];
}
