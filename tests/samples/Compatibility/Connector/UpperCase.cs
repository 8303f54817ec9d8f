using Milena.Connect.Api;

namespace Compatibility.Connector;

/// <summary>Turns one field of a record's value into capitals.</summary>
public sealed class UpperCase : Transform
{
    private string _field = "";

    public override ConfigDefinition Config { get; } = [new("field", ConfigType.String, "The field to change.") { IsRequired = true }];

    public override void Start(ConfigValues config) => _field = config.GetString("field");

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var row = (Struct)record.Value!;
        var changed = new Struct(row.Schema);
        foreach (var field in row.Schema.Fields)
        {
            changed[field.Name] = field.Name == _field ? ((string)row[field.Name]!).ToUpperInvariant() : row[field.Name];
        }

        return record with { Value = changed };
    }
}
