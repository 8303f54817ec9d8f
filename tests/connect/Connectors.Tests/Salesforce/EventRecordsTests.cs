using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connectors.Salesforce;

namespace Milena.Connectors.Tests.Salesforce;

public sealed class EventRecordsTests
{
    [Fact]
    public void Integers_that_a_double_cannot_hold_keep_their_digits()
    {
        ConfigDefinition definition =
        [
            new(SalesforceKeys.Topic, ConfigType.String, "The topic.") { Default = "events" },
            new(SalesforceKeys.LowerCase, ConfigType.Boolean, "Its case.") { Default = "true" },
        ];
        var none = new Dictionary<string, object?>();
        var records = new EventRecords(definition.Parse(new Dictionary<string, string?>()), "Order", none, []);
        var data = JsonElement.Parse("""{"payload": {"large": 9007199254740993, "small": 5}}""");

        var record = Assert.Single(records.Read(new ChannelEvent(data, JsonElement.Parse("1")), none));

        var value = Assert.IsType<Dictionary<object, object?>>(record.Value);
        Assert.Equal(9007199254740993, Assert.IsType<long>(value["large"]));
        Assert.Equal(5, Assert.IsType<double>(value["small"]));
    }
}
