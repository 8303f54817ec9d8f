using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime.Transforms;

public sealed class TransformErrorTests
{
    private static readonly PluginCatalog Catalog = new();
    private static readonly Dictionary<string, object?> EmptyMap = [];

    [Theory]
    [InlineData("Cast$Value", "spec=weight:int32")]
    [InlineData("TimestampConverter$Value", "field=weight", "target.type=Timestamp", "format=yyyy")]
    [InlineData("MaskField$Value", "fields=count", "replacement=none")]
    public void The_error_about_a_value_names_its_field_with_and_without_a_schema(string name, params string[] settings)
    {
        using var transform = Catalog.Create<Transform>(PluginKind.Transformation, name);
        var config = settings.Select(setting => setting.Split('='))
            .ToDictionary(pair => pair[0], string? (pair) => pair[1]);
        transform.Start(transform.Config.Parse(config));
        var schema = new Schema(SchemaType.Struct)
        {
            Fields = [new("weight", new(SchemaType.String)), new("count", new(SchemaType.Int32))],
        };
        var map = new Dictionary<object, object?> { ["weight"] = "heavy", ["count"] = 1 };
        SourceRecord[] records =
        [
            new(EmptyMap, EmptyMap, "a", null, map),
            new(EmptyMap, EmptyMap, "a", schema, new Struct(schema) { ["weight"] = "heavy", ["count"] = 1 }),
        ];

        Assert.All(records, record => Assert.Matches(
            "^In the field '(weight|count)': ", Assert.Throws<DataException>(() => transform.Apply(record)).Message));
    }
}
