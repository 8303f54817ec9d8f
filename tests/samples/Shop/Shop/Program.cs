using Microsoft.EntityFrameworkCore;
using Milena.Client;
using Milena.Client.EntityFrameworkCore;
using Milena.Client.Hosting;
using Milena.Schemas.Serdes;
using Milena.Streams.Hosting;
using Shop;

var builder = WebApplication.CreateBuilder(args);
var (services, settings) = (builder.Services, builder.Configuration);
services.AddDbContext<ShopDb>(options => options.UseSqlite(settings.GetConnectionString("Shop")));
services.AddMilenaClient(settings.GetSection("Milena"));
services.AddMilenaSchemaRegistry(settings.GetSection("Registry"));
services.AddMilenaTopics([
    new NewTopic("shop-customers", Partitions: 3) { Configs = new Dictionary<string, string> { ["cleanup.policy"] = "compact" } },
    new NewTopic("shop-orders", Partitions: 3),
    new NewTopic("shop-sales", Partitions: 3),
]);
services.AddMilenaOutbox<ShopDb>().AddMilenaInbox<ShopDb>(group: "invoicing");
services.AddMilenaStreams("shop", Sales.Describe, options => options with { ExactlyOnce = true });
services.AddMilenaConsumer<string, Sale, Invoicing>("shop-sales", group: "invoicing");
services.AddHealthChecks().AddMilenaClient().AddMilenaStreams().AddMilenaConsumers().AddMilenaOutbox<ShopDb>();

var app = builder.Build();
using (var scope = app.Services.CreateScope())
{
    scope.ServiceProvider.GetRequiredService<ShopDb>().Database.EnsureCreated();
}

app.MapPost("/customers/{id}", (string id, Customer customer, IMilenaProducer producer) => producer.SendAsync("shop-customers", id, customer));
app.MapGet("/customers/{id}", Sales.CustomerAsync);
app.MapPost("/orders", Orders.PlaceAsync);
app.MapGet("/invoices", (ShopDb db) => db.Invoices.ToListAsync());
app.MapGet("/totals/{country}", Sales.TotalsAsync);
app.MapHealthChecks("/health");
app.Run();
