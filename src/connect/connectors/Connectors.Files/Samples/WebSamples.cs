using System.Globalization;
using Milena.Connect.Api;
using static Milena.Connectors.Files.SampleParts;

namespace Milena.Connectors.Files;

/// <summary>Sample records about the visitors of web sites, and what they do there.</summary>
internal static class WebSamples
{
    private static readonly (int Code, string Meaning)[] Codes =
        [(200, "OK"), (301, "Moved Permanently"), (304, "Not Modified"), (403, "Forbidden"), (404, "Not Found"), (503, "Service Unavailable")];
    private static readonly string[] Pages = ["/", "/products", "/cart", "/search", "/about", "/account", "/static/shop.css"];
    private static readonly string[] Agents =
        ["Mozilla/5.0 (X11; Linux x86_64)", "Mozilla/5.0 (Macintosh; Intel Mac OS X 14_0)", "Mozilla/5.0 (Windows NT 10.0; Win64; x64)"];

    private static readonly string[] Opinions =
    [
        "The seats were fine, the coffee was not", "Two hours late and no word about it", "Friendly crew, I would fly again",
        "My bag took another route", "Boarding was quick for once", "More room for the knees, please", "Best landing in years",
    ];

    private static readonly Field[] User = [Long("registertime"), Text("userid"), Text("regionid"), Text("gender")];

    public static IReadOnlyDictionary<string, SampleKind> All { get; } = new Dictionary<string, SampleKind>
    {
        ["users"] = SampleKind.Of("ksql.users", "userid", User, (_, random) => UserOf(random)),
        ["users_"] = SampleKind.Of("ksql.users", "userid",
            [.. User, new("interests", Schema.OfArray(Schema.String)), new("contactinfo", Schema.OfMap(Schema.String, Schema.String))], (_, random) =>
        {
            var place = random.Pick(Person.Places);
            return
            [
                .. UserOf(random),
                new List<object?> { random.Pick("Chess", "Cooking", "Gardening"), random.Pick("Cycling", "Jazz", "Sailing") },
                new Dictionary<object, object?> { ["phone"] = $"555-01{random.Next(100):00}", ["city"] = place.City, ["state"] = place.State,
                    ["zipcode"] = place.Zip },
            ];
        }),
        ["pageviews"] = SampleKind.Of("ksql.pageviews", "viewtime", [Long("viewtime"), Text("userid"), Text("pageid")],
            (number, random) => [(number * 10) + 1, $"User_{random.Between(1, 9)}", $"Page_{random.Between(10, 99)}"]),
        ["ratings"] = SampleKind.Of("ksql.ratings", "rating_id",
            [Long("rating_id"), Int("user_id"), Int("stars"), Int("route_id"), Long("rating_time"), Text("channel"), Text("message")],
            (number, random) =>
            [number + 1, random.Between(1, 20), random.Between(1, 5), random.Between(1, 9999), EpochMs(Step(number, 1000)),
                random.Pick("app", "browser", "kiosk", "email", "app-test"), random.Pick(Opinions)]),
        ["clickstream"] = SampleKind.Of(
            "clickstream.events",
            "ip",
            [Text("ip"), Int("userid"), Text("remote_user"), Text("time"), Long("_time"), Text("request"), Text("status"), Text("bytes"),
                Text("referrer"), Text("agent")],
            (_, random) =>
            {
                var now = DateTimeOffset.UtcNow;
                return
                [
                    random.Address(), random.Between(1, 40), "-", now.ToString("dd/MMM/yyyy:HH:mm:ss +0000", CultureInfo.InvariantCulture),
                    now.ToUnixTimeMilliseconds(), $"GET {random.Pick(Pages)} HTTP/1.1",
                    (random.Next(2) == 0 ? 200 : random.Pick(Codes).Code).ToString(CultureInfo.InvariantCulture),
                    random.Between(200, 15_000).ToString(CultureInfo.InvariantCulture), "-", random.Pick(Agents),
                ];
            }),
        ["clickstream_codes"] = SampleKind.Of("clickstream.codes", "code", [Int("code"), Text("definition")],
            (_, random) => random.Pick(Codes) is var (code, meaning) ? [code, meaning] : []),
        ["clickstream_users"] = SampleKind.Of("clickstream.users", "user_id",
            [Int("user_id"), Text("username"), Long("registered_at"), Text("first_name"), Text("last_name"), Text("city"), Text("level")],
            (number, random) =>
        {
            var person = Person.Of((int)number + 1);
            return [person.Number, $"{person.FirstName}_{person.Number}".ToLowerInvariant(), random.TimeMs(),
                person.FirstName, person.LastName, random.Pick(Person.Places).City, random.Pick("Trial", "Member", "Patron")];
        }),
    };

    private static object?[] UserOf(Random random) =>
        [random.TimeMs(), $"User_{random.Between(1, 9)}", $"Region_{random.Between(1, 9)}",
            random.Pick("MALE", "FEMALE", "OTHER")];
}
