using Milena.Connect.Api;
using static Milena.Connectors.Files.SampleParts;

namespace Milena.Connectors.Files;

/// <summary>Sample records about money, staff, vehicles and players.</summary>
internal static class CompanySamples
{
    private const int PersonCount = 100;
    private const string Capitals = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    private const string Digits = "0123456789";

    private static readonly string[] Offers =
        ["bicycle_theft", "pet_health", "storm_damage", "legal_costs", "travel_cover"];

    private static readonly Schema Location = Schema.OfStruct("location", Double("latitude"), Double("longitude"));

    public static IReadOnlyDictionary<string, SampleKind> All { get; } = new Dictionary<string, SampleKind>
    {
        ["stock_trades"] = DefineStockTrades(),
        ["campaign_finance"] = DefineCampaignFinance(),
        ["fleet_mgmt_description"] = DefineFleetMgmtDescription(),
        ["fleet_mgmt_location"] = DefineFleetMgmtLocation(),
        ["fleet_mgmt_sensors"] = DefineFleetMgmtSensors(),
        ["insurance_offers"] = DefineInsuranceOffers(),
        ["insurance_customers"] = DefineInsuranceCustomers(),
        ["insurance_customer_activity"] = DefineInsuranceCustomerActivity(),
        ["gaming_games"] = DefineGamingGames(),
        ["gaming_players"] = DefineGamingPlayers(),
        ["gaming_player_activity"] = DefineGamingPlayerActivity(),
        ["payroll_employee"] = DefinePayrollEmployee(),
        ["payroll_employee_location"] = DefinePayrollEmployeeLocation(),
        ["payroll_bonus"] = DefinePayrollBonus(),
    };

    private static SampleKind DefineStockTrades() => SampleKind.Of(
        "ksql.StockTrade",
        keyField: "symbol",
        [Text("side"), Int("quantity"), Text("symbol"), Int("price"), Text("account"), Text("userid")],
        (_, random) =>
        [
            random.Pick("BUY", "SELL"), // side
            random.Between(1, 300) * 10, // quantity
            random.Pick("NFELL", "KSTRL", "SOLNO", "VARGA", "TIDEW", "OKAPI"), // symbol
            random.Between(12, 840), // price
            random.Pick("pension", "savings", "day-trading", "trust"), // account
            $"User_{random.Between(1, 9)}", // userid
        ]);

    private static SampleKind DefineCampaignFinance() => SampleKind.Of(
        "datagen.campaign_finance",
        keyField: "candidate_id",
        [Long("time"), Text("candidate_id"), Text("party_affiliation"), Int("contribution")],
        (_, random) =>
        [
            random.TimeMs(), // time
            $"candidate-{random.Between(1, 60)}", // candidate_id
            random.Pick("Harbour", "Meadow", "Summit", "None"), // party_affiliation
            random.Between(1, 400) * 5, // contribution
        ]);

    private static SampleKind DefineFleetMgmtDescription() => SampleKind.Of(
        "fleet_mgmt.fleet_mgmt_description",
        keyField: "vehicle_id",
        [Int("vehicle_id"), Text("driver_name"), Text("license_plate")],
        (_, random) =>
        {
            var id = random.Between(1000, 9999);
            var vehicle = new Random(id);
            return
            [
                id, // vehicle_id
                Person.Of(id).FullName, // driver_name
                $"{vehicle.Letters(Capitals, 3)}-{vehicle.Letters(Digits, 4)}", // license_plate
            ];
        });

    private static SampleKind DefineFleetMgmtLocation() => SampleKind.Of(
        "fleet_mgmt.fleet_mgmt_location",
        keyField: "vehicle_id",
        [Int("vehicle_id"), new("location", Location), Time("ts")],
        (number, random) =>
        [
            random.Between(1000, 9999), // vehicle_id
            new Struct(Location)
            {
                ["latitude"] = Math.Round(30 + (random.NextDouble() * 18), 6),
                ["longitude"] = Math.Round(-120 + (random.NextDouble() * 45), 6),
            },
            TimeAtStep(number, 60_000), // ts
        ]);

    private static SampleKind DefineFleetMgmtSensors() => SampleKind.Of(
        "fleet_mgmt.fleet_mgmt_sensors",
        keyField: "vehicle_id",
        [Int("vehicle_id"), Int("engine_temperature"), Int("average_rpm")],
        (_, random) =>
        [
            random.Between(1000, 9999), // vehicle_id
            random.Between(165, 240), // engine_temperature
            random.Between(700, 4200), // average_rpm
        ]);

    private static SampleKind DefineInsuranceOffers() => SampleKind.Of(
        "insurance.insurance_offers",
        keyField: "offer_id",
        [Int("offer_id"), Text("offer_name"), Text("offer_url")],
        (_, random) =>
        {
            var index = random.Next(Offers.Length);
            return
            [
                index + 1, // offer_id
                Offers[index], // offer_name
                $"https://www.example.com/offers/{Offers[index]}", // offer_url
            ];
        });

