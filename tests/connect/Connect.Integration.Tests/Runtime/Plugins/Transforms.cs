using System.Collections.Concurrent;
using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime.Plugins;

/// <summary>Throws for records with the configured value, or drops them silently if <c>quiet</c> is set.</summary>
[Plugin("org.example.Refuse$Value")]
public sealed class RejectValue : Transform
{
    private string? _value;
    private bool _isQuiet;

    public override ConfigDefinition Config { get; } =
    [
        new("value", ConfigType.String, "Which value.") { IsRequired = true },
        new("quiet", ConfigType.Boolean, "Leaves it out.") { Default = "false" },
    ];

    public override void Start(ConfigValues config)
    {
        _value = config.GetString("value");
        _isQuiet = config.GetBoolean("quiet");
    }

    public override ConnectRecord? Apply(ConnectRecord record)
    {
        if (record.Value?.ToString() != _value)
        {
            return record;
        }

        if (_isQuiet)
        {
            return null;
        }

        throw new DataException($"{_value} is refused.");
    }
}

/// <summary>Sends records to another topic.</summary>
public sealed class Redirect : Transform
{
    private string _topic = "";

    public override ConfigDefinition Config { get; } =
        [new("to", ConfigType.String, "The topic.") { IsRequired = true }];

    public override void Start(ConfigValues config) => _topic = config.GetString("to");

    public override ConnectRecord? Apply(ConnectRecord record) => record with { Topic = _topic };
}

/// <summary>Whether a number is even.</summary>
public sealed class IsEven : Predicate
{
    public override ConfigDefinition Config { get; } = [];

    public override void Start(ConfigValues config)
    {
    }

    public override bool Test(ConnectRecord record) => (long)record.Value! % 2 == 0;
}

/// <summary>Throws a retriable error on the first attempt for each record, and succeeds on the second.</summary>
public sealed class SecondTry : Transform
{
    private ConnectRecord? _tried;

    public override ConfigDefinition Config { get; } = [];

    public override void Start(ConfigValues config)
    {
    }

    public override ConnectRecord? Apply(ConnectRecord record)
    {
        if (ReferenceEquals(record, _tried))
        {
            return record;
        }

        _tried = record;
        throw new RetriableException("Not yet.");
    }
}

/// <summary>Simulates running out of memory on the first record of each topic, once per process.</summary>
public sealed class Hungry : Transform
{
    private static readonly ConcurrentDictionary<string, bool> FailedTopics = [];

    public override ConfigDefinition Config { get; } = [];

    public override void Start(ConfigValues config)
    {
    }

    public override ConnectRecord? Apply(ConnectRecord record)
    {
        if (FailedTopics.TryAdd(record.Topic, true))
        {
            throw new DataException("The record cannot be changed.", new InsufficientMemoryException());
        }

        return record;
    }
}
