using System.Globalization;
using Milena.Connect.Api;
using static Milena.Connectors.Files.SampleParts;

namespace Milena.Connectors.Files;

/// <summary>Sample records about orders, goods and customers.</summary>
internal static class ShopSamples
{
    private const int ShoeCount = 600;
    private const int ShoeCustomerCount = 300;

    private static readonly string[] Goods =
        ["compass", "hammock", "thermos", "lantern", "raincoat", "stove", "paddle", "helmet", "kettle", "backpack", "umbrella", "tent"];
    private static readonly string[] Brands = ["Northfell", "Kestrel & Sons", "Solano", "Varga", "Tidewater", "Okapi"];
    private static readonly string[] Models = ["Ridge Runner", "City Walk", "Summit", "Tempo", "Drift", "Granite", "Breeze"];
    private static readonly string[] Dishes = ["stone-baked", "deep-pan", "focaccia", "antipasti", "gelato", "lemonade"];

    private static readonly Schema Address = Schema.OfStruct("address", Text("city"), Text("state"), Long("zipcode"));
    private static readonly Schema OrderLine =
        Schema.OfStruct("order_line", Int("product_id"), Text("category"), Int("quantity"), Double("unit_price"), Double("net_price"));

    public static IReadOnlyDictionary<string, SampleKind> All { get; } = new Dictionary<string, SampleKind>
    {
        ["orders"] = SampleKind.Of("ksql.orders", "orderid",
            [Long("ordertime"), Int("orderid"), Text("itemid"), Double("orderunits"), new("address", Address)], (number, random) =>
        [
            random.TimeMs(), (int)number, $"Item_{random.Between(1, 999)}",
            random.Between(1, 48) / 4d,
            new Struct(Address) { ["city"] = $"City_{random.Between(1, 99)}", ["state"] = $"State_{random.Between(1, 99)}",
                ["zipcode"] = random.NextInt64(10_000, 100_000) },
        ]),
        ["purchases"] = SampleKind.Of("datagen.example.purchase", "id",
            [Long("id"), Text("item_type"), Long("quantity"), new("price_per_unit", LogicalTypes.DecimalSchema(2))], (number, random) =>
            [number, random.Pick(Goods), random.NextInt64(1, 11), new BigDecimal(random.Between(299, 14_999), 2)]),
        ["transactions"] = SampleKind.Of("datagen.example.transactions", "transaction_id",
            [Long("transaction_id"), Long("card_id"), Text("user_id"), Long("purchase_id"), Int("store_id")], (number, random) =>
            [number + 1, random.NextInt64(1, 25), $"User_{random.Between(1, 9)}", number, random.Between(1, 7)]),
        ["stores"] = SampleKind.Of("datagen.example.stores", "store_id", [Int("store_id"), Text("city"), Text("state")], (_, random) =>
        {
            var index = random.Next(Person.Places.Length);
            return [index + 1, Person.Places[index].City, Person.Places[index].State];
        }),
        ["credit_cards"] = SampleKind.Of("datagen.example.users", "card_id",
            [Int("card_id"), Long("card_number"), Int("cvv"), Text("expiration_date")], (_, random) =>
        {
            var id = random.Between(1, 24);
            var card = new Random(id);
            return [id, 4_000_000_000_000_000 + card.NextInt64(100_000_000_000), card.Between(100, 999),
                $"{card.Between(1, 12):00}/{card.Between(27, 31)}"];
        }),
        ["inventory"] = SampleKind.Of("ksql.inventory", "id", [Long("id"), Long("quantity"), Long("productid")],
            (number, random) => [number, random.NextInt64(1, 500), random.NextInt64(0, 100)]),
        ["product"] = SampleKind.Of("ksql.product", "id", [Long("id"), Text("name"), Text("description"), Double("price")], (number, random) =>
        {
            var thing = random.Pick(Goods);
            return [number, $"{random.Pick(Brands)} {thing}", $"A {random.Pick("light", "sturdy", "handmade", "compact", "classic")} {thing}",
                Math.Round(5 + (random.NextDouble() * 195), 2)];
        }),
        ["shoes"] = SampleKind.Of("shoes.shoe_product", "id", [Text("id"), Text("brand"), Text("name"), Int("sale_price"), Double("rating")],
            (_, random) =>
        {
            var index = random.Next(ShoeCount);
            var shoe = new Random(index);
            return [ShoeId(index), shoe.Pick(Brands), $"{shoe.Pick(Models)} {shoe.Between(100, 999)}", shoe.Between(3995, 19_995),
                Math.Round(3 + (shoe.NextDouble() * 2), 1)];
        }),
        ["shoe_customers"] = SampleKind.Of(
            "shoes.shoe_customers",
            "id",
            [Text("id"), Text("first_name"), Text("last_name"), Text("email"), Text("phone"), Text("street_address"), Text("state"), Text("zip_code"),
                Text("country"), Text("country_code")],
            (_, random) =>
            {
                var person = Person.Of(random.Next(ShoeCustomerCount));
                var traits = person.Traits();
                var place = traits.Pick(Person.Places);
                return [CustomerId(person.Number), person.FirstName, person.LastName, person.Email, $"555-01{traits.Next(100):00}",
                    $"{traits.Between(1, 999)} {traits.Pick("Oak", "Mill", "Lake", "Station")} Street", place.State, place.Zip, "United States",
                    "US"];
            }),
        ["shoe_orders"] = SampleKind.Of("shoes.shoe_orders", "order_id", [Int("order_id"), Text("product_id"), Text("customer_id"), Time("ts")],
            (number, random) =>
            [(int)number + 1000, ShoeId(random.Next(ShoeCount)), CustomerId(random.Next(ShoeCustomerCount)), Step(number, 60_000)]),
        ["shoe_clickstream"] = SampleKind.Of("shoes.shoe_clickstream", "product_id",
            [Text("product_id"), Text("user_id"), Int("view_time"), Text("page_url"), Text("ip"), Time("ts")], (number, random) =>
            [ShoeId(random.Next(ShoeCount)), CustomerId(random.Next(ShoeCustomerCount)), random.Between(2, 180),
                $"https://www.example.com/product/{random.Letters("abcdefghijklmnopqrstuvwxyz", 5)}", random.Address(), Step(number, 6000)]),
        ["pizza_orders"] = SampleKind.Of(
            "pizza_orders.pizza_orders",
            "store_id",
            [Int("store_id"), Int("store_order_id"), Int("coupon_code"), Date("date"), Text("status"), new("order_lines", Schema.OfArray(OrderLine))],
            (number, random) =>
                [random.Between(1, 10), (int)number + 1000, random.Between(100, 140), random.Day(), "accepted",
                    Enumerable.Range(0, random.Between(1, 5)).Select(_ => (object?)LineOf(random)).ToList()]),
        ["pizza_orders_completed"] = SampleKind.Of(
            "pizza_orders.pizza_orders_completed",
            "store_id",
            [Int("store_id"), Int("store_order_id"), Date("date"), Text("status"), Int("rack_time_secs"), Int("order_delivery_time_secs")],
            (number, random) =>
                [random.Between(1, 10), ((int)number * 2) + 1000, random.Day(), "completed", random.Between(45, 300), random.Between(600, 2700)]),
        ["pizza_orders_cancelled"] = SampleKind.Of("pizza_orders.pizza_orders_cancelled", "store_id",
            [Int("store_id"), Int("store_order_id"), Date("date"), Text("status")], (number, random) =>
            [random.Between(1, 10), ((int)number * 2) + 1001, random.Day(), "cancelled"]),
    };

    private static string ShoeId(int index) => IdOf(1, index);

    private static string CustomerId(int index) => IdOf(2, index);

    private static string IdOf(int kind, int index)
    {
        var bytes = new byte[16];
        new Random((kind * 100_003) + index).NextBytes(bytes);
        return new Guid(bytes).ToString("D", CultureInfo.InvariantCulture);
    }

    private static Struct LineOf(Random random)
    {
        var quantity = random.Between(1, 5);
        var cents = random.Between(250, 2400);
        return new Struct(OrderLine)
        {
            ["product_id"] = random.Between(1, 100),
            ["category"] = random.Pick(Dishes),
            ["quantity"] = quantity,
            ["unit_price"] = cents / 100d,
            ["net_price"] = cents * quantity / 100d,
        };
    }
}
