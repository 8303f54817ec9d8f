using Milena.Operations.Mirrors.Services;

namespace Milena.Operations.Tests.Mirrors.Positions;

public sealed class SlotOffsetsTests
{
    [Theory]
    [InlineData("io.debezium.connector.postgresql.PostgresConnector", """{"leads_slot":true,"lsn":7,"txId":3}""")]
    [InlineData("io.debezium.connector.mysql.MySqlConnector", """{"lsn":7,"txId":3}""")]
    public void Only_the_offset_of_a_connector_for_PostgreSQL_forbids_skipping_to_the_slot(string type, string expected)
    {
        var original = new ListedConnector(
            "shop", false, new Dictionary<string, string?> { ["connector.class"] = type }, null, false);

        var guarded = SlotOffsets.Guard(original, new() { ["""{"server":"shop"}"""] = """{"lsn":7,"txId":3}""" });

        Assert.Equal(expected, Assert.Single(guarded).Value);
    }
}
