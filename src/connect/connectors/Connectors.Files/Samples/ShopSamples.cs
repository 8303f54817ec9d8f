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
        [
            "compass", "hammock", "thermos", "lantern", "raincoat", "stove", "paddle", "helmet", "kettle", "backpack",
            "umbrella", "tent",
        ];
    private static readonly string[] Brands = ["Northfell", "Kestrel & Sons", "Solano", "Varga", "Tidewater", "Okapi"];
    private static readonly string[] Models =
        ["Ridge Runner", "City Walk", "Summit", "Tempo", "Drift", "Granite", "Breeze"];
    private static readonly string[] Dishes =
        ["stone-baked", "deep-pan", "focaccia", "antipasti", "gelato", "lemonade"];

    private static readonly Schema Address = Schema.OfStruct("address", Text("city"), Text("state"), Long("zipcode"));
    private static readonly Schema OrderLine =
        Schema.OfStruct(
            "order_line",
            Int("product_id"),
            Text("category"),
            Int("quantity"),
            Double("unit_price"),
            Double("net_price"));

    public static IReadOnlyDictionary<string, SampleKind> All { get; } = new Dictionary<string, SampleKind>
    {
        ["orders"] = DefineOrders(),
        ["purchases"] = DefinePurchases(),
        ["transactions"] = DefineTransactions(),
        ["stores"] = DefineStores(),
        ["credit_cards"] = DefineCreditCards(),
        ["inventory"] = DefineInventory(),
        ["product"] = DefineProduct(),
        ["shoes"] = DefineShoes(),
        ["shoe_customers"] = DefineShoeCustomers(),
        ["shoe_orders"] = DefineShoeOrders(),
        ["shoe_clickstream"] = DefineShoeClickstream(),
        ["pizza_orders"] = DefinePizzaOrders(),
        ["pizza_orders_completed"] = DefinePizzaOrdersCompleted(),
        ["pizza_orders_cancelled"] = DefinePizzaOrdersCancelled(),
    };

    private static SampleKind DefineOrders() => SampleKind.Of(
        "ksql.orders",
        keyField: "orderid",
        [Long("ordertime"), Int("orderid"), Text("itemid"), Double("orderunits"), new("address", Address)],
        (number, random) =>
        [
            random.TimeMs(), // ordertime
            (int)number, // orderid
            $"Item_{random.Between(1, 999)}", // itemid
            random.Between(1, 48) / 4d, // orderunits
            new Struct(Address)
            {
                ["city"] = $"City_{random.Between(1, 99)}",
                ["state"] = $"State_{random.Between(1, 99)}",
                ["zipcode"] = random.NextInt64(10_000, 100_000),
            },
        ]);

    private static SampleKind DefinePurchases() => SampleKind.Of(
        "datagen.example.purchase",
        keyField: "id",
        [Long("id"), Text("item_type"), Long("quantity"), new("price_per_unit", LogicalTypes.DecimalSchema(2))],
        (number, random) =>
        [
            number, // id
            random.Pick(Goods), // item_type
            random.NextInt64(1, 11), // quantity
            new BigDecimal(random.Between(299, 14_999), 2), // price_per_unit
        ]);

    private static SampleKind DefineTransactions() => SampleKind.Of(
        "datagen.example.transactions",
        keyField: "transaction_id",
        [Long("transaction_id"), Long("card_id"), Text("user_id"), Long("purchase_id"), Int("store_id")],
        (number, random) =>
        [
            number + 1, // transaction_id
            random.NextInt64(1, 25), // card_id
            $"User_{random.Between(1, 9)}", // user_id
            number, // purchase_id
            random.Between(1, 7), // store_id
        ]);

    private static SampleKind DefineStores() => SampleKind.Of(
        "datagen.example.stores",
        keyField: "store_id",
        [Int("store_id"), Text("city"), Text("state")],
        (_, random) =>
        {
            var index = random.Next(Person.Places.Length);
            return
            [
                index + 1, // store_id
                Person.Places[index].City, // city
                Person.Places[index].State, // state
            ];
        });

    private static SampleKind DefineCreditCards() => SampleKind.Of(
        "datagen.example.users",
        keyField: "card_id",
        [Int("card_id"), Long("card_number"), Int("cvv"), Text("expiration_date")],
        (_, random) =>
        {
            var id = random.Between(1, 24);
            var card = new Random(id);
            return
            [
                id, // card_id
                4_000_000_000_000_000 + card.NextInt64(100_000_000_000), // card_number
                card.Between(100, 999), // cvv
                $"{card.Between(1, 12):00}/{card.Between(27, 31)}", // expiration_date
            ];
        });

    private static SampleKind DefineInventory() => SampleKind.Of(
        "ksql.inventory",
        keyField: "id",
        [Long("id"), Long("quantity"), Long("productid")],
        (number, random) =>
        [
            number, // id
            random.NextInt64(1, 500), // quantity
            random.NextInt64(0, 100), // productid
        ]);

    private static SampleKind DefineProduct() => SampleKind.Of(
        "ksql.product",
        keyField: "id",
        [Long("id"), Text("name"), Text("description"), Double("price")],
        (number, random) =>
        {
            var thing = random.Pick(Goods);
            return
            [
                number, // id
                $"{random.Pick(Brands)} {thing}", // name
                $"A {random.Pick("light", "sturdy", "handmade", "compact", "classic")} {thing}", // description
                Math.Round(5 + (random.NextDouble() * 195), 2), // price
            ];
        });

    private static SampleKind DefineShoes() => SampleKind.Of(
        "shoes.shoe_product",
        keyField: "id",
        [Text("id"), Text("brand"), Text("name"), Int("sale_price"), Double("rating")],
        (_, random) =>
        {
            var index = random.Next(ShoeCount);
            var shoe = new Random(index);
            return
            [
                ShoeId(index), // id
                shoe.Pick(Brands), // brand
                $"{shoe.Pick(Models)} {shoe.Between(100, 999)}", // name
                shoe.Between(3995, 19_995), // sale_price
                Math.Round(3 + (shoe.NextDouble() * 2), 1), // rating
            ];
        });

    private static SampleKind DefineShoeCustomers() => SampleKind.Of(
        "shoes.shoe_customers",
        keyField: "id",
        [
            Text("id"),
            Text("first_name"),
            Text("last_name"),
            Text("email"),
            Text("phone"),
            Text("street_address"),
            Text("state"),
            Text("zip_code"),
            Text("country"),
            Text("country_code"),
        ],
        (_, random) =>
        {
            var person = Person.Of(random.Next(ShoeCustomerCount));
            var traits = person.Traits();
            var place = traits.Pick(Person.Places);
            return
            [
                CustomerId(person.Number), // id
                person.FirstName, // first_name
                person.LastName, // last_name
                person.Email, // email
                $"555-01{traits.Next(100):00}", // phone
                $"{traits.Between(1, 999)} {traits.Pick("Oak", "Mill", "Lake", "Station")} Street", // street_address
                place.State, // state
                place.Zip, // zip_code
                "United States", // country
                "US", // country_code
            ];
        });

    private static SampleKind DefineShoeOrders() => SampleKind.Of(
        "shoes.shoe_orders",
        keyField: "order_id",
        [Int("order_id"), Text("product_id"), Text("customer_id"), Time("ts")],
        (number, random) =>
        [
            (int)number + 1000, // order_id
            ShoeId(random.Next(ShoeCount)), // product_id
            CustomerId(random.Next(ShoeCustomerCount)), // customer_id
            TimeAtStep(number, 60_000), // ts
        ]);

    private static SampleKind DefineShoeClickstream() => SampleKind.Of(
        "shoes.shoe_clickstream",
        keyField: "product_id",
        [Text("product_id"), Text("user_id"), Int("view_time"), Text("page_url"), Text("ip"), Time("ts")],
        (number, random) =>
        [
            ShoeId(random.Next(ShoeCount)), // product_id
            CustomerId(random.Next(ShoeCustomerCount)), // user_id
            random.Between(2, 180), // view_time
            $"https://www.example.com/product/{random.Letters("abcdefghijklmnopqrstuvwxyz", 5)}", // page_url
            random.IpAddress(), // ip
            TimeAtStep(number, 6000), // ts
        ]);

    private static SampleKind DefinePizzaOrders() => SampleKind.Of(
        "pizza_orders.pizza_orders",
        keyField: "store_id",
        [
            Int("store_id"),
            Int("store_order_id"),
            Int("coupon_code"),
            Date("date"),
            Text("status"),
            new("order_lines", Schema.OfArray(OrderLine)),
        ],
        (number, random) =>
        [
            random.Between(1, 10), // store_id
            (int)number + 1000, // store_order_id
            random.Between(100, 140), // coupon_code
            random.Day(), // date
            "accepted", // status
            Enumerable.Range(0, random.Between(1, 5)).Select(_ => (object?)GenerateOrderLine(random)).ToList(), // order_lines
        ]);

    private static SampleKind DefinePizzaOrdersCompleted() => SampleKind.Of(
        "pizza_orders.pizza_orders_completed",
        keyField: "store_id",
        [
            Int("store_id"),
            Int("store_order_id"),
            Date("date"),
            Text("status"),
            Int("rack_time_secs"),
            Int("order_delivery_time_secs"),
        ],
        (number, random) =>
        [
            random.Between(1, 10), // store_id
            ((int)number * 2) + 1000, // store_order_id
            random.Day(), // date
            "completed", // status
            random.Between(45, 300), // rack_time_secs
            random.Between(600, 2700), // order_delivery_time_secs
        ]);

    private static SampleKind DefinePizzaOrdersCancelled() => SampleKind.Of(
        "pizza_orders.pizza_orders_cancelled",
        keyField: "store_id",
        [Int("store_id"), Int("store_order_id"), Date("date"), Text("status")],
        (number, random) =>
        [
            random.Between(1, 10), // store_id
            ((int)number * 2) + 1001, // store_order_id
            random.Day(), // date
            "cancelled", // status
        ]);

    private static string ShoeId(int index) => CreateStableId(kind: 1, index);

    private static string CustomerId(int index) => CreateStableId(kind: 2, index);

    private static string CreateStableId(int kind, int index)
    {
        var bytes = new byte[16];
        new Random((kind * 100_003) + index).NextBytes(bytes);
        return new Guid(bytes).ToString("D", CultureInfo.InvariantCulture);
    }

    private static Struct GenerateOrderLine(Random random)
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
