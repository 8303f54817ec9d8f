using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Changes the topic of records whose topic matches a pattern as a whole.</summary>
[Plugin("org.apache.kafka.connect.transforms.RegexRouter")]
public sealed class RegexRouter : Transform
{
    private const string Pattern = "regex";
    private const string Replacement = "replacement";

    private TopicPattern _pattern = new("");
    private Func<string, string> _replace = topic => topic;

    public override ConfigDefinition Config { get; } =
    [
        new(Pattern, ConfigType.String, "A topic is renamed if its whole name matches this regular expression.")
        {
            IsRequired = true, Importance = ConfigImportance.High, FindProblem = TopicPattern.FindProblem
        },
        new(Replacement, ConfigType.String, "Replacement string.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
        },
    ];

    public override void Start(ConfigValues config)
    {
        _pattern = new TopicPattern(config.GetString(Pattern));
        _replace = _pattern.CreateReplacer(config.GetString(Replacement));
    }

    public override ConnectRecord Apply(ConnectRecord record) =>
        _pattern.IsMatch(record.Topic) ? record with { Topic = _replace(record.Topic) } : record;
}

/// <summary>Adds the time of a record to its topic, for topics by day.</summary>
[Plugin("org.apache.kafka.connect.transforms.TimestampRouter")]
public sealed class TimestampRouter : Transform
{
    private const string TopicFormat = "topic.format";
    private const string TimestampFormat = "timestamp.format";

    private string _topicFormat = "";
    private TimeFormat _timeFormat = new("yyyyMMdd");

    public override ConfigDefinition Config { get; } =
    [
        new(
            TopicFormat, ConfigType.String,
            "The new name of the topic. ${topic} stands for the old name, and ${timestamp} for the record's time.")
        {
            Default = "${topic}-${timestamp}", Importance = ConfigImportance.High
        },
        new(TimestampFormat, ConfigType.String, "How the record's time is written in the name, in the letters of Java's SimpleDateFormat.")
        {
            Default = "yyyyMMdd", Importance = ConfigImportance.High
        },
    ];

    public override void Start(ConfigValues config)
    {
        _topicFormat = config.GetString(TopicFormat);
        _timeFormat = new TimeFormat(config.GetString(TimestampFormat));
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var time = record.Timestamp
            ?? throw new DataException($"A record of the topic {record.Topic} has no timestamp to be routed by.");
        return record with
        {
            Topic = _topicFormat.Replace("${topic}", record.Topic, StringComparison.Ordinal)
                .Replace("${timestamp}", _timeFormat.Format(time.UtcDateTime), StringComparison.Ordinal)
        };
    }
}
