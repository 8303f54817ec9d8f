using Milena.Streams;

namespace Shop;

public static class Sales
{
    public static void Describe(StreamsBuilder streams, IServiceProvider services)
    {
        var customers = streams.Table<string, Customer>("shop-customers", store: "customers");
        streams.AddKeyValueStore<string, long>("seen");
        var orders = streams.Stream<string, Order>("shop-orders").ProcessValues(() => new FirstCopies(), ["seen"]);
        var sales = orders.LeftJoin(customers, (order, customer) =>
            new Sale { Order = order, Name = customer?.Name ?? order.Customer, Country = customer?.Country ?? "unknown" });
        sales.To("shop-sales");
        sales.GroupBy((_, sale) => sale.Country)
            .WindowedBy(TimeWindows.Tumbling(TimeSpan.FromHours(1), grace: TimeSpan.FromDays(1)))
            .Aggregate(() => 0m, (_, sale, total) => total + sale.Order.Amount, "totals");
    }

    public static async Task<IResult> CustomerAsync(string id, StreamsApplication streams) =>
        Reply(await streams.LookupAsync<string, Customer>("customers", id));

    public static async Task<IResult> TotalsAsync(string country, StreamsApplication streams) =>
        Reply(await streams.LookupWindowsAsync<string, decimal>("totals", country, DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow));

    private static IResult Reply<T>(StoreResult<T> result) => result.Kind switch
    {
        StoreResultKind.Found => Results.Ok(result.Value),
        StoreResultKind.Absent => Results.NotFound(),
        _ => Results.Problem(result.Reason ?? "Another instance has the key.", statusCode: 503),
    };

    private sealed class FirstCopies : Processor<string, Order, string, Order>
    {
        public override void Process(Record<string, Order> record)
        {
            var seen = Context.KeyValueStore<string, long>("seen");
            var id = record.Value.Id.ToString();
            if (!seen.TryGet(id, out _))
            {
                seen.Put(id, record.Timestamp.ToUnixTimeMilliseconds());
                Context.Forward(record);
            }
        }
    }
}