    private static SampleKind DefineInsuranceCustomers() => SampleKind.Of(
        "insurance.insurance_customers",
        keyField: "customer_id",
        [
            Int("customer_id"),
            Text("first_name"),
            Text("last_name"),
            Text("email"),
            Text("gender"),
            Int("income"),
            Int("fico"),
            Int("years_active"),
        ],
        (_, random) =>
        {
            var person = Person.Of(random.Between(1, PersonCount));
            var traits = person.Traits();
            return
            [
                person.Number, // customer_id
                person.FirstName, // first_name
                person.LastName, // last_name
                person.Email, // email
                person.Gender, // gender
                traits.Between(20, 250) * 1000, // income
                traits.Between(300, 850), // fico
                traits.Between(0, 40), // years_active
            ];
        });

    private static SampleKind DefineInsuranceCustomerActivity() => SampleKind.Of(
        "insurance.insurance_customer_activity",
        keyField: "activity_id",
        [
            Int("activity_id"),
            Int("customer_id"),
            Text("activity_type"),
            Double("propensity_to_churn"),
            Text("ip_address"),
        ],
        (number, random) =>
        [
            (int)number + 1, // activity_id
            random.Between(1, PersonCount), // customer_id
            random.Pick("quote_requested", "claim_filed", "policy_viewed"), // activity_type
            Math.Round(random.NextDouble(), 3), // propensity_to_churn
            random.IpAddress(), // ip_address
        ]);

    private static SampleKind DefineGamingGames() => SampleKind.Of(
        "gaming.gaming_games",
        keyField: "id",
        [Int("id"), Text("room_name"), Time("created_date")],
        (number, random) =>
        [
            random.Between(1000, 5000), // id
            $"{random.Pick("Frozen", "Sunken", "Hidden", "Burning")} {random.Pick("Harbour", "Mine", "Tower")}",
            TimeAtStep(number, 60_000), // created_date
        ]);

    private static SampleKind DefineGamingPlayers() => SampleKind.Of(
        "gaming.gaming_players",
        keyField: "player_id",
        [Int("player_id"), Text("player_name"), Text("ip")],
        (_, random) =>
        {
            var person = Person.Of(random.Between(1001, 1100));
            return
            [
                person.Number, // player_id
                person.FullName, // player_name
                person.Traits().IpAddress(), // ip
            ];
        });

    private static SampleKind DefineGamingPlayerActivity() => SampleKind.Of(
        "gaming.gaming_player_activity",
        keyField: "player_id",
        [Int("player_id"), Int("game_room_id"), Int("points"), Text("coordinates")],
        (_, random) =>
        [
            random.Between(1001, 1100), // player_id
            random.Between(1000, 5000), // game_room_id
            random.Between(1, 60) * 5, // points
            $"[{random.Letters(Digits, 2)},{random.Letters(Digits, 2)}]", // coordinates
        ]);

    private static SampleKind DefinePayrollEmployee() => SampleKind.Of(
        "payroll.payroll_employee",
        keyField: "employee_id",
        [
            Int("employee_id"),
            Text("first_name"),
            Text("last_name"),
            Int("age"),
            Text("ssn"),
            Int("hourly_rate"),
            Text("gender"),
            Text("email"),
        ],
        (_, random) =>
        {
            var person = Person.Of(random.Between(1000, 1099));
            var traits = person.Traits();
            // Social security numbers that start with 000 are never assigned to real people.
            return
            [
                person.Number, // employee_id
                person.FirstName, // first_name
                person.LastName, // last_name
                traits.Between(18, 66), // age
                $"000-{traits.Letters(Digits, 2)}-{traits.Letters(Digits, 4)}", // ssn
                traits.Between(15, 60), // hourly_rate
                person.Gender, // gender
                person.Email, // email
            ];
        });

    private static SampleKind DefinePayrollEmployeeLocation() => SampleKind.Of(
        "payroll.payroll_employee_location",
        keyField: "employee_id",
        [Int("employee_id"), Text("lab"), Int("department_id"), Date("arrival_date")],
        (_, random) =>
        [
            random.Between(1000, 1099), // employee_id
            random.Pick("optics", "acoustics", "materials", "robotics"), // lab
            random.Between(1, 10), // department_id
            random.Day(), // arrival_date
        ]);

    private static SampleKind DefinePayrollBonus() => SampleKind.Of(
        "payroll.payroll_bonus",
        keyField: "employee_id",
        [Int("employee_id"), Int("bonus"), Time("ts")],
        (_, random) =>
        [
            random.Between(1000, 1099), // employee_id
            random.Between(1, 20) * 5, // bonus
            TimeAtStep(random.NextInt64(365), 86_400_000), // ts
        ]);
}
