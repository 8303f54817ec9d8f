using Milena.Connect.Api;
using static Milena.Connectors.Files.SampleParts;

namespace Milena.Connectors.Files;

/// <summary>Sample records about money, staff, vehicles and players.</summary>
internal static class CompanySamples
{
    private const int PersonCount = 100;
    private const string Capitals = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    private const string Digits = "0123456789";

    private static readonly string[] Offers = ["bicycle_theft", "pet_health", "storm_damage", "legal_costs", "travel_cover"];

    private static readonly Schema Location = Schema.OfStruct("location", Double("latitude"), Double("longitude"));

    public static IReadOnlyDictionary<string, SampleKind> All { get; } = new Dictionary<string, SampleKind>
    {
        ["stock_trades"] = SampleKind.Of("ksql.StockTrade", "symbol",
            [Text("side"), Int("quantity"), Text("symbol"), Int("price"), Text("account"), Text("userid")], (_, random) =>
            [random.Pick("BUY", "SELL"), random.Between(1, 300) * 10, random.Pick("NFELL", "KSTRL", "SOLNO", "VARGA", "TIDEW", "OKAPI"),
                random.Between(12, 840), random.Pick("pension", "savings", "day-trading", "trust"), $"User_{random.Between(1, 9)}"]),
        ["campaign_finance"] = SampleKind.Of("datagen.campaign_finance", "candidate_id",
            [Long("time"), Text("candidate_id"), Text("party_affiliation"), Int("contribution")], (_, random) =>
            [random.TimeMs(), $"candidate-{random.Between(1, 60)}",
                random.Pick("Harbour", "Meadow", "Summit", "None"), random.Between(1, 400) * 5]),
        ["fleet_mgmt_description"] = SampleKind.Of("fleet_mgmt.fleet_mgmt_description", "vehicle_id",
            [Int("vehicle_id"), Text("driver_name"), Text("license_plate")], (_, random) =>
        {
            var id = random.Between(1000, 9999);
            var vehicle = new Random(id);
            return [id, Person.Of(id).FullName, $"{vehicle.Letters(Capitals, 3)}-{vehicle.Letters(Digits, 4)}"];
        }),
        ["fleet_mgmt_location"] = SampleKind.Of("fleet_mgmt.fleet_mgmt_location", "vehicle_id",
            [Int("vehicle_id"), new("location", Location), Time("ts")], (number, random) =>
        [
            random.Between(1000, 9999),
            new Struct(Location) { ["latitude"] = Math.Round(30 + (random.NextDouble() * 18), 6),
                ["longitude"] = Math.Round(-120 + (random.NextDouble() * 45), 6) },
            Step(number, 60_000),
        ]),
        ["fleet_mgmt_sensors"] = SampleKind.Of("fleet_mgmt.fleet_mgmt_sensors", "vehicle_id",
            [Int("vehicle_id"), Int("engine_temperature"), Int("average_rpm")], (_, random) =>
            [random.Between(1000, 9999), random.Between(165, 240), random.Between(700, 4200)]),
        ["insurance_offers"] = SampleKind.Of("insurance.insurance_offers", "offer_id", [Int("offer_id"), Text("offer_name"), Text("offer_url")],
            (_, random) =>
            random.Next(Offers.Length) is var index ? [index + 1, Offers[index], $"https://www.example.com/offers/{Offers[index]}"] : []),
        ["insurance_customers"] = SampleKind.Of(
            "insurance.insurance_customers",
            "customer_id",
            [Int("customer_id"), Text("first_name"), Text("last_name"), Text("email"), Text("gender"), Int("income"), Int("fico"),
                Int("years_active")],
            (_, random) =>
            {
                var person = Person.Of(random.Between(1, PersonCount));
                var traits = person.Traits();
                return [person.Number, person.FirstName, person.LastName, person.Email, person.Gender, traits.Between(20, 250) * 1000,
                    traits.Between(300, 850), traits.Between(0, 40)];
            }),
        ["insurance_customer_activity"] = SampleKind.Of(
            "insurance.insurance_customer_activity",
            "activity_id",
            [Int("activity_id"), Int("customer_id"), Text("activity_type"), Double("propensity_to_churn"), Text("ip_address")],
            (number, random) =>
                [(int)number + 1, random.Between(1, PersonCount), random.Pick("quote_requested", "claim_filed", "policy_viewed"),
                    Math.Round(random.NextDouble(), 3), random.Address()]),
        ["gaming_games"] = SampleKind.Of("gaming.gaming_games", "id", [Int("id"), Text("room_name"), Time("created_date")], (number, random) =>
            [random.Between(1000, 5000), $"{random.Pick("Frozen", "Sunken", "Hidden", "Burning")} {random.Pick("Harbour", "Mine", "Tower")}",
                Step(number, 60_000)]),
        ["gaming_players"] = SampleKind.Of("gaming.gaming_players", "player_id", [Int("player_id"), Text("player_name"), Text("ip")], (_, random) =>
            Person.Of(random.Between(1001, 1100)) is var person ? [person.Number, person.FullName, person.Traits().Address()] : []),
        ["gaming_player_activity"] = SampleKind.Of("gaming.gaming_player_activity", "player_id",
            [Int("player_id"), Int("game_room_id"), Int("points"), Text("coordinates")], (_, random) =>
            [random.Between(1001, 1100), random.Between(1000, 5000), random.Between(1, 60) * 5,
                $"[{random.Letters(Digits, 2)},{random.Letters(Digits, 2)}]"]),
        ["payroll_employee"] = SampleKind.Of(
            "payroll.payroll_employee",
            "employee_id",
            [Int("employee_id"), Text("first_name"), Text("last_name"), Int("age"), Text("ssn"), Int("hourly_rate"), Text("gender"), Text("email")],
            (_, random) =>
            {
                var person = Person.Of(random.Between(1000, 1099));
                var traits = person.Traits();
                // Numbers of this form are never assigned to real people.
                return [person.Number, person.FirstName, person.LastName, traits.Between(18, 66),
                    $"000-{traits.Letters(Digits, 2)}-{traits.Letters(Digits, 4)}", traits.Between(15, 60), person.Gender, person.Email];
            }),
        ["payroll_employee_location"] = SampleKind.Of("payroll.payroll_employee_location", "employee_id",
            [Int("employee_id"), Text("lab"), Int("department_id"), Date("arrival_date")], (_, random) =>
            [random.Between(1000, 1099), random.Pick("optics", "acoustics", "materials", "robotics"), random.Between(1, 10), random.Day()]),
        ["payroll_bonus"] = SampleKind.Of("payroll.payroll_bonus", "employee_id", [Int("employee_id"), Int("bonus"), Time("ts")],
            (_, random) => [random.Between(1000, 1099), random.Between(1, 20) * 5, Step(random.NextInt64(365), 86_400_000)]),
    };
}
