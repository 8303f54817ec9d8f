using Milena.Connect.Api;
using Milena.Connectors.Changes;
using Milena.Connectors.MySql;

namespace Milena.Connectors.Tests;

public sealed class ChangeAvroNameTests
{
    [Theory]
    [InlineData("none", "my-shop.db.2026 sales.Value", "order id|1x|größe")]
    [InlineData("avro", "my_shop.db._2026_sales.Value", "order_id|_1x|gr__e")]
    public void Schemas_fields_and_keys_are_renamed_only_on_request(string mode, string schema, string fields)
    {
        var table = CreateTable(mode, "order id", "1x", "größe");
        var names = fields.Split('|');

        var row = table.RowOf(["a", "b", "c"]);

        Assert.Equal(schema, row.Schema.Name);
        Assert.Equal(["a", "b", "c"], names.Select(name => (string?)row[name]));
        Assert.Equal("a", table.KeyOf(["a", "b", "c"])![names[0]]);
    }

    [Fact]
    public void Columns_whose_adjusted_names_collide_are_rejected() =>
        Assert.StartsWith(
            "The columns 'a b' and 'a_b' of",
            Assert.Throws<ConnectException>(() => CreateTable("avro", "a b", "a_b")).Message);

    private static CapturedTable CreateTable(string mode, params string[] names)
    {
        var config = new MariaDbConnector().Config.Parse(new Dictionary<string, string?>
        {
            ["database.hostname"] = "stand-in.invalid",
            ["database.user"] = "capture",
            ["topic.prefix"] = "my-shop",
            ["schema.name.adjustment.mode"] = mode,
            ["field.name.adjustment.mode"] = mode,
        });
        var settings = new MySqlSettings(config, "mariadb");
        var columns = names.Select(
            (name, at) => new CapturedColumn(name, at, new(Schema.String, text => text, ""), false, null)).ToList();
        return new CapturedTable(settings, settings.SourceSchema, "db", "2026 sales", columns, [columns[0]]);
    }
}
