using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Removes headers by name.</summary>
[Plugin("org.apache.kafka.connect.transforms.DropHeaders")]
public sealed class DropHeaders : Transform
{
    private const string Headers = "headers";

    private IReadOnlyList<string> _names = [];

    public override ConfigDefinition Config { get; } =
    [
        new(Headers, ConfigType.List, "Headers with these names are dropped.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            FindProblem = NonEmpty.FindProblem
        }
    ];

    public override void Start(ConfigValues config) => _names = config.GetList(Headers);

    public override ConnectRecord Apply(ConnectRecord record) =>
        record with { Headers = [.. record.Headers.Where(header => !_names.Contains(header.Name))] };
}

/// <summary>Adds a header with the same value to every record.</summary>
[Plugin("org.apache.kafka.connect.transforms.InsertHeader")]
public sealed class InsertHeader : Transform
{
    private const string Name = "header";
    private const string Literal = "value.literal";

    private Header _header = new("", null, null);

    public override ConfigDefinition Config { get; } =
    [
        new(Name, ConfigType.String, "What the new header is called.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
        },
        new(Literal, ConfigType.String, "What the new header holds, the same in every record.")
        {
            IsRequired = true, Importance = ConfigImportance.High
        },
    ];

    public override void Start(ConfigValues config)
    {
        var name = config.GetString(Name);
        var literal = System.Text.Encoding.UTF8.GetBytes(config.GetString(Literal));

        // The converter infers the literal's type.
        var value = new SimpleHeaderConverter().Read("", name, literal);
        _header = new Header(name, value.Schema, value.Value);
    }

    public override ConnectRecord Apply(ConnectRecord record) => record with { Headers = [.. record.Headers, _header] };
}

/// <summary>Leaves out every record; made for use with a predicate.</summary>
[Plugin("org.apache.kafka.connect.transforms.Filter")]
public sealed class Filter : Transform
{
    public override ConfigDefinition Config { get; } = [];

    public override void Start(ConfigValues config)
    {
    }

    public override ConnectRecord? Apply(ConnectRecord record) => null;
}
