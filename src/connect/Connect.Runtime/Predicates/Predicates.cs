using Milena.Connect.Api;
using Milena.Connect.Runtime.Transforms;

namespace Milena.Connect.Runtime.Predicates;

/// <summary>Whether a record has a header of that name.</summary>
[Plugin("org.apache.kafka.connect.transforms.predicates.HasHeaderKey")]
public sealed class HasHeaderKey : Predicate
{
    private const string Name = "name";

    private string _name = "";

    public override ConfigDefinition Config { get; } =
        [new(Name, ConfigType.String, "The header name.") { IsRequired = true, FindProblem = NonEmpty.FindProblem }];

    public override void Start(ConfigValues config) => _name = config.GetString(Name);

    public override bool Test(ConnectRecord record) => record.Headers.Any(header => header.Name == _name);
}

/// <summary>Whether a record marks its key as deleted.</summary>
[Plugin("org.apache.kafka.connect.transforms.predicates.RecordIsTombstone")]
public sealed class RecordIsTombstone : Predicate
{
    public override ConfigDefinition Config { get; } = [];

    public override void Start(ConfigValues config)
    {
    }

    public override bool Test(ConnectRecord record) => record.IsTombstone;
}

/// <summary>Whether the name of the record's topic matches a pattern as a whole.</summary>
[Plugin("org.apache.kafka.connect.transforms.predicates.TopicNameMatches")]
public sealed class TopicNameMatches : Predicate
{
    private const string Pattern = "pattern";

    private TopicPattern _pattern = new("");

    public override ConfigDefinition Config { get; } =
        [
            new(Pattern, ConfigType.String,
                "The predicate holds for records whose whole topic name matches this regular expression, in Java's syntax.")
            {
                IsRequired = true,
                FindProblem = value => NonEmpty.FindProblem(value) ?? TopicPattern.FindProblem(value)
            }
        ];

    public override void Start(ConfigValues config) => _pattern = new TopicPattern(config.GetString(Pattern));

    public override bool Test(ConnectRecord record) => _pattern.IsMatch(record.Topic);
}
