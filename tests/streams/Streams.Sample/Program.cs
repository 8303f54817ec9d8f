using Milena.Client;
using Milena.Streams;

var builder = WebApplication.CreateBuilder(args);
await using var client = MilenaClient.Connect(builder.Configuration["cluster"] ?? "127.0.0.1:9092");

var orders = new StreamsBuilder();
orders.Stream<string, string>("orders").GroupBy((customer, product) => product).Count("counts");
await using var app = orders.Start(client, "order-counts", new StreamsOptions { ApplicationServer = builder.Configuration["urls"] });
var counts = app.KeyValueStore<string, long>("counts");

var web = builder.Build();
web.MapGet("/counts/{key}", async (string key) =>
{
    try
    {
        return await app.FindHostAsync("counts", key) switch
        {
            { IsHere: true } => counts.TryGet(key, out var count) ? Results.Ok(count) : Results.NotFound(),
            { Address: { } other } => Results.Redirect($"{other}/counts/{Uri.EscapeDataString(key)}"),
            _ => Results.StatusCode(503),
        };
    }
    catch (StateNotReadyException)
    {
        return Results.StatusCode(503);
    }
});
await web.RunAsync();
