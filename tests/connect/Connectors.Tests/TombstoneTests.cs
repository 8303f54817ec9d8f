using Milena.Connect.Api;
using Milena.Connect.Runtime.Transforms;

namespace Milena.Connectors.Tests;

public sealed class TombstoneTests
{
    [Theory]
    [InlineData("nullify", null)]
    [InlineData("retain", false)]
    [InlineData("force_optional", true)]
    public void Dropping_a_value_keeps_the_key(string behavior, bool? isOptional)
    {
        var record = Drop(behavior, Schema.String);
        Assert.Equal((7, null, isOptional), ((int)record.Key!, record.Value, record.ValueSchema?.IsOptional));
    }

    [Fact]
    public void Validating_refuses_a_schema_that_needs_a_value()
    {
        Assert.Null(Drop("validate", Schema.String.Optional()).Value);
        Assert.Throws<DataException>(() => Drop("validate", Schema.String));
    }

    private static ConnectRecord Drop(string behavior, Schema schema)
    {
        var transform = new DropValue();
        transform.Start(transform.Config.Parse(new Dictionary<string, string?> { ["schema.behavior"] = behavior }));
        return transform.Apply(new SinkRecord(new RecordOrigin("sales", 0, 0), Schema.Int32, 7, schema, "nail"));
    }
}
